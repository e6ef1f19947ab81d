package partition

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// appendIn writes key=value pairs in a transaction that is registered.
func appendIn(t testing.TB, p *Partition, in record.Transaction, pairs ...string) error {
	data := in.Enlist(recordtest.Build(t, record.BuilderOptions{}, recordtest.Pairs(pairs...)...))
	_, err := p.Append(t.Context(), Append{Data: data, Registered: true})
	return err
}

func mark(t testing.TB, p *Partition, in record.Transaction, commit bool) error {
	_, err := p.Append(t.Context(), Append{Data: in.Marker(commit, 1)})
	return err
}

func succeeds(t interface{ Fatal(...any) }, errs ...error) {
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// readable are the values that a reader gets, without their padding.
func readable(t testing.TB, p *Partition, maxBytes int) (got []string) {
	t.Helper()
	for at := p.Bounds().LogStart; at < p.Bounds().HighWatermark; {
		f, err := p.Fetch(nil, at, maxBytes)
		if err != nil || f.Next <= at {
			t.Fatalf("the fetch at %d ends at %d, %v", at, f.Next, err)
		}
		for _, v := range recordtest.ValuesOf(t, f.Batches) {
			value, _, _ := strings.Cut(v, " ")
			got = append(got, value)
		}
		at = f.Next
	}
	return got
}

// transactionModel is a partition with what its readers are to get.
type transactionModel struct {
	t       *testing.T
	p       *Partition
	epochs  [3]int16 // by producer id
	written []modelRecord
	ended   map[record.Transaction]bool // committed or not
}

type modelRecord struct {
	key, value string
	offset     int64
	in         record.Transaction
}

func (m *transactionModel) draw(rt *rapid.T) record.Transaction {
	id := rapid.IntRange(0, len(m.epochs)-1).Draw(rt, "producer")
	return record.Transaction{ProducerID: int64(id), Epoch: m.epochs[id]}
}

func (m *transactionModel) write(rt *rapid.T) {
	r := modelRecord{rapid.StringMatching("[a-c]").Draw(rt, "key"), fmt.Sprint(len(m.written)), m.p.highWatermark.Load(), m.draw(rt)}
	succeeds(rt, appendIn(m.t, m.p, r.in, r.key+"="+r.value+strings.Repeat(" ", 24<<10)))
	m.written = append(m.written, r)
}

func (m *transactionModel) end(rt *rapid.T) {
	in := m.draw(rt)
	m.ended[in] = rapid.Bool().Draw(rt, "commit")
	succeeds(rt, mark(m.t, m.p, in, m.ended[in]))
	m.epochs[in.ProducerID]++
}

// late repeats a write and a marker of a transaction that is over.
func (m *transactionModel) late(rt *rapid.T) {
	in, end := m.draw(rt), m.p.highWatermark.Load()
	if in.Epoch--; in.Epoch < 0 {
		return
	}
	succeeds(rt, mark(m.t, m.p, in, false))
	if err := appendIn(m.t, m.p, in, "a=late"); !errcode.Is(err, errcode.InvalidProducerEpoch) || m.p.highWatermark.Load() != end {
		rt.Fatalf("something late is written: %v", err)
	}
}

// check demands the committed records before the first open transaction; those that a later one of them supersedes may be gone.
func (m *transactionModel) check(rt *rapid.T) {
	var want []modelRecord
	for _, r := range m.written {
		committed, ended := m.ended[r.in]
		if !ended {
			break
		}
		if committed && r.offset >= m.p.Bounds().LogStart {
			want = append(want, r)
		}
	}
	got := readable(m.t, m.p, rapid.SampledFrom([]int{1, 1 << 20}).Draw(rt, "max bytes"))
	for i, r := range want {
		if len(got) > 0 && got[0] == r.value {
			got = got[1:]
		} else if !m.p.config.Load().Compact || !slices.ContainsFunc(want[i+1:], func(later modelRecord) bool { return later.key == r.key }) {
			rt.Fatalf("%+v is missing before %q", r, got)
		}
	}
	if len(got) > 0 {
		rt.Fatalf("%q are read, and not committed", got)
	}
}

// TestProducerTransactionsAgreeWithAModel interleaves transactions with compaction, deletion, restarts and power losses, in a
// partition that syncs nothing of its own accord.
func TestProducerTransactionsAgreeWithAModel(t *testing.T) {
	removed := int64(0)
	property := func(rt *rapid.T) {
		r := newRig(t, vfs.NewMem())
		r.config.SegmentBytes, r.config.Flush, r.config.Compact = 64<<10, log.FlushRelaxed, rapid.Bool().Draw(rt, "compact")
		m := &transactionModel{t: t, p: r.open(), ended: map[record.Transaction]bool{}}
		defer func() { r.close(m.p) }()
		rt.Repeat(map[string]func(*rapid.T){
			"": m.check, "write": m.write, "write more": m.write, "end": m.end, "end more": m.end, "late": m.late,
			"maintain": func(rt *rapid.T) {
				succeeds(rt, m.p.Maintain(time.Now()), m.p.Maintain(time.Now()))
				done, err := m.p.Compact(forgetting)
				succeeds(rt, err)
				removed += done.Records
			},
			"purge": func(rt *rapid.T) {
				_, err := m.p.DeleteRecords(t.Context(), rapid.Int64Range(0, m.p.Bounds().HighWatermark/2).Draw(rt, "before"))
				succeeds(rt, err)
			},
			"restart": func(rt *rapid.T) {
				if rapid.Bool().Draw(rt, "power loss") {
					r.fs = r.fs.(*vfs.Mem).CrashClone(nil)
				}
				r.close(m.p)
				m.p = r.open()
			},
		})
	}
	for round := 0; removed == 0 && round < 20; round++ { // one round may miss the case, especially with -short
		rapid.Check(t, property)
	}
	if removed == 0 {
		t.Error("nothing was compacted")
	}
}

// TestWritesRaceTheirMarker: each is before the marker or refused, also in shared entries. None opens the transaction again.
func TestWritesRaceTheirMarker(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	p := r.open()
	defer r.close(p)
	var committed atomic.Int64
	for epoch := range int16(100) {
		in, commit := record.Transaction{ProducerID: 7, Epoch: epoch}, epoch%2 == 0
		var all sync.WaitGroup
		for i := range 9 {
			all.Go(func() {
				if i != 4 {
					if appendIn(t, p, in, "k=v") == nil && commit {
						committed.Add(1)
					}
				} else if err := mark(t, p, in, commit); err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
	}
	if got := len(readable(t, p, 1<<20)); got != int(committed.Load()) || p.OpenTransactions() != nil || len(p.producers.markers) > 0 {
		t.Errorf("%d records of %d; open: %v", got, committed.Load(), p.OpenTransactions())
	}
}

// TestNewReplicaKnowsTransactions: one that begins with a snapshot hides what is aborted, and waits for a transaction whose
// beginning an earlier version's retention has taken.
func TestNewReplicaKnowsTransactions(t *testing.T) {
	simulate(t, func(t *testing.T) {
		rs := newReplicas(t, func(c *Config) { c.SegmentBytes, c.RetentionBytes = 64<<10, 128<<10 })
		rs.found("a")
		rs.found("b")
		a := rs.lead("a")
		open, aborted := record.Transaction{ProducerID: 1}, record.Transaction{ProducerID: 2}
		succeeds(t, appendIn(t, a, open, "k=gone"), appendIn(t, a, aborted, "k=aborted"), mark(t, a, aborted, false))
		w := &numbered{t: t}
		for compactedEnd(a.log) == 0 {
			w.write(a, 23)
			succeeds(t, a.write(entryMeta{trimTo: a.log.EndOffset() - 5}), a.Maintain(time.Now()))
		}
		aborted.Epoch++
		succeeds(t, appendIn(t, a, open, "k=last"), appendIn(t, a, aborted, "k=aborted"), mark(t, a, aborted, false), a.Maintain(time.Now()))
		rs.caughtUp(rs.join("c"), a)
		c := rs.lead("c")
		if b := c.Bounds(); b.HighWatermark != b.LogStart || len(c.machine.outcomesNow().aborted[2]) != 1 {
			t.Errorf("bounds %+v, aborted %v", b, c.machine.outcomesNow().aborted)
		}
		succeeds(t, mark(t, c, open, true))
		if got := readable(t, c, 1<<20); len(got) < 2 || got[len(got)-1] != "last" {
			t.Errorf("%d records are read, and the last is not the committed one", len(got))
		}
	})
}

func TestTransactionsThatCannotBegin(t *testing.T) {
	r, c := newRig(t, vfs.NewMem()), &clocks{wall: time.Now()}
	r.uptime = c.uptime
	p := r.open()
	defer r.close(p)
	first, second := record.Transaction{ProducerID: 7}, record.Transaction{ProducerID: 7, Epoch: 1}
	if _, err := p.Append(t.Context(), Append{Data: first.Enlist(recordtest.Batch(t, "v"))}); !errors.Is(err, ErrUnregistered) {
		t.Errorf("unregistered: %v", err)
	}
	succeeds(t, appendIn(t, p, first, "k=hanging"))
	wantCode(t, appendIn(t, p, second, "k=v"), errcode.ConcurrentTransactions)
	succeeds(t, mark(t, p, second, true))
	if got := readable(t, p, 1); got != nil {
		t.Errorf("the marker of another transaction commits %q", got)
	}
	p.machine.stateMu.Lock()
	p.machine.state.aborted[8], p.machine.state.abortedCount = make([]abortedTransaction, maxAborted-1), maxAborted
	p.machine.stateMu.Unlock()
	wantCode(t, appendIn(t, p, record.Transaction{ProducerID: 9}, "k=v"), errcode.InvalidTxnState)
	r.config.Compact = true
	succeeds(t, p.Reconfigure(r.config))
	wantCode(t, appendIn(t, p, record.Transaction{ProducerID: 9}, "k=v"), errcode.Overloaded)
	for range 10 { // without any further write
		c.pass(time.Minute)
		succeeds(t, p.Maintain(c.wall))
		_, err := p.Compact(forgetting)
		succeeds(t, err)
	}
	succeeds(t, appendIn(t, p, record.Transaction{ProducerID: 9}, "k=v"))
}

func transactionalState() *state {
	s := newState()
	s.open[7] = openTransaction{epoch: 3, first: 5}
	s.addAborted(8, abortedTransaction{first: 1, marker: 4})
	return s
}

func TestStateWithTransactionsGolden(t *testing.T) {
	golden := "574d5053" + "0400" + strings.Repeat("00", 6*8+4+4) +
		"01000000" + "0700000000000000" + "0300" + "0500000000000000" +
		"01000000" + "0800000000000000" + "0100000000000000" + "0400000000000000"
	wantStored(t, golden, transactionalState())
}

// TestTransactionInASharedEntry: readers stop before the entry, as the log is read in whole entries.
func TestTransactionInASharedEntry(t *testing.T) {
	s := newState()
	open := record.Transaction{ProducerID: 7}.Enlist(batchOf(t, 1, nil, "open"))
	succeeds(t, s.apply(append(batchOf(t, 0, nil, "plain"), open...), nil, time.Now()))
	if stable := s.outcomes().stable; stable != 0 {
		t.Errorf("readers stop at %d", stable)
	}
}

// TestTransactionOfUnknownOutcome: what a fetch or a compaction has read does not count as committed because the state, by now,
// has forgotten its abort or has no marker for it.
func TestTransactionOfUnknownOutcome(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	p, in := r.open(), record.Transaction{ProducerID: 7}
	defer r.close(p)
	succeeds(t, appendIn(t, p, in, "k=aborted"))
	read, err := p.log.Read(nil, 0, 1, 1<<20)
	f := Fetched{Batches: read, Next: 1}
	succeeds(t, err, p.keepCommitted(&f, 0, 0, false))
	if len(f.Batches) > 0 || f.Next != 0 {
		t.Errorf("%d undecided bytes are read, up to offset %d", len(f.Batches), f.Next)
	}
	succeeds(t, mark(t, p, in, false))
	_, err = p.DeleteRecords(t.Context(), 2)
	succeeds(t, err)
	wantCode(t, p.keepCommitted(&Fetched{Batches: read}, 0, 0, false), errcode.OffsetOutOfRange)
	if !p.machine.outcomesNow().Hides(read) {
		t.Error("compaction takes it for committed")
	}
}
