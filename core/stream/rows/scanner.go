package rows

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/wasmill/wasmill/wasm/pipeline"
	"github.com/wasmill/wasmill/wasm/state"
)

const (
	// maxVisits bounds the work of one call of Scanner.Next, so that new records do not wait long for it.
	maxVisits = 8192
	// groupVisits is about the number of rows that are read from the state together.
	groupVisits = 256
	// A tick ends at maxTickRows, or when its rows and their answers have maxTickBytes. Its run cannot be split.
	maxTickRows, maxTickBytes = 1024, 1 << 20
	maxTicks                  = 8
	// questionBytes is what a question adds to a tick, because its next run may rewrite pages of readers.
	questionBytes = 256
)

// Scanner finds the rows of one task whose lookups would now get other answers. It compares the answers themselves, so it needs
// no positions in the tables. Not for concurrent use.
type Scanner struct {
	from      []byte   // in a scan of all rows, the rest of their entries; else nil
	locations []uint64 // whose readers are yet to be visited
	page      uint64   // the next one of the first location
	visits    []visit  // the readers that were found, but not checked
	last      question // the one that was asked last in a call of Next, with its new answer; it has no table before that
	store     store
}

// visit is a row that has looked up a changed location.
type visit struct {
	row      id
	location uint64
}

// reruns collects the ticks of one call of Scanner.Next.
type reruns struct {
	ticks [][]byte
	found map[id]bool
	bytes int // of the last tick
}

// add takes a row whose next run has about a size.
func (r *reruns) add(row id, size int) {
	if last := len(r.ticks) - 1; last < 0 || len(r.ticks[last]) == maxTickRows*idBytes || r.bytes+size > maxTickBytes {
		r.ticks, r.bytes = append(r.ticks, nil), 0
	}
	r.ticks[len(r.ticks)-1] = append(r.ticks[len(r.ticks)-1], row[:]...)
	r.found[row], r.bytes = true, r.bytes+size
}

// Begin starts a scan of the rows that have read some locations, or of all rows. It abandons the previous scan.
func (s *Scanner) Begin(locations []uint64, all bool) {
	if s.from, s.locations, s.page, s.visits = nil, locations, 0, nil; all {
		s.from, s.locations = []byte{prefixEntry}, nil
	}
}

// Done reports whether the scan has ended.
func (s *Scanner) Done() bool { return s.from == nil && len(s.locations)+len(s.visits) == 0 }

// Next continues the scan for a bounded time. It returns the Position.Reruns of the ticks that the task must run before the next
// call. After an error, the caller must begin a scan of all rows.
func (s *Scanner) Next(ctx context.Context, step *Step, table *state.Table) (_ [][]byte, err error) {
	tables := openTables{step: step}
	defer tables.close()
	s.store.begin(table)
	s.last.table = s.last.table[:0]
	due := reruns{found: map[id]bool{}}
	// check notes a row if one of its questions has another answer. It reports whether the call may go on.
	check := func(row id, stored []byte, changed *uint64) bool {
		size, stale := 0, false
		if stored != nil && !due.found[row] {
			size, stale, err = s.check(ctx, &tables, s.store.decode(stored).sections[sectionRow], changed)
		}
		if stale && err == nil {
			due.add(row, size)
		}
		return err == nil && len(due.ticks) <= maxTicks
	}
	for visits := 0; visits < maxVisits && !s.Done() && err == nil && len(due.ticks) <= maxTicks; {
		switch {
		case s.from != nil:
			visits += s.visitEntry(check)
		case len(s.visits) > 0:
			visits += s.visitReaders(check)
		default:
			visits += s.readPages()
		}
	}
	return due.ticks, cmp.Or(err, s.store.err, table.Err())
}

// A visitor gets a row with its entry, which may be nil, and its location that has changed. A scan of all rows has no location.
type visitor func(row id, stored []byte, changed *uint64) (more bool)

// visitEntry continues a scan of all rows. Like the two functions below, it returns the number of its reads.
func (s *Scanner) visitEntry(visit visitor) int {
	key, stored, found := s.store.stage().First(s.from, []byte{prefixEntry + 1})
	if !found || len(key) <= idBytes {
		s.from = nil
		s.store.table.DropIndex() // each later change would have to maintain it
		return 1
	}
	s.from = append(key, 0)
	visit(id(key[len(key)-idBytes:]), stored, nil)
	return 1
}

func (s *Scanner) visitReaders(visit visitor) int {
	stage, all := s.store.stage(), s.visits
	key := func(i int) []byte { return s.store.entryKey(&all[i].row) }
	for i := range stage.Prefetched(len(all), key) {
		stored, _ := stage.Get(key(i))
		if s.visits = all[i+1:]; !visit(all[i].row, stored, &all[i].location) {
			break
		}
	}
	return len(all) - len(s.visits)
}

// readPages sets the next visits.
func (s *Scanner) readPages() (pages int) {
	store, locations := &s.store, s.locations[:min(len(s.locations), groupVisits/4)]
	s.visits = make([]visit, 0, groupVisits+2*splitIDs)
	for range store.stage().Prefetched(len(locations), func(i int) []byte { return store.pageKey(locations[i], 0) }) {
		set := store.readersOf(s.locations[0])
		for ids := store.fields(set.page(s.page)); ids.more(); {
			s.visits = append(s.visits, visit{ids.id(), set.location})
		}
		if s.page++; s.page >= set.pages {
			s.locations, s.page = s.locations[1:], 0
		}
		if pages++; len(s.visits) >= groupVisits {
			break
		}
	}
	return pages
}

// check asks the questions of a sectionRow again that have a location, or all if that is nil. size is about the input of the row's
// next run.
func (s *Scanner) check(ctx context.Context, tables *openTables, section []byte, location *uint64) (size int, stale bool, _ error) {
	size = len(section)
	f := s.store.fields(section)
	for q := range f.questions {
		if size += questionBytes; location != nil && !q.isAt(*location) {
			size += q.size
			continue
		}
		if err := s.ask(ctx, tables, &q); errors.Is(err, ErrNoTables) { // the stages have changed
			return size, true, nil
		} else if err != nil {
			return 0, false, err
		}
		size += max(q.size, s.last.size)
		stale = stale || s.last.answer != q.answer || !bytes.Equal(s.last.locations, q.locations)
	}
	return size, stale, nil
}

func (q *question) isAt(location uint64) bool {
	for stored := range slices.Chunk(q.locations, 8) {
		if len(stored) == 8 && binary.BigEndian.Uint64(stored) == location {
			return true
		}
	}
	return false
}

// ask sets last to a question with its present answer. The readers of a location usually have the same question.
func (s *Scanner) ask(ctx context.Context, tables *openTables, q *question) error {
	last := &s.last
	if last.stage == q.stage && bytes.Equal(last.table, q.table) && bytes.Equal(last.key, q.key) {
		return nil
	}
	t, err := tables.of(ctx, q.stage)
	if err != nil {
		return err
	}
	table := tables.name(q.table)
	value, found, err := t.Get(table, q.key)
	if pipeline.Aborts(err) {
		return err
	}
	last.stage, last.table, last.key = q.stage, append(last.table[:0], q.table...), append(last.key[:0], q.key...)
	last.answer, last.size = hashOf(value, found, err), len(value)
	last.locations, _ = tables.locate(last.locations[:0], t, q) // after an error they differ, and the run reports it
	return nil
}
