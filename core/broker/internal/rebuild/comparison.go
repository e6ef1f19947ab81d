package rebuild

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"time"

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
// The identity is the key of a row, or the source position of a dead letter. The serial is 0, except that it keeps the letters
// of a split record apart. The value is a batch with the record. A stored row has a digest in place of its value and headers.
const (
	firstEntry, pastEntries = "k", "l"
	suffixBytes             = 4 + 1 + 8
)

// comparison finds the records that make an output equal to its stand-in. It keeps both on disk, sorted by identity.
type comparison struct {
	store *statestore.Copy
	// lettersOf is the name of a derivation if its dead letters are compared, and not rows.
	lettersOf string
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
	identity, serial := r.Key, uint64(0)
	if c.lettersOf != "" {
		c.serial++
		identity, serial = c.originOf(&r), c.serial
	}
	if identity == nil {
		return nil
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
	if c.value, err = c.builder.Build(c.value[:0]); err != nil {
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

// originOf returns the position of a dead letter's source record, or nil if another resource has written the letter.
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

// entry is the last record with an identity in one partition of one side.
type entry struct {
	record.Record
	number int32
	side   side
}

// changes emits the records to append for one page of identities. It returns where the next page begins, or "" after the last.
func (c *comparison) changes(from string, now time.Time, emit func(number int32, r *record.Record) error) (next string, err error) {
	var identity []byte
	var group []entry
	read := 0
	scanErr := c.store.Scan(from, pastEntries, func(key, value []byte) bool {
		own, suffix := key[:len(key)-suffixBytes], key[len(key)-suffixBytes:]
		if !bytes.Equal(own, identity) {
			if err, group = c.compare(group, now, emit), group[:0]; err != nil || read >= pageBytes {
				next = string(own)
				return false
			}
			identity = append(identity[:0], own...)
		}
		var records []record.Record
		if records, err = c.decoder.Decode(bytes.Clone(value), nil); err != nil {
			return false
		}
		e := entry{Record: records[0], number: int32(binary.BigEndian.Uint32(suffix)), side: side(suffix[4])}
		e.Headers = slices.Clone(e.Headers) // the decoder reuses the slice
		group, read = append(group, e), read+len(key)+len(value)
		return true
	})
	if err = cmp.Or(scanErr, err); err != nil {
		return "", err
	}
	return next, c.compare(group, now, emit)
}

// compare emits the changes for the entries of one identity.
func (c *comparison) compare(group []entry, now time.Time, emit func(int32, *record.Record) error) error {
	has := func(s side, match func(entry) bool) bool {
		return slices.ContainsFunc(group, func(e entry) bool { return e.side == s && match(e) })
	}
	anywhere := func(entry) bool { return true }
	for _, e := range group {
		rowHere := func(other entry) bool { return other.number == e.number && other.Value != nil }
		var write bool
		switch {
		case c.lettersOf != "":
			write = !has(stored, anywhere)
		case e.Value == nil:
		case e.side == rebuilt:
			write = !has(stored, func(old entry) bool { return rowHere(old) && bytes.Equal(old.Value, digest(&e.Record)) })
		case has(rebuilt, rowHere):
		case has(rebuilt, anywhere) || !c.keepsOthers && len(e.Headers) == 0:
			write, e.Record = true, tombstone(e.Key, group, now)
		case !c.keepsOthers:
			c.spared = true
		}
		if write {
			if err := emit(e.number, &e.Record); err != nil {
				return err
			}
		}
	}
	return nil
}

// tombstone is older than the new row of its key in another partition, which it would otherwise hide from lookups.
func tombstone(key []byte, group []entry, now time.Time) record.Record {
	r := record.Record{Key: key, Timestamp: now.UnixMilli()}
	for _, e := range group {
		if e.side == rebuilt && e.Value != nil {
			r.Timestamp = min(r.Timestamp, max(e.Timestamp-1, 0))
		}
	}
	return r
}
