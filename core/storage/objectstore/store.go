// Package objectstore reads and writes objects in a directory or an S3-compatible bucket.
package objectstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"math"
	"time"
)

// Object is a stored object.
type Object struct {
	Name     string // slash-separated, relative to the store
	Size     int64
	Modified time.Time // by the store's clock
}

// Range is a part of an object. It may extend beyond the object's end.
type Range struct {
	Offset int64 // not negative
	Length int64 // positive; the sum with Offset does not overflow
}

// Backend is a place for objects. Implementations are safe for concurrent use. An operation that has many steps calls
// reportProgress after each.
type Backend interface {
	// Put creates or replaces an object atomically. The object is durable after Flush.
	Put(ctx context.Context, name string, data []byte) error
	// Upload is Put for data of unknown size. It buffers a bounded amount. If reading fails, the object is unchanged.
	Upload(ctx context.Context, name string, data io.Reader) error
	// Get appends the bytes of an object that lie within r to dst. A missing object gives fs.ErrNotExist.
	Get(ctx context.Context, dst []byte, name string, r Range) ([]byte, error)
	// List iterates over all objects below a directory; "" is the root. A missing directory is empty. The data of
	// an unfinished write has the object's name with a suffix that ends in TempSuffix.
	List(ctx context.Context, dir string) iter.Seq2[Object, error]
	// Delete removes an object, if it exists. The removal is durable after Flush.
	Delete(ctx context.Context, name string) error
	// Flush makes the changes below a directory durable, including those of an earlier process.
	Flush(ctx context.Context, dir string) error
}

// ErrTimeout means that an operation made no progress within Store.Timeout. It may still take effect.
var ErrTimeout = errors.New("the store did not respond in time")

// Store adds timeouts and error context to a Backend. After an error, the abandoned operation may still use the
// buffer or reader that it was given, so the caller must not reuse it.
type Store struct {
	Backend  Backend
	Location string // for messages
	// Timeout bounds the time without progress. An operation that keeps moving data can take any time.
	Timeout time.Duration
}

// bounded abandons op if it neither returns nor reports progress within the timeout. A system call on a hung network
// file system ignores the context, so op runs in its own goroutine.
func bounded[T any](ctx context.Context, s *Store, what string, op func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timer := time.AfterFunc(s.Timeout, func() { cancel(ErrTimeout) })
	defer timer.Stop()
	var result, zero T
	done := make(chan error, 1)
	if ctx.Err() == nil {
		go func() {
			var err error
			result, err = op(withProgress(ctx, func() { timer.Reset(s.Timeout) }))
			done <- err
		}()
	}
	var err error
	select {
	case err = <-done:
		if err == nil {
			return result, nil
		}
	case <-ctx.Done():
	}
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return zero, fmt.Errorf("%s in %s: %w", what, s.Location, err)
}

func (s *Store) do(ctx context.Context, what string, op func(context.Context) error) error {
	_, err := bounded(ctx, s, what, func(ctx context.Context) (any, error) { return nil, op(ctx) })
	return err
}

// Put is Backend.Put.
func (s *Store) Put(ctx context.Context, name string, data []byte) error {
	return s.do(ctx, "write "+name, func(ctx context.Context) error { return s.Backend.Put(ctx, name, data) })
}

// Upload is Backend.Upload. A reader that blocks for longer than the timeout also causes ErrTimeout.
func (s *Store) Upload(ctx context.Context, name string, data io.Reader) error {
	return s.do(ctx, "write "+name, func(ctx context.Context) error {
		return s.Backend.Upload(ctx, name, watch(ctx, data))
	})
}

// Delete is Backend.Delete.
func (s *Store) Delete(ctx context.Context, name string) error {
	return s.do(ctx, "delete "+name, func(ctx context.Context) error { return s.Backend.Delete(ctx, name) })
}

// Flush is Backend.Flush.
func (s *Store) Flush(ctx context.Context, dir string) error {
	return s.do(ctx, "sync "+dir+"/", func(ctx context.Context) error { return s.Backend.Flush(ctx, dir) })
}

// Get appends at most limit bytes from the start of an object to dst.
func (s *Store) Get(ctx context.Context, dst []byte, name string, limit int64) ([]byte, error) {
	return s.GetRange(ctx, dst, name, Range{Length: limit})
}

// GetRange is Backend.Get. It appends fewer than r.Length bytes only if the object ends before the range does.
func (s *Store) GetRange(ctx context.Context, dst []byte, name string, r Range) ([]byte, error) {
	return bounded(ctx, s, "read "+name, func(ctx context.Context) ([]byte, error) {
		if r.Offset < 0 || r.Length <= 0 || r.Length > math.MaxInt64-r.Offset {
			return nil, fmt.Errorf("the range of %d bytes at offset %d is invalid", r.Length, r.Offset)
		}
		return s.Backend.Get(ctx, dst, name, r)
	})
}

// List returns the objects below a directory, in no order. It stops at limit objects, unless that is 0.
func (s *Store) List(ctx context.Context, dir string, limit int) ([]Object, error) {
	return bounded(ctx, s, "list "+dir+"/", func(ctx context.Context) (list []Object, _ error) {
		for o, err := range s.Backend.List(ctx, dir) {
			if err != nil {
				return nil, err
			}
			if list = append(list, o); len(list) == limit {
				break
			}
			reportProgress(ctx)
		}
		return list, nil
	})
}
