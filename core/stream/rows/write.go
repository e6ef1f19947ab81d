package rows

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/cespare/xxhash/v2"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// writer brings the outputs up to date with the results of rows, or with those of groups.
//
// If several rows have a result with the same key, the one with the greatest timestamp wins, and then the one with the greatest
// key of its own. The losers are stored in that order, so that the next appears when the winner leaves.
type writer struct {
	*run
	unique     bool // no other row can have a result with the same key
	routesOnly bool // aggregate has got the other results
	checked    bool // the results have passed Input.Leave in this run

	change      *change
	old, wanted []target
	leaves      pipeline.Leaving // what Input.Leave is asked about
	err         error            // ends the run
}

// target is a key of an output for which a row has a result.
type target struct {
	name []byte // the topic, the partition and the key
	// mark is the row's rank among those with this target. For a unique row, it is a hash of the result instead.
	mark   []byte
	result *result // nil if it was stored
}

func compareNames(a, b target) int { return bytes.Compare(a.name, b.name) }

func hasName(sorted []target, t target) bool {
	_, found := slices.BinarySearchFunc(sorted, t, compareNames)
	return found
}

// maxRankedKeyBytes is the part of a row's key that decides between equal timestamps. The id decides after it.
const maxRankedKeyBytes = 256

func (w *writer) write(changes []change) error {
	for i := 0; i < len(changes) && w.err == nil && w.takes(changes[i].source); i++ {
		w.change = &changes[i]
		w.replace()
	}
	return w.err
}

// replace writes the deletions first. A lookup of 1 finds both {"user":1} and {"order":1}, and gets the later record.
func (w *writer) replace() {
	w.listWanted()
	e := w.store.entry(w.change)
	w.old = w.old[:0]
	for f := w.store.fields(e.sections[sectionWritten]); f.more(); {
		w.old = append(w.old, target{name: f.bytes(), mark: f.bytes()})
	}
	w.err = cmp.Or(w.err, w.keepPlaces())
	from := len(w.bytes)
	for _, t := range w.wanted {
		w.bytes = protowire.AppendBytes(protowire.AppendBytes(w.bytes, t.name), t.mark)
	}
	e.set(sectionWritten, w.keep(from))
	for _, t := range w.old {
		if !hasName(w.wanted, t) {
			w.update(t.mark, target{name: t.name})
		}
	}
	for _, t := range w.wanted {
		var former []byte
		if at, found := slices.BinarySearchFunc(w.old, t, compareNames); found {
			former = w.old[at].mark
		}
		w.update(former, t)
		w.out.Raise(w.change.source, pipeline.OutcomeAbsorbed)
	}
}

// listWanted sets the sorted targets of the change. Of its results with one key, the last counts. A result without a key is no
// row, and is written as it is.
func (w *writer) listWanted() {
	w.wanted = w.wanted[:0]
	for i := range slices.Backward(w.change.results) {
		if res := &w.change.results[i]; res.Key != nil && (res.topic != "" || !w.routesOnly) {
			from := len(w.bytes)
			w.bytes = append(appendInt(protowire.AppendString(w.bytes, res.topic), int64(res.partition)), res.Key...)
			w.wanted = append(w.wanted, target{name: w.keep(from), mark: w.markOf(res), result: res})
		}
	}
	slices.SortStableFunc(w.wanted, compareNames)
	w.wanted = slices.CompactFunc(w.wanted, func(a, b target) bool { return compareNames(a, b) == 0 })
	for _, res := range w.change.results {
		if res.Key == nil && (res.topic != "" || !w.routesOnly) {
			w.emit(res, w.checked)
		}
	}
}

// markOf returns target.mark. A rank sorts before those that it beats.
func (w *writer) markOf(res *result) []byte {
	from := len(w.bytes)
	if w.unique {
		w.store.value = appendContent(w.store.value[:0], res.Record)
		w.bytes = binary.BigEndian.AppendUint64(w.bytes, xxhash.Sum64(w.store.value))
		return w.keep(from)
	}
	w.bytes = binary.BigEndian.AppendUint64(w.bytes, ^(uint64(res.Timestamp) ^ 1<<63))
	key := w.change.row.Key
	for _, b := range key[:min(len(key), maxRankedKeyBytes)] {
		if w.bytes = append(w.bytes, ^b); b == 0 {
			w.bytes = append(w.bytes, 0)
		}
	}
	w.bytes = append(append(w.bytes, 0xff, 0xff), w.change.origin.id[:]...)
	return w.keep(from)
}

