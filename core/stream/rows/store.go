package rows

import (
	"bytes"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/wasmill/wasmill/wasm/state"
)

// stageName is the name of the state. No stage can have it as its id.
const stageName = "(rows)"

// The first byte of a key in the state.
const (
	prefixLoser   = 'l' // the id of an output's key and a rank; see writer
	prefixReaders = 'p' // a location in a lookup table and the number of a page; see readers
	prefixEntry   = 'r' // an id
	prefixWinner  = 'w' // the id of an output's key; see writer
)

// versionLifetime is for how long the version of a row without results is kept. It covers the delay between partitions.
const versionLifetime = 7 * 24 * time.Hour

// The sections of an entry. Each belongs to one phase, which can therefore take all changes of a run before the next phase begins.
const (
	sectionWritten = iota // see writer
	sectionTotaled        // the records that aggregate has
	sectionSent           // the partitions that have results
	sectionRow            // the row with its lookups, if it has made any
	sectionVersion        // the last one that a single tail has accepted
	sections
)

// entry is what is remembered about a row or a group.
type entry struct {
	id       id
	sections [sections][]byte
	changed  bool
}

func (e *entry) set(section int, content []byte) {
	e.changed = e.changed || !bytes.Equal(e.sections[section], content)
	e.sections[section] = content
}

// store is the state of one run. It keeps the entries in memory until flush.
type store struct {
	table   *state.Table
	err     error // ErrFormat
	written int   // bytes

	entries    []entry
	indexes    map[id]int // see change.loaded
	changed    []int      // indexes of entries, during flush
	copies     []byte     // of the values that were read; only grows during a run
	key, value []byte

	moves                []move
	firstPage, laterPage []byte // of readers
}

func (s *store) begin(table *state.Table) {
	if s.indexes == nil {
		s.indexes = map[id]int{}
	}
	clear(s.indexes)
	s.table, s.err, s.written, s.entries, s.copies = table, nil, 0, s.entries[:0], s.copies[:0]
	s.moves = s.moves[:0]
}

func (s *store) fields(b []byte) fields { return fields{rest: b, err: &s.err} }

// stage is not kept, because a rollback ends it.
func (s *store) stage() *state.Stage { return s.table.Stage(stageName) }

// keyOf returns a key that is valid until the next call.
func (s *store) keyOf(prefix byte, head, rest []byte) []byte {
	s.key = append(append(append(s.key[:0], prefix), head...), rest...)
	return s.key
}

func (s *store) entryKey(of *id) []byte { return s.keyOf(prefixEntry, of[:], nil) }

// load reads the entries of some changes, which is faster than reading each when it is needed.
func (s *store) load(changes []change) {
	if len(changes) == 0 || changes[0].loaded != 0 {
		return
	}
	for i := range s.stage().Prefetched(len(changes), func(i int) []byte { return s.entryKey(&changes[i].origin.id) }) {
		if !changes[i].final {
			s.entry(&changes[i])
		}
	}
}

// get returns a value that is valid as long as the run's result, or nil.
func (s *store) get(key []byte) []byte {
	value, _ := s.stage().Get(key)
	return s.copy(value)
}

func (s *store) copy(value []byte) []byte {
	if len(value) == 0 {
		return nil
	}
	s.copies = append(s.copies, value...)
	return s.copies[len(s.copies)-len(value) : len(s.copies) : len(s.copies)]
}

func (s *store) put(key, value []byte) {
	s.written += len(key) + len(value) + state.FramingBytes
	s.stage().Put(key, value, 0)
}

func (s *store) delete(key []byte) {
	s.written += len(key) + state.FramingBytes
	s.stage().Delete(key)
}

// entry returns the entry of a change, which is valid until the next call. That of a final change is not stored.
func (s *store) entry(c *change) *entry {
	if c.loaded == 0 {
		c.loaded = s.indexes[c.origin.id]
	}
	if c.loaded == 0 && c.final {
		return new(entry)
	}
	if c.loaded == 0 {
		s.entries = append(s.entries, s.decode(s.get(s.entryKey(&c.origin.id))))
		s.entries[len(s.entries)-1].id, c.loaded = c.origin.id, len(s.entries)
		s.indexes[c.origin.id] = c.loaded
	}
	return &s.entries[c.loaded-1]
}

func (s *store) decode(stored []byte) (e entry) {
	for f, i := s.fields(stored), 0; f.more() && i < sections; i++ {
		e.sections[i] = f.bytes()
	}
	return e
}

// flush stores the changed entries and readers.
func (s *store) flush() {
	s.changed = s.changed[:0]
	for i := range s.entries {
		if s.entries[i].changed {
			s.changed = append(s.changed, i)
		}
	}
	for i := range s.stage().Prefetched(len(s.changed), func(i int) []byte { return s.entryKey(&s.entries[s.changed[i]].id) }) {
		s.save(&s.entries[s.changed[i]])
	}
	s.flushMoves()
}

func (s *store) save(e *entry) {
	s.value = s.value[:0]
	size, content := 0, 0 // without the empty sections at the end
	for _, section := range e.sections {
		if s.value = protowire.AppendBytes(s.value, section); len(section) > 0 {
			size, content = len(s.value), content+len(section)
		}
	}
	switch key := s.entryKey(&e.id); content {
	case 0:
		s.delete(key)
	case len(e.sections[sectionVersion]):
		stage := s.stage()
		stage.Begin(time.Now().UnixMilli())
		stage.Put(key, s.value[:size], versionLifetime.Milliseconds())
		stage.Flush()
	default:
		s.put(key, s.value[:size])
	}
}
