package answers

import (
	"bytes"
	"encoding/binary"
	"hash/maphash"
	"slices"
)

// overheadBytes is what an answer counts for, besides its stored form.
const overheadBytes = 60

// kind is stored.
type kind uint8

const (
	kindMissing kind = iota
	kindFound
	kindFailed // the row is unusable, and the value is the reason
)

// question is the stored form of a stage, a table and a key. It includes the stage, because each stage decodes rows in its own way.
type question []byte

func (q question) set(stage int, table string, key []byte) question {
	return appendField(appendField(binary.AppendUvarint(q[:0], uint64(stage)), table), key)
}

type answer struct {
	kind  kind
	value []byte
}

// Set is answers in their stored form. The zero value is empty.
type Set struct {
	stored []byte
	count  int
}

// Bytes is the memory that the answers take, which is more than their stored form takes.
func (s *Set) Bytes() int { return len(s.stored) + s.count*overheadBytes }

func (s *Set) add(q question, a answer) {
	if needed := len(q) + len(a.value) + binary.MaxVarintLen32 + 1; cap(s.stored)-len(s.stored) < needed {
		s.stored = slices.Grow(s.stored, max(needed, len(s.stored))) // append would copy a large set five times as often
	}
	s.stored = appendField(append(append(s.stored, byte(a.kind)), q...), a.value)
	s.count++
}

// index finds the answers of a Set. It is an open-addressing hash table, because a Go map took a fifth of the time of a join.
type index struct {
	Set
	slots []slot // a power of two, and at most half are used
}

// slot is empty if start is 0.
type slot struct {
	hash  uint32
	start uint32 // of the question in Set.stored
}

const minSlots = 64

var seed = maphash.MakeSeed()

func (q question) hash() uint32 { return uint32(maphash.Bytes(seed, q)) }

func newIndex(s Set) (x index) {
	f := fields{rest: s.stored}
	f.answers(func(q question, a answer) { x.put(q, q.hash(), a) })
	return x
}

// find returns an answer whose value stays valid.
func (x *index) find(q question, hash uint32) (answer, bool) {
	if len(x.slots) == 0 {
		return answer{}, false
	}
	mask := uint32(len(x.slots) - 1)
	for i := hash & mask; x.slots[i].start != 0; i = (i + 1) & mask {
		if s := x.slots[i]; s.hash == hash && bytes.HasPrefix(x.stored[s.start:], q) { // no question is a prefix of another
			return x.answerAt(s.start, q), true
		}
	}
	return answer{}, false
}

func (x *index) answerAt(start uint32, q question) answer {
	value := fields{rest: x.stored[int(start)+len(q):]}
	return answer{kind(x.stored[start-1]), value.field()}
}

// put adds the answer to a new question, and returns its own copy.
func (x *index) put(q question, hash uint32, a answer) answer {
	start := uint32(len(x.stored) + 1)
	x.add(q, a)
	if old := x.slots; 2*x.count > len(old) {
		x.slots = make([]slot, max(minSlots, 2*len(old)))
		for _, moved := range old {
			if moved.start != 0 {
				x.place(moved)
			}
		}
	}
	x.place(slot{hash, start})
	return x.answerAt(start, q)
}

func (x *index) place(s slot) {
	mask := uint32(len(x.slots) - 1)
	i := s.hash & mask
	for x.slots[i].start != 0 {
		i = (i + 1) & mask
	}
	x.slots[i] = s
}
