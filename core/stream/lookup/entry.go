package lookup

import (
	"bytes"
	"encoding/binary"
	"iter"
	"slices"

	"github.com/wasmill/wasmill/core/schema/keyvalue"
)

// version is the last record with a key in one partition. A key has several versions if partitions were added, or if
// it has several spellings. Keeping each of them makes the row independent of the order in which a broker reads
// the partitions.
type version struct {
	partition int32
	offset    int64
	timestamp int64
	// generation and home are as in keyvalue.Version, when the record was read.
	generation, home int32
	encoded          []byte // the spelling of the record's key; empty if that is the normal form
	value            []byte // nil for a tombstone
}

// newerThan compares versions in different partitions.
func (v *version) newerThan(other *version) bool { return v.order().NewerThan(other.order()) }

func (v *version) order() keyvalue.Version {
	return keyvalue.Version{Generation: v.generation, Timestamp: v.timestamp, Home: v.home, Deletes: v.value == nil, Partition: v.partition}
}

// logStarts has the log start offset of each partition. Versions before it were purged or have expired.
type logStarts []int64

func (s logStarts) retain(v *version) bool {
	return int(v.partition) >= len(s) || v.offset >= s[v.partition]
}

// entry is the versions of one key, back to back. A zero byte ends it early. Entries do not survive a restart, so the
// encoding needs no format version.
type entry []byte

func (e entry) with(v *version) entry {
	size := uint64(0)
	if v.value != nil {
		size = uint64(len(v.value)) + 1
	}
	for _, n := range [...]uint64{
		uint64(v.partition) + 1, uint64(v.offset), uint64(v.timestamp), uint64(len(v.encoded)), size, uint64(v.generation), uint64(v.home),
	} {
		e = binary.AppendUvarint(e, n)
	}
	return append(append(e, v.encoded...), v.value...)
}

// versions yields versions that alias e.
func (e entry) versions() iter.Seq[version] {
	return func(yield func(version) bool) {
		for len(e) > 0 && e[0] != 0 {
			var fields [7]uint64
			for i := range fields {
				n, length := binary.Uvarint(e)
				fields[i], e = n, e[length:]
			}
			v := version{partition: int32(fields[0] - 1), offset: int64(fields[1]), timestamp: int64(fields[2])}
			v.generation, v.home = int32(fields[5]), int32(fields[6])
			v.encoded, e = e[:fields[3]], e[fields[3]:]
			if size := fields[4]; size > 0 {
				v.value, e = e[:size-1], e[size-1:]
			}
			if !yield(v) {
				return
			}
		}
	}
}

// row returns the value of the newest version, or nil if that is a tombstone or there is none.
func (e entry) row(starts logStarts) []byte { return e.newest(starts).value }

// newest returns the zero value if there is no version.
func (e entry) newest(starts logStarts) version {
	var newest version
	found := false
	for v := range e.versions() {
		if !starts.retain(&v) {
			continue
		}
		if found { // most keys have one version
			return e.newestOfSeveral(starts)
		}
		newest, found = v, true
	}
	return newest
}

// newestOfSeveral orders the versions of a partition by offset, and the last ones of the partitions by newerThan.
func (e entry) newestOfSeveral(starts logStarts) version {
	var last []version
	for v := range e.versions() {
		if !starts.retain(&v) {
			continue
		}
		if at := slices.IndexFunc(last, func(l version) bool { return l.partition == v.partition }); at < 0 {
			last = append(last, v)
		} else if v.offset > last[at].offset {
			last[at] = v
		}
	}
	newest := last[0]
	for _, v := range last[1:] {
		if v.newerThan(&newest) {
			newest = v
		}
	}
	return newest
}

// updated appends to dst the entry that results from a further record.
func (e entry) updated(dst entry, next *version) entry {
	for v := range e.versions() {
		if v.partition != next.partition || !bytes.Equal(v.encoded, next.encoded) {
			dst = dst.with(&v)
		}
	}
	return dst.with(next)
}

// swept returns the entry without the versions that the log no longer has. Tombstones go if they hide no row and are
// older than expiry, in ms since 1970. The result is nil if nothing is left.
func (e entry) swept(starts logStarts, expiry int64) (kept entry) {
	needed := false
	for v := range e.versions() {
		if starts.retain(&v) {
			kept, needed = kept.with(&v), needed || v.value != nil || v.timestamp >= expiry
		}
	}
	if !needed {
		return nil
	}
	return kept
}

// usage counts the content of a copy.
type usage struct {
	entries   int64
	rows      int64 // entries that are not deleted
	bytes     int64 // keys and values, including the values that newer versions hide
	conflicts int64 // entries in which a newer version hides a value
	hidden    int64 // conflicts whose newest version is a tombstone
}

// count adds an entry to u, or removes it if sign is -1.
func (u *usage) count(key []byte, e entry, sign int64) {
	if len(e) == 0 {
		return
	}
	values := 0
	for v := range e.versions() {
		if v.value != nil {
			values++
			u.bytes += sign * int64(len(key)+len(v.value))
		}
	}
	u.entries += sign
	if e.row(nil) != nil {
		u.rows += sign
		values--
	} else if values > 0 {
		u.hidden += sign
	}
	if values > 0 {
		u.conflicts += sign
	}
}
