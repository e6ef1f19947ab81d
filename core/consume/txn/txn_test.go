package txn

import (
	"context"
	"log/slog"
	"reflect"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/statelog/statelogtest"
)

var (
	left, right, group = Participant{TopicID: 1, Topic: "a"}, Participant{TopicID: 1, Topic: "a", Partition: 1}, Participant{Group: "g"}
	errAway            = errcode.New(errcode.NotLeaderOrFollower, "it cannot be reached")
)

// world is a coordinator's log and its participants. It replaces the coordinator before a step: an append, a stage or a marker.
type world struct {
	t      *testing.T
	log    statelogtest.Log
	counts Counts
	tasks  sync.WaitGroup

	mu      sync.Mutex // covers the fields below
	c       *Coordinator
	steps   int   // until the coordinator is replaced, in a step that fails
	refusal error // of the group
	lastID  int64
	marks   map[record.Transaction]map[Participant]bool
}

func newWorld(t *testing.T) *world {
	w := &world{t: t, steps: 1, marks: map[record.Transaction]map[Participant]bool{}}
	w.log.Before = func() { w.lost() }
	w.lost()
	return w
}

func (w *world) lost() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.steps--; w.steps == 0 {
		w.c = New(w.log.Elect(), w, &w.counts, slog.New(slog.DiscardHandler))
	}
	return w.steps == 0
}

func (w *world) NewProducerID(context.Context, string) (int64, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lastID++
	return w.lastID, nil
}

func (w *world) Go(task func(context.Context)) { w.tasks.Go(func() { task(w.t.Context()) }) }

func (w *world) Stage(context.Context, record.Transaction, string, api.GroupPosition) error {
	if w.lost() {
		return errAway
	}
	return w.refusal
}

func (w *world) Mark(_ context.Context, t record.Transaction, p Participant, commit bool) error {
	if w.lost() {
		return errAway
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.marks[t] == nil {
		w.marks[t] = map[Participant]bool{}
	}
	for other, committed := range w.marks[t] {
		if committed != commit {
			w.t.Errorf("%v is decided in one way for %v, and in the other for %v", t, p, other)
		}
	}
	w.marks[t][p] = commit
	return nil
}

func (w *world) try(r Request) (*Answer, error) {
	r.ID, r.Timeout = "id", time.Minute
	return w.c.Serve(w.t.Context(), &r)
}

func (w *world) ask(r Request) *Answer {
	w.t.Helper()
	a, err := w.try(r)
	if err != nil {
		w.t.Fatalf("%s: %v", r.Do, err)
	}
	return a
}

func (w *world) refused(r Request, want errcode.Code) {
	w.t.Helper()
	if _, err := w.try(r); !errcode.Is(err, want) {
		w.t.Errorf("%s: %v, want %v", r.Do, err, want)
	}
}

// transaction is the requests of one with two partitions and a group.
func transaction(t record.Transaction) []Request {
	return []Request{
		{Do: Add, Transaction: t, Participant: left}, {Do: Add, Transaction: t, Participant: right},
		{Do: Commit, Transaction: t, Participant: group, Position: &api.GroupPosition{}},
	}
}

// pass lets time pass in a bubble of synctest.
func (w *world) pass(d time.Duration) {
	<-time.After(d)
	if err := w.c.Maintain(); err != nil {
		w.t.Fatal(err)
	}
	w.tasks.Wait()
}

// TestCoordinatorLostAtEachStep: whether the producer repeats its request, is replaced or is never heard of again, all that have
// joined the transaction get the same marker, and that is a commit if the decision was written.
func TestCoordinatorLostAtEachStep(t *testing.T) {
	const decision, steps = 5, 9 // three participants, the offsets, the decision, three markers, the completion
	for step := 1; step <= steps; step++ {
		for _, producer := range []string{"repeats", "is replaced", "is gone"} {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				tx := w.ask(Request{Do: Init}).Next
				w.steps = step
				for _, r := range transaction(tx) {
					if _, err := w.try(r); err != nil && producer != "repeats" {
						break
					} else if err != nil && errcode.From(err).Retriable() {
						w.ask(r)
					}
				}
				if w.steps > 0 {
					t.Fatalf("there is no step %d", step)
				}
				joined, commit := min(step-1, 3), step > decision
				switch producer {
				case "repeats":
					joined, commit = 3, true
				case "is replaced":
					w.ask(Request{Do: Init})
				default:
					w.pass(2 * time.Minute)
				}
				if s := w.c.state("id"); s.Open() || len(w.marks[tx]) != joined || w.marks[tx][left] != commit {
					t.Errorf("lost at step %d, the producer %s: %s with markers %v", step, producer, s.Status, w.marks[tx])
				}
			})
		}
	}
}

// TestZombies: neither a producer nor a coordinator that was replaced gets anything done, or learns the next transaction.
func TestZombies(t *testing.T) {
	w := newWorld(t)
	zombie := w.ask(Request{Do: Init}).Next
	w.ask(transaction(zombie)[0])
	old := w.c
	w.steps = 1
	w.lost()
	tx := w.ask(Request{Do: Init}).Next
	for _, guess := range []record.Transaction{zombie, {ProducerID: zombie.ProducerID, Epoch: zombie.Epoch + 1}} {
		w.refused(transaction(guess)[1], errcode.InvalidProducerEpoch)
		w.refused(transaction(guess)[2], errcode.ProducerFenced)
		w.refused(Request{Do: Abort, Transaction: guess}, errcode.ProducerFenced)
	}
	w.ask(transaction(tx)[0])
	if !w.ask(Request{Do: Check, Transaction: tx, Participant: left}).Awaited || w.ask(Request{Do: Check, Transaction: zombie, Participant: left}).Awaited {
		t.Error("participants are to wait for the wrong transaction")
	}
	w.c = old
	for _, r := range []Request{transaction(zombie)[2], transaction(tx)[1], {Do: Check, Transaction: tx, Participant: left}} {
		w.refused(r, errcode.NotLeaderOrFollower)
	}
}

