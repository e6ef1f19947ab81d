package rows

import (
	"bytes"
	"cmp"
	"context"
	"errors"

	"github.com/wasmill/wasmill/wasm/pipeline"
	"github.com/wasmill/wasmill/wasm/state"
)

const (
	// maxVisits bounds the work of one call of Scanner.Next, so that new records do not wait long for it.
	maxVisits = 8192
	// A tick ends at maxTickRows, or when its rows and their answers have maxTickBytes. Its run cannot be split.
	maxTickRows, maxTickBytes = 1024, 1 << 20
	maxTicks                  = 8
)

// Scanner finds the rows of one task whose lookups would now get other answers. It compares the answers themselves, so it needs
// no positions in the tables. Not for concurrent use.
type Scanner struct {
	locations []uint64 // that are yet to be visited, after the range at hand
	from, to  []byte   // the rest of that range of the state; nil for none
	store     store
}

// Begin starts a scan of the rows that have read some locations, or of all rows. It abandons the previous scan.
func (s *Scanner) Begin(locations []uint64, all bool) {
	if s.locations, s.from, s.to = locations, nil, nil; all {
		s.locations, s.from, s.to = nil, []byte{prefixEntry}, []byte{prefixEntry + 1}
	}
}

// Done reports whether the scan has ended.
func (s *Scanner) Done() bool { return s.from == nil && len(s.locations) == 0 }

// Next continues the scan for a bounded time. It returns the Position.Reruns of the ticks that the task must run before the next
// call. After an error, the caller must begin a scan of all rows.
func (s *Scanner) Next(ctx context.Context, step *Step, table *state.Table) (ticks [][]byte, err error) {
	tables := openTables{step: step}
	defer tables.close()
	s.store.begin(table)
	found, tickBytes := map[id]bool{}, 0
	for visits := 0; visits < maxVisits && !s.Done() && len(ticks) <= maxTicks; visits++ {
		row, stored := s.visit()
		if stored == nil || found[row] {
			continue
		}
		size, stale, err := s.check(ctx, &tables, s.store.decode(stored).sections[sectionRow])
		if err != nil {
			return nil, err
		} else if !stale {
			continue
		}
		if last := len(ticks) - 1; last < 0 || len(ticks[last]) == maxTickRows*idBytes || tickBytes+size > maxTickBytes {
			ticks, tickBytes = append(ticks, nil), 0
		}
		ticks[len(ticks)-1] = append(ticks[len(ticks)-1], row[:]...)
		found[row], tickBytes = true, tickBytes+size
	}
	return ticks, cmp.Or(s.store.err, table.Err())
}

// visit returns the next row with its entry, which is nil at the end of a range.
func (s *Scanner) visit() (row id, stored []byte) {
	if s.from == nil {
		s.from = bytes.Clone(s.store.readerKey(s.locations[0], nil))
		s.to, s.locations = append(bytes.Clone(s.from), 0xff), s.locations[1:] // no id begins with that byte
	}
	stage := s.store.stage()
	key, stored, found := stage.First(s.from, s.to)
	if !found || len(key) <= idBytes {
		s.from = nil
		return row, nil
	}
	row, s.from = id(key[len(key)-idBytes:]), append(key, 0)
	if key[0] == prefixReader {
		stored, _ = stage.Get(s.store.keyOf(prefixEntry, row[:], nil))
	}
	return row, stored
}

// check asks the questions of a sectionRow again. size is about the input of the row's next run.
func (s *Scanner) check(ctx context.Context, tables *openTables, section []byte) (size int, stale bool, _ error) {
	list, _ := s.store.questionsOf(section)
	size = len(section)
	for _, q := range list {
		t, err := tables.of(ctx, q.stage)
		if errors.Is(err, ErrNoTables) { // the stages have changed
			return size, true, nil
		} else if err != nil {
			return 0, false, err
		}
		value, found, err := t.Get(q.table, q.key)
		if errors.As(err, new(*pipeline.AbortError)) {
			return 0, false, err
		}
		size += max(q.size, len(value))
		if stale = stale || hashOf(value, found, err) != q.answer; !stale {
			s.store.value, _ = q.locate(s.store.value[:0], t) // after an error they differ, and the run reports it
			stale = !bytes.Equal(s.store.value, q.locations)
		}
	}
	return size, stale, nil
}
