// Package statestore keeps the state of derivations. A changelog partition is the durable, replicated form. A broker
// has a local copy, in Pebble, of each state that it leads and that does not fit in memory; copies are discarded at startup.
package statestore

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/wasmill/wasmill/core/errcode"
)

const minShare = 256 << 10

var errClosed = errcode.New(errcode.ShuttingDown, "the state store is closed: the broker is shutting down")

// database is the part of Pebble that a Store uses. No field or method of Store, Copy or Batch may name Pebble's DB or
// Batch: every package that reaches those types, even through unexported fields, compiles Pebble's generic types again.
type database interface {
	// get returns a value that the caller owns, or nil.
	get(key []byte) ([]byte, error)
	// scan visits from <= key < to in order, until visit returns false. The slices are valid only during the visit.
	scan(from, to []byte, visit func(key, value []byte) bool) error
	// newChanges reserves size bytes.
	newChanges(size int) changes
	deleteRange(from, to []byte) error
	startFlush() error
	Close() error
}

// changes is an atomic write to a database. It copies keys and values.
type changes interface {
	set(key, value []byte)
	delete(key []byte)
	deleteRange(from, to []byte)
	apply() error
}

// Budget divides the memory of a Store, in bytes.
type Budget struct {
	Database int64
	// Tables is for the tables of all copies. Their filters and buffers get as much again, which tables may use meanwhile.
	Tables int64
}

// EvenBudget gives half of some memory to the database.
func EvenBudget(memory int64) Budget { return Budget{Database: memory / 2, Tables: memory / 4} }

// StateBudget gives the database less than EvenBudget, unless memory is scarce. A table that holds all its state needs fewer
// checkpoints, and no reads.
func StateBudget(memory int64) Budget {
	database := min(max(memory/4, 64<<20), memory/2)
	return Budget{Database: database, Tables: (memory - database) / 2}
}

// Store holds the local copies of one broker. It opens its database on first use. Safe for concurrent use.
type Store struct {
	dir    string
	budget Budget
	live   atomic.Int64 // copies that were not dropped
	disk   *patientFS
	logger *slog.Logger
	writer chan struct{} // held during a write
	drops  sync.WaitGroup

	tables, buffered atomic.Int64 // the size of the tables and of the buffers of all copies that were not dropped

	mu     sync.RWMutex // covers closed; held for reading while db is in use
	closed bool

	opening sync.Mutex // covers the fields below; db does not change once a copy exists
	db      database
	copies  uint32 // made so far
}

// Open discards the previous content of dir. With an empty dir the store is in memory.
func Open(dir string, budget Budget, logger *slog.Logger) (*Store, error) {
	if dir == "" {
		return newStore(vfs.NewMem(), "state", budget, logger), nil
	}
	if err := os.RemoveAll(dir); err != nil {
		return nil, fmt.Errorf("discard the local copies of derivation state: %w", err)
	}
	return newStore(vfs.Default, dir, budget, logger), nil
}

func newStore(fs vfs.FS, dir string, budget Budget, logger *slog.Logger) *Store {
	return &Store{dir: dir, budget: budget, disk: newPatientFS(fs), logger: logger, writer: make(chan struct{}, 1)}
}

// evenShare divides the memory for tables among the copies.
func (s *Store) evenShare() int64 { return max(s.budget.Tables/max(s.live.Load(), 1), minShare) }

// share returns the limit of a table or a buffer that has a size. It may exceed the even share by what all others leave, but at most
// double at a time, because they may grow at the same time.
func (s *Store) share(size int64) int64 {
	free := 2*s.budget.Tables - s.tables.Load() - s.buffered.Load()
	return max(s.evenShare(), size+min(size, free))
}

// NewCopy returns an empty copy, which the caller must Drop.
func (s *Store) NewCopy() (*Copy, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.closed {
		return nil, errClosed
	}
	s.opening.Lock()
	defer s.opening.Unlock()
	if s.db == nil {
		if err := s.openLocked(); err != nil {
			return nil, storageError(err)
		}
	}
	s.copies++
	s.live.Add(1)
	c := &Copy{store: s, prefix: binary.BigEndian.AppendUint32(nil, s.copies)}
	c.buffer.Store(new(buffer))
	return c, nil
}

func (s *Store) openLocked() error {
	if err := errors.Join(s.disk.RemoveAll(s.dir), s.disk.MkdirAll(s.dir, 0o700)); err != nil {
		return err
	}
	files, err := encrypt(s.disk)
	if err != nil {
		return err
	}
	db, err := openPebble(files, s.dir, s.budget.Database, s.logger)
	if err == nil {
		s.db = db
		s.disk.beginRetries()
	}
	return err
}

// Close releases the database and deletes its files. Idempotent.
func (s *Store) Close() error {
	s.disk.abandon()
	s.drops.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	open := s.db != nil && !s.closed
	if s.closed = true; !open {
		return nil
	}
	return errors.Join(s.db.Close(), s.disk.RemoveAll(s.dir))
}

func (s *Store) use(do func(database) error) error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.closed {
		return errClosed
	}
	return storageError(do(s.db))
}

// write returns early if ctx ends or the disk refuses writes: Pebble would block until it accepts them. The write may
// then still happen.
func (s *Store) write(ctx context.Context, do func(database) error) error {
	stuck, done := s.disk.stuck(), make(chan error, 1)
	if stuck.Err() != nil {
		return storageError(context.Cause(stuck))
	}
	for turn := s.writer; ; turn = nil {
		select {
		case turn <- struct{}{}:
			go func() {
				done <- s.use(do)
				<-s.writer
			}()
		case err := <-done:
			return err
		case <-stuck.Done():
			return storageError(context.Cause(stuck))
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