func TestEndsAreRepeatable(t *testing.T) {
	w := newWorld(t)
	tx := w.ask(Request{Do: Init}).Next
	next := w.ask(transaction(tx)[2]).Next
	w.refusal = errcode.New(errcode.UnknownMemberID, "it is gone by now")
	if again := w.ask(transaction(tx)[2]).Next; again != next || w.counts.Committed.Load() != 1 {
		t.Errorf("%v, then %v", next, again)
	}
	w.refused(Request{Do: Abort, Transaction: tx}, errcode.InvalidTxnState)
	w.refused(transaction(next)[2], errcode.TransactionAbortable)
	w.refused(Request{Do: Commit, Transaction: next}, errcode.TransactionAbortable)
	w.ask(Request{Do: Abort, Transaction: next})
}

func TestTimeouts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		tx := w.ask(Request{Do: Init}).Next
		w.pass(time.Hour) // it has not begun
		w.ask(transaction(tx)[0])
		w.pass(59 * time.Second)
		w.ask(transaction(tx)[1])
		w.pass(2 * time.Second)
		w.refused(transaction(tx)[2], errcode.TransactionAbortable)
		w.ask(transaction(w.ask(Request{Do: Abort, Transaction: tx}).Next)[2])
		w.pass(idRetention + time.Second)
		w.refused(Request{Do: Describe}, errcode.TransactionalIDNotFound)
		if w.counts.TimedOut.Load() != 1 || len(w.c.written.ids) > 0 {
			t.Errorf("%d timeouts; producer ids %v", w.counts.TimedOut.Load(), w.c.written.ids)
		}
	})
}

// TestEpochsRunOut: the producer goes on under another producer id, which a repeated commit answers too.
func TestEpochsRunOut(t *testing.T) {
	w := newWorld(t)
	w.ask(Request{Do: Init})
	s, err := w.c.change("id", func(s *State) error { s.Current.Epoch = record.MaxTransactionEpoch; return nil })
	if err != nil {
		t.Fatal(err)
	}
	want := record.Transaction{ProducerID: s.Current.ProducerID + 1}
	for range 2 {
		if next := w.ask(transaction(s.Current)[2]).Next; next != want {
			t.Errorf("next is %v", next)
		}
	}
	w.refused(transaction(s.Current)[0], errcode.InvalidProducerEpoch) // as in any epoch: clients go on after that
	w.ask(transaction(want)[0])
	if len(w.c.written.ids) != 1 {
		t.Errorf("producer ids %v", w.c.written.ids)
	}
}

const golden = `{"status":"prepare_abort","current":"7.3","ended":"7.2","fenced":true,"timeout":1000000000,"since":"1970-01-01T00:00:01Z",` +
	`"participants":[{"topic_id":1,"topic":"a","partition":1},{"group":"g"}]}`

func TestStateGolden(t *testing.T) {
	s := State{
		Status: PrepareAbort, Current: record.Transaction{ProducerID: 7, Epoch: 3}, Ended: record.Transaction{ProducerID: 7, Epoch: 2},
		Fenced: true, Timeout: time.Second, Since: time.Unix(1, 0).UTC(), Participants: []Participant{right, group},
	}
	if got, err := decodeState([]byte(golden)); err != nil || !reflect.DeepEqual(got, s) || string(s.encode("id").Value) != golden {
		t.Errorf("read as %+v, %v; written as %s", got, err, s.encode("id").Value)
	}
}

func FuzzDecodeState(f *testing.F) {
	f.Add([]byte(golden))
	f.Fuzz(func(t *testing.T, value []byte) {
		if s, err := decodeState(value); err == nil {
			if again, err := decodeState(s.encode("id").Value); err != nil || again.Status != s.Status || again.Current != s.Current {
				t.Errorf("%+v is read back as %+v, %v", s, again, err)
			}
		}
	})
}

// TestInitThatBreaksOff: the producer that it has fenced stays so, before its transaction is complete and afterwards.
func TestInitThatBreaksOff(t *testing.T) {
	w := newWorld(t)
	zombie := w.ask(Request{Do: Init}).Next
	w.ask(transaction(zombie)[0])
	w.steps = 2 // the marker
	w.refused(Request{Do: Init}, errcode.ConcurrentTransactions)
	w.refused(Request{Do: Commit, Transaction: zombie}, errcode.ProducerFenced)
	w.pass(0)
	w.refused(Request{Do: Abort, Transaction: zombie}, errcode.ProducerFenced)
}

// TestLateFinishLeavesTheNextTransaction: a commit that its repetition has overtaken completes nothing (KAFKA-17754).
func TestLateFinishLeavesTheNextTransaction(t *testing.T) {
	w := newWorld(t)
	tx := w.ask(Request{Do: Init}).Next
	w.ask(transaction(w.ask(Request{Do: Commit, Transaction: tx}).Next)[0])
	if s, err := w.c.finish(t.Context(), "id", State{Status: PrepareCommit, Current: tx}); err != nil || s.Status != Ongoing {
		t.Errorf("the next transaction is %s; %v", s.Status, err)
	}
}
