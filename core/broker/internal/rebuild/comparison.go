package rebuild

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/resume"
	"github.com/wasmill/wasmill/core/stream/statestore"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// side is one of the two topics of a comparison.
type side byte

const (
	stored  side = iota // the output
	rebuilt             // its stand-in
)

// foreignMark replaces the headers of a stored row that a producer may have written.
var foreignMark = []record.RecordHeader{{Key: []byte("foreign")}}

// pageBytes bounds the entries that are collected for one write to the store, and those that one call of changes reads.
const pageBytes = 2 << 20

// The entries of a comparison are in the state store, which no restart keeps. Their keys are big-endian:
//
//	'k'  u32 length  identity  u32 partition  u8 side  u64 serial
//
// The identity is shared by all spellings of a row's key, and the serial is a hash of the spelling. For a dead letter, they are its
// origin and a counter. The value is that counter (u64), and a batch with the record. A stored row has a digest in place of
// its value and headers.
const (
	firstEntry, pastEntries = "k", "l"
	suffixBytes             = 4 + 1 + 8
)

// comparison finds the records that make an output equal to its stand-in. It keeps both on disk, sorted by identity.
type comparison struct {
	store *statestore.Copy
	keys  identities
	// lettersOf is the name of a derivation if its dead letters are compared, and not rows.
	lettersOf string
	// recomputed means that the stand-in has letters for recomputed events, whose offsets are not those of the source.
	recomputed bool
	// formerRun is the id of the old version if it may have written an event for a record that now has a letter. The letters
	// get that resume.HeaderRun, so that a replay does not repeat the event unasked.
	formerRun []byte
	// keepsOthers keeps the stored rows of which the stand-in has no record, because they may belong to other writers.
	keepsOthers bool
	// spared means that changes has kept a row only because a producer may have written it.
	spared bool

	batch      *statestore.Batch
	pending    int // bytes in batch
	serial     uint64
	key, value []byte // of the entry at hand
	builder    record.Builder
	decoder    *record.Decoder
}

func newComparison(store *statestore.Copy) *comparison {
	return &comparison{store: store, batch: store.NewBatch(), decoder: record.NewDecoder(record.Limits{})}
}

// add takes the next record of a partition. foreign marks a stored row that a producer may have written.
func (c *comparison) add(ctx context.Context, to side, number int32, r record.Record, foreign bool) (err error) {
	c.serial++
	var identity []byte
	serial := c.serial
	if c.lettersOf != "" {
		identity = c.originOf(&r)
	} else if r.Key != nil {
		identity, err = c.keys.of(r.Key)
		serial = xxhash.Sum64(r.Key)
	}
	if identity == nil || err != nil {
		return err
	}
	c.key = append(binary.BigEndian.AppendUint32(append(c.key[:0], firstEntry...), uint32(len(identity))), identity...)
	c.key = binary.BigEndian.AppendUint64(append(binary.BigEndian.AppendUint32(c.key, uint32(number)), byte(to)), serial)
	if to == stored {
		if r.Value, r.Headers = digest(&r), nil; foreign {
			r.Headers = foreignMark
		}
	}
	c.builder.Reset(record.BuilderOptions{})
	c.builder.Append(r)
	if c.value, err = c.builder.Build(binary.BigEndian.AppendUint64(c.value[:0], c.serial)); err != nil {
		return err
	}
	c.batch.Set(c.key, c.value)
	if c.pending += len(c.key) + len(c.value); c.pending < pageBytes {
		return nil
	}
	return c.flush(ctx)
}

// flush must follow the last add.
func (c *comparison) flush(ctx context.Context) error {
	batch := c.batch
	c.batch, c.pending = c.store.NewBatch(), 0
	return batch.Apply(ctx)
}

// originOf identifies the source record of a dead letter by its position, or else by its content. It returns nil if another
// resource has written the letter.
func (c *comparison) originOf(r *record.Record) []byte {
	header := func(name string) []byte {
		for _, h := range slices.Backward(r.Headers) {
			if string(h.Key) == name {
				return h.Value
			}
		}
		return nil
	}
	if string(header(resume.HeaderDerivation)) != c.lettersOf {
		return nil
	}
	if c.recomputed {
		sum := sha256.Sum256(fmt.Appendf(nil, "%d %q %q", r.Timestamp, r.Key, r.Value))
		return sum[:]
	}
	return bytes.Join([][]byte{header(pipeline.HeaderTopic), header(pipeline.HeaderPartition), header(pipeline.HeaderOffset)}, []byte("/"))
}

// digest covers the value and the headers of a row. It is nil for a tombstone.
func digest(r *record.Record) []byte {
	if r.Value == nil {
		return nil
	}
	sum := sha256.New()
	add := func(field []byte) {
		sum.Write(binary.BigEndian.AppendUint32(nil, uint32(len(field))))
		sum.Write(field)
	}
	add(r.Value)
	for _, h := range r.Headers {
		add(h.Key)
		add(h.Value)
	}
	return sum.Sum(nil)
}

