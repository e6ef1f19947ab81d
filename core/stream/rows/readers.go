package rows

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"slices"
	"sort"

	"google.golang.org/protobuf/encoding/protowire"
)

// splitIDs is the number of ids beyond which a page adds another one to its set.
const splitIDs = 32

// readers is the set of the rows that have looked up one location of a table. Most sets have one page, and take one read of the
// state. A large one grows by linear hashing, so a change writes a bounded part of it.
//
// An id moves only to a new last page. A scan in the order of the pages therefore misses no row, even if the set changes meanwhile.
type readers struct {
	store    *store
	location uint64
	count    uint64 // of ids
	pages    uint64
	first    []byte // the ids of page 0, which is stored with the numbers
}

// readersOf loads a set, which is valid until the next call.
func (s *store) readersOf(location uint64) readers {
	set := readers{store: s, location: location, pages: 1}
	if stored, found := s.stage().Get(s.pageKey(location, 0)); found {
		f := s.fields(stored)
		set.count, set.pages = f.uint(), max(f.uint(), 1)
		s.firstPage = append(s.firstPage[:0], f.rest...)
		set.first = s.firstPage
	}
	return set
}

func (s *store) pageKey(location, page uint64) []byte {
	s.key = protowire.AppendVarint(binary.BigEndian.AppendUint64(append(s.key[:0], prefixReaders), location), page)
	return s.key
}

// pageOf uses the leading bits of an id. The entries of a page's rows are then close to each other in a state that is on disk.
func (set *readers) pageOf(row []byte) uint64 {
	mask := uint64(1)<<bits.Len64(set.pages-1) - 1
	page := bits.Reverse64(binary.BigEndian.Uint64(row[1:])) & mask
	if page >= set.pages {
		page &= mask >> 1
	}
	return page
}

// page returns the sorted ids of a page. The caller may modify them until the next call.
func (set *readers) page(number uint64) []byte {
	if number == 0 {
		return set.first
	}
	s := set.store
	stored, _ := s.stage().Get(s.pageKey(set.location, number))
	s.laterPage = append(s.laterPage[:0], stored...)
	return s.laterPage
}

func (set *readers) setPage(number uint64, ids []byte) {
	switch s := set.store; {
	case number == 0:
		set.first = ids
	case len(ids) == 0:
		s.delete(s.pageKey(set.location, number))
	default:
		s.put(s.pageKey(set.location, number), ids)
	}
}

// include adds a row to the set or removes it, and stores the set.
func (set *readers) include(row id, included bool) {
	number := set.pageOf(row[:])
	ids := set.page(number)
	at, found := sort.Find(len(ids)/idBytes, func(i int) int { return bytes.Compare(row[:], ids[i*idBytes:][:idBytes]) })
	switch at *= idBytes; {
	case found == included:
		return
	case included:
		ids, set.count = slices.Insert(ids, at, row[:]...), set.count+1
	default:
		ids, set.count = slices.Delete(ids, at, at+idBytes), set.count-1
	}
	if set.setPage(number, ids); included && len(ids) > splitIDs*idBytes {
		set.split()
	}
	set.save()
}

// split adds a page, which takes about half the ids of an earlier one.
func (set *readers) split() {
	added := set.pages
	divided := added &^ (1 << (bits.Len64(added) - 1))
	set.pages++
	var stay, move []byte
	for row := range slices.Chunk(set.page(divided), idBytes) {
		if set.pageOf(row) == added {
			move = append(move, row...)
		} else {
			stay = append(stay, row...)
		}
	}
	set.setPage(divided, stay)
	set.setPage(added, move)
}

func (set *readers) save() {
	s := set.store
	if set.count == 0 {
		s.delete(s.pageKey(set.location, 0))
		return
	}
	s.value = append(protowire.AppendVarint(protowire.AppendVarint(s.value[:0], set.count), set.pages), set.first...)
	s.put(s.pageKey(set.location, 0), s.value)
}

// move is a change of the readers of one location.
type move struct {
	location uint64
	row      id
	included bool
}

// reindex notes the moves from the locations of one sectionRow to those of another.
func (s *store) reindex(row id, old, next []byte) {
	var few, others [8]uint64
	before, after := s.locationsOf(few[:0], old), s.locationsOf(others[:0], next)
	for _, l := range before {
		if _, stays := slices.BinarySearch(after, l); !stays {
			s.moves = append(s.moves, move{l, row, false})
		}
	}
	for _, l := range after {
		if _, was := slices.BinarySearch(before, l); !was {
			s.moves = append(s.moves, move{l, row, true})
		}
	}
}

// flushMoves stores the moves that reindex has noted.
func (s *store) flushMoves() {
	for i := range s.stage().Prefetched(len(s.moves), func(i int) []byte { return s.pageKey(s.moves[i].location, 0) }) {
		set := s.readersOf(s.moves[i].location)
		set.include(s.moves[i].row, s.moves[i].included)
	}
}

// locationsOf appends the sorted locations of a sectionRow to an empty slice.
func (s *store) locationsOf(locations []uint64, section []byte) []uint64 {
	f := s.fields(section)
	for q := range f.questions {
		for b := q.locations; len(b) >= 8; b = b[8:] {
			locations = append(locations, binary.BigEndian.Uint64(b))
		}
	}
	slices.Sort(locations)
	return slices.Compact(locations)
}