// update replaces the row's result for a target. former is the mark that it had, or nil. t has no result if the row leaves it.
func (w *writer) update(former []byte, t target) {
	switch {
	case !w.unique:
		w.compete(former, t)
	case t.result == nil:
		w.emitStored(t.name, nil)
	case !bytes.Equal(former, t.mark):
		w.emit(*t.result, w.checked)
	}
}

// winner is the stored result that a key of an output has now.
type winner struct {
	losers uint64
	rank   []byte // nil if there is no winner
	record []byte
}

// compete is update for a key that other rows may have too.
func (w *writer) compete(former []byte, t target) {
	s, output := &w.store, newID(kindOutput, t.name)
	var now winner
	if f := s.fields(s.get(s.keyOf(prefixWinner, output[:], nil))); f.more() {
		now = winner{losers: f.uint(), rank: f.bytes(), record: f.rest}
	}
	before, from := now.record, len(w.bytes)
	if bytes.Equal(former, now.rank) {
		now.rank, now.record = nil, nil
	} else if former != nil {
		s.delete(s.keyOf(prefixLoser, output[:], former))
		now.losers--
	}
	if now.rank == nil && now.losers > 0 {
		w.promote(output, &now)
	}
	if t.result != nil {
		w.bytes = appendRecord(w.bytes, t.result.Record)
		now.challenge(s, output, winner{rank: t.mark, record: w.keep(from)})
	}
	if key := s.keyOf(prefixWinner, output[:], nil); now.rank == nil {
		s.delete(key)
	} else {
		s.value = append(protowire.AppendBytes(protowire.AppendVarint(s.value[:0], now.losers), now.rank), now.record...)
		s.put(key, s.value)
	}
	switch {
	case bytes.Equal(w.contentOf(before), w.contentOf(now.record)):
	case t.result != nil && bytes.Equal(now.rank, t.mark):
		w.emit(*t.result, w.checked)
	default:
		w.emitStored(t.name, now.record)
	}
}

// promote makes the first loser the winner.
func (w *writer) promote(output id, now *winner) {
	s := &w.store
	key, value, found := s.stage().First(s.keyOf(prefixLoser, output[:], nil), []byte{prefixLoser + 1})
	if !found || !bytes.HasPrefix(key[1:], output[:]) {
		s.err = ErrFormat
		return
	}
	*now = winner{losers: now.losers - 1, rank: key[1+idBytes:], record: s.copy(value)}
	s.delete(key)
}

// challenge stores the lesser of the winner and another result as a loser.
func (now *winner) challenge(s *store, output id, other winner) {
	if now.rank == nil || bytes.Compare(other.rank, now.rank) < 0 {
		now.rank, now.record, other.rank, other.record = other.rank, other.record, now.rank, now.record
	}
	if other.rank != nil {
		s.put(s.keyOf(prefixLoser, output[:], other.rank), other.record)
		now.losers++
	}
}

// contentOf returns an encoded record without its attributes and timestamp, or nil for none.
func (w *writer) contentOf(encoded []byte) []byte {
	f := w.store.fields(encoded)
	if f.more() {
		f.byte()
		f.int()
	}
	return f.rest
}

// emitStored writes an encoded record to a target, or a tombstone if that is nil. The tombstone precedes its cause by a millisecond.
// It would otherwise hide a row that the same millisecond writes in another spelling, and so to another partition.
func (w *writer) emitStored(name, encoded []byte) {
	p := w.placeOf(name)
	res := result{topic: string(p.topic), partition: p.partition}
	rec := record.Record{Timestamp: max(w.change.row.Timestamp-1, 0), Key: p.key}
	if f := w.store.fields(encoded); f.more() {
		rec = f.record()
	}
	res.Record = &rec
	w.emit(res, false)
}

// emit adds a record to the result. The state has changed already, so a record that its topic refuses pauses the derivation.
func (w *writer) emit(res result, checked bool) {
	e := pipeline.Emitted{Record: w.newRecord(res.Record), Source: w.change.source, Topic: res.topic, Partition: res.partition}
	if !checked && w.in.Leave != nil {
		w.leaves = pipeline.Leaving{Record: e.Record, Source: e.Source, Topic: e.Topic, Partition: e.Partition, Last: true, Recalled: true}
		err := w.in.Leave(&w.leaves)
		if pipeline.Aborts(err) {
			w.err = cmp.Or(w.err, err)
		} else if err != nil {
			w.pause(e.Source, err.Error()+"; correct the destination and resume the derivation, or rebuild it with other stages")
		}
	}
	if w.out.Raise(e.Source, pipeline.OutcomeStored); e.Topic == "" {
		w.out.Own = append(w.out.Own, e)
	} else {
		w.out.Routed = append(w.out.Routed, e)
	}
}
