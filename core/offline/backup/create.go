package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// maxCuts bounds how often one backup starts over from a newer cut.
const maxCuts = 8

// CreateOptions configure Create.
type CreateOptions struct {
	Source  Source
	Version string // of this program
	// Full reads and writes every chunk again, instead of trusting those in the store.
	Full bool
}

// Created describes a new backup. It may be incomplete; see Manifest.Incomplete.
type Created struct {
	*Manifest
	ReadBytes    int64 // from the cluster
	WrittenBytes int64 // to the store
	// Forked means that the backup begins a history of its own, beside other backups with the same cluster id.
	Forked bool
}

// creation is one call of Create.
type creation struct {
	*Repository
	CreateOptions
	older   []string  // ids of the backups that precede the first cut
	stored  inventory // before the backup; immutable
	written sync.Map  // set of Blob
	buffers buffers

	copied   sync.Map    // partitionKey to Partition: what earlier cuts have stored
	diverged atomic.Bool // the cluster lacks records of the previous backup, or has others at their offsets

	readBytes, writtenBytes atomic.Int64
}

// Create takes a backup.
func (r *Repository) Create(ctx context.Context, o CreateOptions) (*Created, error) {
	if err := r.prepare(ctx); err != nil {
		return nil, err
	}
	held, err := acquire(ctx, r.Store, backupLock, pruneLock)
	if err != nil {
		return nil, err
	}
	defer held.release(ctx)
	c := &creation{Repository: r, CreateOptions: o, buffers: newBuffers()}
	if c.older, err = r.IDs(ctx); err != nil {
		return nil, err
	}
	if !o.Full {
		if c.stored, err = r.inventory(ctx); err != nil {
			return nil, err
		}
	}
	last, err := c.copyCluster(ctx)
	if err != nil {
		return nil, err
	}
	forked, err := c.name(ctx, last.manifest, last.previous)
	if err == nil {
		err = r.commit(ctx, last.manifest, held)
	}
	if err != nil {
		return nil, err
	}
	return &Created{last.manifest, c.readBytes.Load(), c.writtenBytes.Load(), forked}, nil
}

// commit writes the manifest once all its chunks are durable.
func (r *Repository) commit(ctx context.Context, m *Manifest, held *lock) error {
	data, err := m.encode()
	if err != nil {
		return err
	}
	if err := r.Store.Flush(ctx, chunksDir); err != nil {
		return err
	}
	if err := errors.Join(m.check(), r.checkPresent(ctx, m), held.check()); err != nil {
		return err
	}
	if err := r.Store.Put(ctx, manifestName(m.ID), data); err != nil {
		return err
	}
	return r.Store.Flush(ctx, manifestsDir)
}

// copyCluster copies one cut completely. If the cluster stops serving a cut, for example because a broker has left, it
// takes a newer one and reuses the chunks that it has stored.
func (c *creation) copyCluster(ctx context.Context) (*cut, error) {
	var before *cut
	var cause error
	for n := 1; ; n++ {
		now := &cut{creation: c}
		err := now.copy(ctx)
		if err == nil {
			// Objects also leave the tier store when their topic is deleted or expires after the cut. So a loss counts
			// only if two cuts have it.
			if err = now.newLoss(before); err == nil || n == maxCuts {
				return now, nil
			}
			before = now
		} else if now.session == nil && cause != nil && ctx.Err() == nil {
			return nil, fmt.Errorf("%w (the backup was interrupted by: %w)", err, cause)
		} else if ctx.Err() != nil || n == maxCuts || !newCutHelps(err, cause) {
			return nil, err
		}
		cause = err
		if c.OnNewCut != nil {
			c.OnNewCut(cause)
		}
	}
}

// newCutHelps reports whether a newer cut may not have an error. before is the error of the previous cut, or nil.
func newCutHelps(err, before error) bool {
	if !errors.As(err, new(readError)) {
		return false
	}
	switch codeOf(err) {
	case errcode.StorageFailed: // another replica may take over
		return codeOf(before) != errcode.StorageFailed
	case errcode.AuthenticationFailed, errcode.AuthorizationFailed, errcode.ClusterAuthorizationFailed:
		return false
	}
	return true
}

// has reports whether the store has a blob. No write may be in progress.
func (c *creation) has(b Blob) bool {
	_, written := c.written.Load(b)
	return written || c.stored.has(b)
}

// write stores a blob unless the store has it.
func (c *creation) write(ctx context.Context, data []byte, describe func([]byte) Blob) (Blob, error) {
	b := describe(data)
	if c.stored.has(b) {
		return b, nil
	}
	if _, duplicate := c.written.LoadOrStore(b, nil); duplicate { // if that write fails, so does the backup
		return b, nil
	}
	c.writtenBytes.Add(b.Size)
	return b, c.Store.Put(ctx, b.name(), data)
}

func (c *creation) copyModules(ctx context.Context, m *Manifest, image *metadata.Image) error {
	for _, hash := range moduleHashes(image) {
		b := Blob{SHA256: hash}
		if b.Size = c.stored[b.name()]; !hasModule(image, b) {
			wasm, err := c.Source.Module(ctx, hash)
			if err != nil {
				return fmt.Errorf("back up module %s: %w", hash, readError{err})
			}
			if b, err = c.write(ctx, wasm, blobOf); err != nil {
				return err
			}
		}
		m.Modules = append(m.Modules, b)
	}
	return nil
}

// hasModule reports whether a module version has the blob's hash and size.
func hasModule(image *metadata.Image, b Blob) bool {
	return slices.ContainsFunc(image.Modules(), func(newest *metadata.Module) bool {
		return slices.ContainsFunc(image.ModuleVersions(newest.Name), func(m *metadata.Module) bool {
			return b == Blob{SHA256: m.SHA256, Size: m.Size}
		})
	})
}