// entry is the last record with a key in one partition of one side.
type entry struct {
	record.Record
	number int32
	side   side
	serial uint64 // grows with the offset
}

func (e entry) sharesPlace(other entry) bool {
	return e.number == other.number && bytes.Equal(e.Key, other.Key)
}

// changes emits the records to append for one page of identities. It returns where the next page begins, or "" after the last.
func (c *comparison) changes(from string, now time.Time, emit func(number int32, r *record.Record) error) (next string, err error) {
	var identity []byte
	var entries group
	read := 0
	scanErr := c.store.Scan(from, pastEntries, func(key, value []byte) bool {
		own, suffix := key[:len(key)-suffixBytes], key[len(key)-suffixBytes:]
		if !bytes.Equal(own, identity) {
			if err, entries = c.compare(entries, now, emit), entries[:0]; err != nil || read >= pageBytes {
				next = string(own)
				return false
			}
			identity = append(identity[:0], own...)
		}
		var records []record.Record
		if records, err = c.decoder.Decode(bytes.Clone(value[8:]), nil); err != nil {
			return false
		}
		e := entry{Record: records[0], number: int32(binary.BigEndian.Uint32(suffix)), side: side(suffix[4]), serial: binary.BigEndian.Uint64(value)}
		e.Headers = slices.Clone(e.Headers) // the decoder reuses the slice
		entries, read = append(entries, e), read+len(key)+len(value)
		return true
	})
	if err = cmp.Or(scanErr, err); err != nil {
		return "", err
	}
	return next, c.compare(entries, now, emit)
}

// group is the entries of one identity.
type group []entry

func (g group) has(s side, match func(entry) bool) bool {
	return slices.ContainsFunc(g, func(e entry) bool { return e.side == s && match(e) })
}

// compare emits the changes for one identity.
func (c *comparison) compare(g group, now time.Time, emit func(int32, *record.Record) error) error {
	var written group
	if c.lettersOf != "" {
		written = c.newLetters(g)
	} else {
		written = c.changedRows(g, now)
	}
	for _, e := range written {
		if err := emit(e.number, &e.Record); err != nil {
			return err
		}
	}
	return nil
}

// newLetters returns the letters that the output lacks. Several events can have the same content, so those are counted.
func (c *comparison) newLetters(g group) group {
	letters := slices.DeleteFunc(slices.Clone(g), func(e entry) bool { return e.side == stored })
	known := len(g) - len(letters)
	if known >= len(letters) || known > 0 && !c.recomputed {
		return nil
	}
	for _, e := range letters {
		for i, h := range e.Headers {
			if c.formerRun != nil && string(h.Key) == resume.HeaderRun {
				e.Headers[i].Value = c.formerRun
			}
		}
	}
	return letters[known:]
}

// changedRows returns the tombstones first.
func (c *comparison) changedRows(g group, now time.Time) (written group) {
	var removed group
	for _, e := range g {
		if e.side == stored && e.Value != nil && c.removes(e, g) {
			removed = append(removed, e)
		}
	}
	for _, e := range removed {
		written = append(written, entry{Record: tombstone(e.Key, g, now), number: e.number})
	}
	for _, e := range g {
		if e.side == rebuilt && e.Value != nil && !g.shows(e, removed) {
			for _, old := range removed { // a reader may get the new row before the tombstone of the old one
				e.Timestamp = max(e.Timestamp, old.Timestamp+1)
			}
			written = append(written, e)
		}
	}
	return written
}

// removes reports whether a stored row needs a tombstone.
func (c *comparison) removes(e entry, g group) bool {
	switch {
	case g.has(rebuilt, func(other entry) bool { return other.sharesPlace(e) && other.Value != nil }):
		return false
	case g.has(rebuilt, func(other entry) bool { return bytes.Equal(other.Key, e.Key) }) || !c.keepsOthers && len(e.Headers) == 0:
		return true
	}
	c.spared = c.spared || !c.keepsOthers
	return false
}

// shows reports whether the output has a rebuilt row, and no tombstone of another spelling hides it or is about to.
func (g group) shows(row entry, removed group) bool {
	at := slices.IndexFunc(g, func(e entry) bool { return e.side == stored && e.sharesPlace(row) })
	if at < 0 || !bytes.Equal(g[at].Value, digest(&row.Record)) {
		return false
	}
	return !removed.has(stored, func(e entry) bool { return e.number == row.number }) &&
		!g.has(stored, func(e entry) bool { return e.number == row.number && e.Value == nil && e.serial > g[at].serial })
}

// tombstone is older than the row of its key in another partition, which it would otherwise hide from lookups.
func tombstone(key []byte, g group, now time.Time) record.Record {
	r := record.Record{Key: key, Timestamp: now.UnixMilli()}
	for _, e := range g {
		if e.Value != nil && g.has(rebuilt, func(row entry) bool { return row.sharesPlace(e) && row.Value != nil }) {
			r.Timestamp = min(r.Timestamp, max(e.Timestamp-1, 0))
		}
	}
	return r
}
