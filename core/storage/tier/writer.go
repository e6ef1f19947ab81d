package tier

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/raftstore/log"
)

const (
	// BlockBytes is the size at which a block ends. One request downloads a block.
	BlockBytes = 2 << 20
	// objectBytes is the size at which an object ends. Retention removes whole objects.
	objectBytes = 64 << 20
	// fanout is the number of extents that an index object groups. The manifest keeps fewer than twice as many of a level.
	fanout = 64
)

// Source returns the next entries of a log from an offset on, of about BlockBytes. They are valid until the next call.
type Source func(ctx context.Context, from int64) (Entries, error)

// Writer writes the objects for one Change. Not safe for concurrent use.
type Writer struct {
	Remote   *Remote
	Manifest Manifest // that the change will apply to
	Cluster  string
	Term     uint64
	Nonce    func() uint64 // distinguishes attempts
}

func (w Writer) newID(offset int64) ObjectID {
	return ObjectID{From: offset, Sequence: w.Manifest.Sequence, Term: w.Term, Nonce: w.Nonce()}
}

func (w Writer) change(kind ChangeKind, e Extent) Change {
	return Change{Kind: kind, Sequence: w.Manifest.Sequence, Cluster: w.Cluster, Extent: e}
}

// Append writes one object with the entries from start on. It ends at end, or earlier if it is full.
func (w Writer) Append(ctx context.Context, source Source, start, end int64) (Change, error) {
	o := w.newObject(source, start, end)
	o.limited = true
	e, err := w.put(ctx, o)
	if err != nil {
		return Change{}, err
	}
	c := w.change(Append, e)
	c.Epochs = addEpochs(nil, o.epochs)
	return c, nil
}

// Fold writes an index object for the oldest extents of a level that has too many. ok is false if there is none.
func (w Writer) Fold(ctx context.Context, logStart int64) (_ Change, ok bool, _ error) {
	extents := w.Manifest.foldable(logStart)
	if extents == nil {
		return Change{}, false, nil
	}
	e, err := w.putIndex(ctx, extents)
	return w.change(Replace, e), err == nil, err
}

func (m Manifest) foldable(logStart int64) []Extent {
	for i, e := range m.Extents {
		if last := i + 2*fanout - 1; last < len(m.Extents) && m.Extents[last].Level == e.Level && e.From >= logStart {
			return m.Extents[i : i+fanout]
		}
	}
	return nil
}

// Prune rewrites the first extent without the records before the log start offset, which lies within it.
func (w Writer) Prune(ctx context.Context, logStart int64) (Change, error) {
	e, err := w.prune(ctx, w.Manifest.Extents[0], logStart)
	return w.change(Replace, e), err
}

func (w Writer) prune(ctx context.Context, e Extent, start int64) (Extent, error) {
	if e.From == start {
		return e, nil
	}
	index, err := w.Remote.download(ctx, w.Manifest, e)
	if err != nil {
		return e, err
	}
	children := from(index.children, start)
	if e.Level > levelObject {
		if children[0], err = w.prune(ctx, children[0], start); err != nil {
			return e, err
		}
		return w.putIndex(ctx, children)
	}
	blocks := func(ctx context.Context, offset int64) (Entries, error) {
		c, err := w.Remote.download(ctx, w.Manifest, from(children, offset)[0])
		return Entries{Data: c.block}, err
	}
	return w.put(ctx, w.newObject(blocks, start, e.To))
}

func (w Writer) putIndex(ctx context.Context, children []Extent) (Extent, error) {
	o := &object{id: w.newID(children[0].From)}
	o.finish(children)
	return w.put(ctx, o)
}

// put makes an object durable.
func (w Writer) put(ctx context.Context, o *object) (Extent, error) {
	s, dir := w.Remote.store, w.Remote.dir(w.Cluster)
	if s.Objects == nil {
		return Extent{}, errNoStore
	}
	err := s.Objects.Upload(ctx, path.Join(dir, o.id.name()), readerFunc(func(p []byte) (int, error) {
		n, err := o.read(ctx, p)
		if s.Pace != nil && err == nil {
			err = s.Pace(ctx, n)
		}
		return n, err
	}))
	if unread, ok := errors.AsType[sourceError](err); ok {
		return Extent{}, fmt.Errorf("upload offsets from %d: %w", o.id.From, unread.error)
	}
	if err == nil {
		err = s.Objects.Flush(ctx, dir)
	}
	if err != nil {
		return Extent{}, failed(ctx, &s.writeErrors, err)
	}
	s.uploaded.Add(o.size)
	return o.extent, nil
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

// sourceError is an error of a Source, as opposed to one of the store.
type sourceError struct{ error }

// object produces the bytes of an object one block at a time: the blocks, then their index.
type object struct {
	id      ObjectID
	source  Source
	end     int64
	limited bool // it may end before end
	cleaner cleaner

	unread []byte
	size   int64
	blocks []Extent
	epochs []Epoch
	extent Extent // set with the index
}

func (w Writer) newObject(source Source, start, end int64) *object {
	o := &object{id: w.newID(start), source: source, end: end, cleaner: cleaner{next: start, term: 1}}
	if epoch, ok := w.Manifest.EpochAt(start - 1); ok {
		o.cleaner.term = uint64(epoch)
	}
	return o
}

// read fills p, unless the object ends.
func (o *object) read(ctx context.Context, p []byte) (n int, _ error) {
	for n < len(p) {
		switch full := o.limited && (o.size >= objectBytes || len(o.epochs) >= maxEpochs/2); {
		case len(o.unread) > 0:
			copied := copy(p[n:], o.unread)
			n, o.unread = n+copied, o.unread[copied:]
		case o.extent.Length > 0:
			return n, io.EOF
		case o.cleaner.next >= o.end || full:
			o.finish(o.blocks)
		default:
			if err := o.addBlock(ctx); err != nil {
				return n, sourceError{err}
			}
		}
	}
	return n, nil
}

func (o *object) addBlock(ctx context.Context) error {
	block := Extent{From: o.cleaner.next, MaxTimestamp: noTime, AppendedAt: noTime}
	in, err := o.source(ctx, block.From)
	if err != nil {
		return err
	}
	entries, err := o.cleaner.block(in, o.end)
	if err != nil {
		return err
	}
	for e, err := range log.ExportedEntries(entries) {
		if err != nil {
			return err
		}
		block.AppendedAt = max(block.AppendedAt, e.AppendedAt)
		if epoch, n := int32(uint32(e.Term)), len(o.epochs); n == 0 || o.epochs[n-1].Epoch != epoch {
			o.epochs = append(o.epochs, Epoch{epoch, max(e.BaseOffset, block.From)})
		}
		for b, err := range record.All(e.Data) {
			if err == nil && !b.IsControl() { // the cleaner has split them without an error
				block.MaxTimestamp = max(block.MaxTimestamp, b.MaxTimestamp())
			}
		}
	}
	block.To, block.Bytes = o.cleaner.next, int64(len(entries))
	o.blocks = append(o.blocks, block.locatedAt(o.id, o.size, entries))
	o.unread, o.size = entries, o.size+block.Bytes
	return nil
}

// finish ends the object with an index.
func (o *object) finish(children []Extent) {
	o.unread = encodeIndex(children)
	o.extent = summarize(children).locatedAt(o.id, o.size, o.unread)
	o.size += int64(len(o.unread))
}
