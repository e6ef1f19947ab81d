package sink

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
)

// windowModel drives a window as a session does, over a log in which keys[offset] is the key of a record.
type windowModel struct {
	*window
	t       *testing.T
	account *Account
	keys    []string
	done    map[int64]bool
	last    map[string]int64
	held    [][]*entry
}

func newWindowModel(t *testing.T, keys []string) *windowModel {
	return &windowModel{
		window: newWindow(api.SinkOrderKey, 50, ledger{open: spans{{0, endless}}}), t: t, keys: keys,
		account: NewPool(admission.Default()).Open("host"), done: map[int64]bool{}, last: map[string]int64{},
	}
}

// read makes one scan, and reports whether it has found a record.
func (m *windowModel) read() bool {
	ctx, cancel := context.WithTimeout(m.t.Context(), time.Second)
	defer cancel()
	r, err := m.awaitRoom(ctx, 1<<30)
	if err != nil {
		return false
	}
	unread := m.unread()
	var entries []*entry
	next := unread[0].from
	for ; next < min(r.end, int64(len(m.keys))) && len(entries) < r.records; next++ {
		if unread.contains(next) {
			e := newEntry(0, next, &record.Record{Key: []byte(m.keys[next])}, Prepared{})
			e.lease, entries = m.account.TryAcquire(e.weight()), append(entries, e)
		}
	}
	m.admit(entries, 0, next)
	return entries != nil
}

// deliver finishes the records of a batch, except those of a lane from its first failing one on.
func (m *windowModel) deliver(batch []*entry, fails func(*entry) bool) {
	failed := map[*lane]bool{}
	for _, e := range batch {
		if failed[e.lane] = failed[e.lane] || fails(e); failed[e.lane] {
			continue
		}
		if m.done[e.Offset] || e.Offset < m.last[string(e.Key)] {
			m.t.Fatalf("offset %d is repeated or out of order", e.Offset)
		}
		m.done[e.Offset], m.last[string(e.Key)] = true, e.Offset
		m.finish([]*entry{e}, delivered)
	}
	if rest := m.hold(batch, lanesOf(batch)); rest != nil {
		m.noteFailure(rest[0], Failure{})
		m.held = append(m.held, rest)
	}
}

// run retries the held batches once, and continues until nothing else can be read or sent. It checks the position.
func (m *windowModel) run(fails func(*entry) bool) {
	held := m.held
	m.held = nil
	for _, batch := range held {
		m.deliver(batch, fails)
	}
	for len(m.ready) > 0 || m.read() {
		if batch, _ := m.take(); batch != nil {
			m.deliver(batch, fails)
		}
	}
	l := m.snapshot(0)
	position := l.position("")
	saved, err := decodeLedger(position)
	if err != nil || len(position.Plan) > partition.MaxPlanBytes {
		m.t.Fatalf("a plan of %d bytes: %v", len(position.Plan), err)
	}
	for offset := range int64(len(m.keys)) {
		if saved.open.contains(offset) == m.done[offset] {
			m.t.Fatalf("the position is wrong about offset %d", offset)
		}
	}
}

func (m *windowModel) wantAllDelivered() {
	m.run(func(*entry) bool { return false })
	if len(m.done) != len(m.keys) || len(m.backlogs) != 0 || m.account.Held() != 0 {
		m.t.Errorf("delivered %d of %d records, leaving %d backlogs and %d bytes", len(m.done), len(m.keys), len(m.backlogs), m.account.Held())
	}
}

func TestBacklogsKeepTheOrderOfEachKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		random := rand.New(rand.NewPCG(1, 2))
		keys := make([]string, 60_000)
		for i := range keys {
			keys[i] = fmt.Sprint(random.IntN(1 + random.IntN(8)))
		}
		m := newWindowModel(t, keys)
		for range 12 {
			m.run(func(*entry) bool { return random.IntN(3000) == 0 })
		}
		m.wantAllDelivered()
	})
}

func TestABacklogEndsWhereThePositionIsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		keys := make([]string, 60_000)
		for i := range keys {
			keys[i] = fmt.Sprint(i % 2)
		}
		m := newWindowModel(t, keys)
		m.run(func(e *entry) bool { return e.Offset == 0 })
		if n := len(m.done); n < 16_000 || n >= 30_000 {
			t.Errorf("%d records have passed the failing one", n)
		}
		m.wantAllDelivered()
	})
}
