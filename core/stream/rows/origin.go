package rows

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema/keyvalue"
)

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

// origin identifies a row, and one of its versions. Only a single tail needs more of that than its partition and timestamp.
type origin struct {
	id      id
	version keyvalue.Version
}

func appendVersion(dst []byte, v keyvalue.Version) []byte {
	for _, n := range [...]int64{int64(v.Partition), int64(v.Generation), v.Timestamp, int64(v.Home)} {
		dst = appendInt(dst, n)
	}
	if v.Deletes {
		return append(dst, 1)
	}
	return append(dst, 0)
}

func (f *fields) version() keyvalue.Version {
	return keyvalue.Version{Partition: int32(f.int()), Generation: int32(f.int()), Timestamp: f.int(), Home: int32(f.int()), Deletes: f.byte() != 0}
}

// read makes a change of each input record. The spellings of a key are one row, and a record without a key is a row of its own.
func (r *run) read() error {
	keys := r.OpenKeys(r.ctx)
	defer keys.Close()
	var name []byte
	for i := range r.in.Records {
		rec, offset := &r.in.Records[i], r.offsetOf(i)
		name = binary.AppendUvarint(name[:0], uint64(r.Input))
		key := r.state.Compared(rec.Key)
		k, err := r.valueOf(keys, key)
		switch {
		case err != nil:
			return err
		case rec.Key == nil:
			name = appendInt(appendInt(appendNullable(name, nil), int64(r.in.Partition)), offset)
		default:
			name = append(appendNullable(name, append([]byte{}, k.Member...)), k.Text...)
		}
		c := change{source: i, row: *rec, origin: origin{newID(kindRow, name), r.versionOf(rec, offset)}, final: rec.Key == nil}
		if r.CountsKeys {
			c.row.Key = key
		}
		r.rows = append(r.rows, c)
	}
	return nil
}

func (r *run) versionOf(rec *record.Record, offset int64) keyvalue.Version {
	v, p := keyvalue.Version{Partition: r.in.Partition, Timestamp: rec.Timestamp, Deletes: rec.Value == nil}, &r.position
	if p.Partitions != 1 {
		return v
	}
	v.Generation = p.Generation(offset)
	if p.Sources > 0 && record.PartitionForKey(rec.Key, p.Sources) == v.Partition {
		v.Home = p.Sources
	}
	return v
}
