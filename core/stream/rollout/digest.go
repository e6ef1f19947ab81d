package rollout

import (
	"encoding/binary"
	"hash/maphash"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// Parts of what comes of a record, in the order of digest.parts.
const (
	partKey = iota
	partValue
	partHeaders
	partTimestamp
	partPlace // whether it stays in its topic, and where it goes else
	partCount
)

var partNames = [partCount]string{"key", "value", "headers", "timestamp", "topic"}

// digest is what became of a record, without its bytes: it can be kept when those are void, and compared in this process.
type digest struct {
	kind  pipeline.Kind
	parts [partCount]uint64 // of all records that come of it, but for itself if it is kept
}

var seed = maphash.MakeSeed()

// digests are those of n input records, of which r is the result.
func digests(n int, r *pipeline.Result) []digest {
	list := make([]digest, n)
	if r.Brief() {
		for i := range list {
			list[i].kind = pipeline.Dropped
		}
		for _, s := range r.Kept {
			clear(list[s.First:s.End]) // kept
		}
		return list
	}
	for i := range list {
		list[i].kind = r.Verdicts[i].Kind
	}
	if r.Unchanged() && len(r.Routed) == 0 {
		return list
	}
	for i := range r.Own {
		if d := &list[r.Own[i].Source]; d.kind != pipeline.Kept {
			d.add(r.Own[i].Record, "", 0)
		}
	}
	for i := range r.Routed {
		list[r.Routed[i].Source].add(r.Routed[i].Record, r.Routed[i].Topic, r.Routed[i].Partition)
	}
	return list
}

// add takes in a record that comes of the one that the digest is of; topic is empty for its own.
func (d *digest) add(r *record.Record, topic string, partition int32) {
	headers := uint64(0)
	for _, h := range r.Headers {
		if string(h.Key) == pipeline.HeaderModule || string(h.Key) == pipeline.HeaderStage {
			continue // each version names itself in its dead letters
		}
		headers = mix(mix(headers, sum(h.Key)), sum(h.Value))
	}
	place := mix(maphash.String(seed, topic), uint64(partition))
	for i, v := range [partCount]uint64{sum(r.Key), sum(r.Value), headers, uint64(r.Timestamp), place} {
		d.parts[i] += mix(uint64(i), v) // in any order: stages may make the same records in another one
	}
}

// sum tells null from empty.
func sum(b []byte) uint64 {
	if b == nil {
		return 0
	}
	return maphash.Bytes(seed, b)
}

// mix depends on the order of the two.
func mix(a, b uint64) uint64 {
	var pair [16]byte
	binary.LittleEndian.PutUint64(pair[:], a)
	binary.LittleEndian.PutUint64(pair[8:], b)
	return maphash.Bytes(seed, pair[:])
}

// written reports whether the record, or what it became, is written to its own topic and nowhere else.
func (d digest) written() bool { return d.kind == pipeline.Kept || d.kind == pipeline.Changed }

// differences names what differs between two outcomes of a record; nothing when they come to the same.
func differences(was *record.Record, a, b digest) (names []string) {
	if a.kind != b.kind && !(a.written() && b.written()) {
		return []string{"verdict"}
	}
	if a.kind != b.kind { // one is kept: a stage may write a record as it was, and call that a change
		for _, d := range []*digest{&a, &b} {
			if d.kind == pipeline.Kept {
				d.add(was, "", 0)
			}
		}
	}
	for i := range a.parts {
		if a.parts[i] != b.parts[i] {
			names = append(names, partNames[i])
		}
	}
	return names
}
