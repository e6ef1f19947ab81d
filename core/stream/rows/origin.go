package rows

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"

	"github.com/wasmill/wasmill/core/schema/keyvalue"
)

// Keys decodes the keys of a source during one run.
type Keys interface {
	// JSON returns a key with a schema as JSON, or nil for any other key. The result is valid until the next call.
	JSON(key []byte) ([]byte, error)
	Close()
}

// id names a row or a group in the state, in lists and in ticks, which so keep no key of a deleted row.
type id [idBytes]byte

const idBytes = 16

// The first byte of an id.
const (
	kindRow = iota
	kindGroup
	kindOutput // a key of an output
)

func newID(kind byte, name []byte) (made id) {
	sum := sha256.Sum256(name)
	made[0] = kind
	copy(made[1:], sum[:])
	return made
}

// origin identifies a row, and one of its versions.
type origin struct {
	id id
	version
}

// version orders the records of one key across the partitions of the source.
type version struct {
	partition  int32
	generation int32 // metadata.Topic.Generation
	timestamp  int64
	deletes    bool // it is a tombstone; only lists and sectionVersion have this
}

// overtakes reports whether v is newer than a version that arrives after it. The records of one partition arrive in order.
// The order is that of package lookup: a row that moves leaves a tombstone with its own timestamp behind.
func (v version) overtakes(next version) bool {
	order := cmp.Or(cmp.Compare(v.generation, next.generation), cmp.Compare(v.timestamp, next.timestamp))
	switch {
	case v.partition == next.partition:
		return false
	case order == 0 && v.deletes != next.deletes:
		return next.deletes
	}
	return cmp.Or(order, cmp.Compare(v.partition, next.partition)) > 0
}

func (v version) append(dst []byte) []byte {
	return appendInt(appendInt(appendInt(dst, int64(v.partition)), int64(v.generation)), v.timestamp)
}

func (f *fields) version() version {
	return version{partition: int32(f.int()), generation: int32(f.int()), timestamp: f.int()}
}

// read makes a change of each input record. The spellings of a key are one row, and a record without a key is a row of its own.
func (r *run) read() error {
	keys := r.OpenKeys(r.ctx)
	defer keys.Close()
	var normalizer keyvalue.Normalizer
	var name []byte
	for i := range r.in.Records {
		rec, offset := &r.in.Records[i], r.offsetOf(i)
		name = binary.AppendUvarint(name[:0], uint64(r.Input))
		key := r.state.Compared(rec.Key)
		decoded, err := keys.JSON(key)
		switch {
		case err != nil:
			return err
		case rec.Key == nil:
			name = appendInt(appendInt(appendNullable(name, nil), int64(r.in.Partition)), offset)
		case decoded != nil: // the name of its only field can change with the schema
			name = append(appendNullable(name, []byte{}), normalizer.Normalize(decoded, nil).Text...)
		default:
			k := normalizer.Normalize(key, nil)
			name = append(appendNullable(name, append([]byte{}, k.Member...)), k.Text...)
		}
		c := change{source: i, row: *rec, final: rec.Key == nil}
		c.origin = origin{newID(kindRow, name), version{partition: r.in.Partition, timestamp: rec.Timestamp}}
		if r.position.Partitions == 1 {
			c.origin.generation = r.position.Generation(offset)
		}
		r.rows = append(r.rows, c)
	}
	return nil
}
