package objectstore

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"iter"
	"path"
	"slices"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// TempSuffix ends the name of an object that an interrupted write has left. Delete removes it.
const TempSuffix = ".tmp"

// syncBytes bounds the data that one sync writes, because a sync cannot report progress.
const syncBytes = 8 << 20

// Directory is a Backend that keeps each object in a file that only its owner can read.
type Directory struct {
	FS   vfs.FS
	Root string
	// Reads has a place for each large read that may run at once. If it is nil, there is no limit.
	Reads chan struct{}
}

// Put implements Backend.
func (d Directory) Put(ctx context.Context, name string, data []byte) error {
	return d.Upload(ctx, name, bytes.NewReader(data))
}

// Upload implements Backend.
func (d Directory) Upload(ctx context.Context, name string, data io.Reader) error {
	name = path.Join(d.Root, name)
	temp := name + "." + rand.Text() + TempSuffix
	f, err := d.FS.Create(temp)
	if errors.Is(err, fs.ErrNotExist) {
		if err = d.makeDir(path.Dir(name)); err == nil {
			f, err = d.FS.Create(temp)
		}
	}
	if err != nil {
		return err
	}
	reportProgress(ctx)
	var buffer []byte
	if _, unbuffered := data.(io.WriterTo); !unbuffered {
		buffer = make([]byte, stepBytes)
	}
	if _, err = io.CopyBuffer(d.writer(ctx, f), data, buffer); err == nil {
		err = f.SyncData()
	}
	if err = errors.Join(err, f.Close(), ctx.Err()); err == nil {
		err = d.FS.Rename(temp, name)
	}
	if err != nil {
		_ = d.FS.Remove(temp) // otherwise pruning removes it
	}
	return err
}

// writer returns a writer that fills the new file f in steps.
func (d Directory) writer(ctx context.Context, f vfs.File) io.Writer {
	var size, synced int64
	return writerFunc(func(p []byte) (written int, _ error) {
		for step := range slices.Chunk(p, stepBytes) {
			err := ctx.Err()
			if err == nil {
				n := writeDirect(d.FS, f.Name(), step, size)
				_, err = f.WriteAt(step[n:], size+int64(n))
			}
			if size += int64(len(step)); err == nil && size-synced >= syncBytes {
				reportProgress(ctx)
				synced, err = size, f.SyncData()
			}
			if err != nil {
				return written, err
			}
			written += len(step)
			reportProgress(ctx)
		}
		return written, nil
	})
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

func (d Directory) makeDir(dir string) error {
	if err := vfs.MkdirAllSynced(d.FS, d.Root); err != nil {
		return err
	}
	return d.FS.MkdirAll(dir) // Flush syncs it
}

// Get implements Backend.
func (d Directory) Get(ctx context.Context, dst []byte, name string, r Range) ([]byte, error) {
	f, err := d.FS.OpenReadOnly(path.Join(d.Root, name))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	n := max(0, min(size-r.Offset, r.Length))
	if d.Reads != nil && n >= stepBytes {
		select {
		case d.Reads <- struct{}{}:
			defer func() { <-d.Reads }()
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return appendN(dst, watch(ctx, io.NewSectionReader(f, r.Offset, n)), n)
}

func appendN(dst []byte, r io.Reader, n int64) ([]byte, error) {
	dst = slices.Grow(dst, int(n))
	_, err := io.ReadFull(r, dst[len(dst):][:n])
	return dst[:len(dst)+int(n)], err
}

// List implements Backend.
func (d Directory) List(_ context.Context, dir string) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) { d.walk(dir, yield) }
}

func (d Directory) walk(dir string, yield func(Object, error) bool) (more bool) {
	entries, err := d.FS.ReadDir(path.Join(d.Root, dir))
	if err != nil {
		return errors.Is(err, fs.ErrNotExist) || yield(Object{}, err)
	}
	for _, e := range entries {
		name := path.Join(dir, e.Name())
		if name == "lost+found" {
			continue
		}
		info, err := d.FS.Stat(path.Join(d.Root, name))
		switch {
		case errors.Is(err, fs.ErrNotExist):
			continue
		case err != nil:
			more = yield(Object{}, err)
		case e.IsDir():
			more = d.walk(name, yield)
		default:
			more = yield(Object{name, info.Size(), info.ModTime()}, nil)
		}
		if !more {
			return false
		}
	}
	return true
}

// Delete implements Backend.
func (d Directory) Delete(_ context.Context, name string) error {
	if err := d.FS.Remove(path.Join(d.Root, name)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Flush implements Backend.
func (d Directory) Flush(ctx context.Context, dir string) error {
	if err := d.syncTree(ctx, path.Join(d.Root, dir)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for parent := path.Dir(dir); parent != "." && parent != "/"; parent = path.Dir(parent) {
		if err := d.FS.SyncDir(path.Join(d.Root, parent)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return d.FS.SyncDir(d.Root)
}

func (d Directory) syncTree(ctx context.Context, dir string) error {
	entries, err := d.FS.ReadDir(dir)
	for _, e := range entries {
		if err == nil && e.IsDir() && e.Name() != "lost+found" {
			err = d.syncTree(ctx, path.Join(dir, e.Name()))
		}
	}
	if err != nil {
		return err
	}
	defer reportProgress(ctx)
	return d.FS.SyncDir(dir)
}
