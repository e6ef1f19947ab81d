package txn

import (
	"context"
	"log/slog"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
)

// kafkaWorld is a world whose participants take markers with serials.
type kafkaWorld struct {
	*world
	markers map[record.Numbered]map[Participant]record.Marker
}

func newKafkaWorld(t *testing.T) *kafkaWorld {
	return &kafkaWorld{world: newWorld(t), markers: map[record.Numbered]map[Participant]record.Marker{}}
}

func (w *kafkaWorld) WriteMarker(_ context.Context, m record.Marker, p Participant) error {
	if w.lost() {
		return errAway
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.markers[m.Of] == nil {
		w.markers[m.Of] = map[Participant]record.Marker{}
	}
	for _, other := range w.markers[m.Of] {
		if other != m {
			w.t.Errorf("one transaction has the markers %+v and %+v", m, other)
		}
	}
	w.markers[m.Of][p] = m
	return nil
}

// adopt makes the current coordinator, which the world may have replaced, write its markers here.
func (w *kafkaWorld) adopt() *world {
	w.c.cluster = w
	return w.world
}

func (w *kafkaWorld) ask(r Request) *Answer {
	w.t.Helper()
	return w.adopt().ask(r)
}

func enroll(t record.Transaction, ps ...Participant) Request {
	return Request{Do: Enroll, Transaction: t, Participants: &ps, KeepsEpoch: true}
}

func keeping(do Do, t record.Transaction) Request {
	return Request{Do: do, Transaction: t, KeepsEpoch: true}
}

func resuming(t record.Transaction) Request { return Request{Do: InitKafka, Previous: &t} }

func TestKeptEpochSurvivesLostCoordinators(t *testing.T) {
	const decision, steps = 2, 6 // the participants, the decision, three markers, the completion
	for step := 1; step <= steps; step++ {
		for _, producer := range []string{"repeats", "resumes", "is replaced", "is gone"} {
			synctest.Test(t, func(t *testing.T) {
				w := newKafkaWorld(t)
				tx := w.ask(Request{Do: InitKafka}).Next
				w.ask(enroll(tx, left))
				w.ask(keeping(Abort, tx))
				w.steps = step
				for _, r := range []Request{enroll(tx, left, right, group), keeping(Commit, tx)} {
					if _, err := w.adopt().try(r); err != nil && producer != "repeats" {
						break
					} else if err != nil {
						w.ask(r)
					}
				}
				joined, commit := min(step-1, 1)*3, step > decision
				switch producer {
				case "repeats":
					joined, commit = 3, true
				case "resumes":
					if next := w.ask(resuming(tx)).Next; next.Epoch != tx.Epoch+1 {
						t.Errorf("resumed as %v", next)
					}
				case "is replaced":
					w.ask(Request{Do: InitKafka})
				default:
					w.adopt().pass(2 * time.Minute)
				}
				got := w.markers[record.Numbered{Transaction: tx, Serial: 1}]
				if s := w.c.state("id"); s.Open() || len(got) != joined || got[left].Commit != commit || got[left].KeepsEpoch != commit {
					t.Errorf("lost at step %d, the producer %s: %s with markers %v", step, producer, s.Status, got)
				}
			})
		}
	}
}

func TestEndWithoutAnOpenTransactionOnlyRepeats(t *testing.T) {
	w := newKafkaWorld(t)
	tx := w.ask(Request{Do: InitKafka}).Next
	w.refused(keeping(Commit, tx), errcode.InvalidTxnState)
	for serial, ends := range [][2]Do{{Commit, Abort}, {Abort, Commit}} {
		if got := w.ask(enroll(tx, left, left)).Serial; got != int64(serial) || len(w.c.state("id").Participants) != 1 {
			t.Errorf("serial %d in %+v", got, w.c.state("id"))
		}
		w.ask(keeping(ends[0], tx))
		w.ask(keeping(ends[0], tx))
		w.refused(keeping(ends[1], tx), errcode.InvalidTxnState)
	}
	if s := w.c.state("id"); s.Current != tx || s.Serial != 2 {
		t.Errorf("%+v", s)
	}
}

func TestWriteOpensNoLaterTransactionOfAnEpoch(t *testing.T) {
	w := newKafkaWorld(t)
	tx := w.ask(Request{Do: InitKafka}).Next
	w.ask(enroll(tx, left))
	w.ask(keeping(Commit, tx))
	routed := Request{Do: Add, Transaction: tx, Participant: right}
	sent := Request{Do: Add, Transaction: tx, Participant: right, Sequenced: true}
	offsets := Request{Do: Verify, Transaction: tx, Participants: &[]Participant{group}}
	for _, r := range []Request{routed, sent, offsets, transaction(tx)[2]} {
		if _, err := w.try(r); err == nil || w.c.state("id").Status == Ongoing {
			t.Fatalf("%+v: %v", r, err)
		}
		tx = w.c.state("id").Current // the refused HTTP commit ends the epoch
	}
	w.ask(enroll(tx, left))
	w.ask(keeping(Commit, tx))
	routed.Transaction, sent.Transaction, offsets.Transaction = tx, tx, tx
	w.ask(Request{Do: Fail, Transaction: tx})
	w.ask(enroll(tx, left))
	w.refused(sent, errcode.InvalidTxnState)
	w.refused(offsets, errcode.InvalidTxnState)
	if got := w.ask(routed).Serial; got != 1 {
		t.Errorf("registered with serial %d", got)
	}
	w.ask(enroll(tx, group))
	for serial, want := range []bool{false, true} {
		if w.ask(Request{Do: Check, Transaction: tx, Serial: int64(serial), Participant: group}).Awaited != want {
			t.Errorf("offsets of serial %d: awaited is not %v", serial, want)
		}
	}
	w.ask(keeping(Commit, tx))
}

// TestReplacedCoordinatorRepeatsNothing: it would report the outcome, or the serial, of the previous transaction.
func TestReplacedCoordinatorRepeatsNothing(t *testing.T) {
	for _, ended := range []bool{false, true} {
		w := newKafkaWorld(t)
		tx := w.ask(Request{Do: InitKafka}).Next
		w.ask(enroll(tx, group))
		stale := Request{Do: Verify, Transaction: tx, Participants: &[]Participant{group}}
		if ended {
			stale = keeping(Commit, tx)
			w.ask(stale)
		}
		w.log.Elect()
		w.refused(stale, errcode.NotLeaderOrFollower)
		stale.ID = "id"
		if _, err := w.c.serve(t.Context(), &stale); err != nil { // the broken variant: without the confirmation
			t.Errorf("the scenario does not need a confirmation: %v", err)
		}
	}
}

func TestLateFinishLeavesTheNextSerial(t *testing.T) {
	w := newKafkaWorld(t)
	tx := w.ask(Request{Do: InitKafka}).Next
	w.ask(enroll(tx, left))
	w.ask(keeping(Commit, tx))
	w.ask(enroll(tx, left))
	s, err := w.c.finish(t.Context(), "id", State{Status: PrepareCommit, Current: tx, KeepsEpoch: true})
	if err != nil || s.Status != Ongoing {
		t.Errorf("the next transaction is %s; %v", s.Status, err)
	}
}

func TestRefusedKafkaWritePreventsTheCommitAndKeepsTheEpoch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newKafkaWorld(t)
		tx := w.ask(Request{Do: InitKafka}).Next
		w.ask(enroll(tx, left))
		w.ask(Request{Do: Fail, Transaction: tx})
		w.pass(time.Second)
		w.refused(keeping(Commit, tx), errcode.TransactionAbortable)
		w.refused(Request{Do: Commit, Transaction: tx}, errcode.TransactionAbortable)
		w.ask(keeping(Abort, tx))
		w.ask(enroll(tx, left))
		w.ask(keeping(Commit, tx))
	})
}

func TestTimeoutRaisesAKeptEpoch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newKafkaWorld(t)
		tx := w.ask(Request{Do: InitKafka}).Next
		w.ask(enroll(tx, left))
		w.pass(2 * time.Minute)
		w.refused(enroll(tx, right), errcode.InvalidProducerEpoch)
		w.refused(Request{Do: Enroll, Transaction: tx, Participants: &[]Participant{group}}, errcode.TransactionAbortable)
		w.refused(keeping(Commit, tx), errcode.InvalidProducerEpoch)
		w.ask(keeping(Abort, tx))
		w.ask(enroll(w.ask(resuming(tx)).Next, left))
	})
}

func TestResume(t *testing.T) {
	w := newKafkaWorld(t)
	tx := w.ask(resuming(record.Transaction{ProducerID: 99})).Next // the id has expired
	for _, open := range []bool{false, true} {
		if open {
			w.ask(enroll(tx, left))
		}
		next := w.ask(resuming(tx)).Next
		if again := w.ask(resuming(tx)).Next; again != next || next.Epoch != tx.Epoch+1 {
			t.Errorf("%v resumes as %v, then as %v", tx, next, again)
		}
		tx = next
	}
	for _, open := range []bool{false, true} {
		if open {
			w.ask(enroll(tx, left))
		}
		next := w.ask(Request{Do: InitKafka}).Next
		w.refused(resuming(tx), errcode.ProducerFenced)
		w.refused(enroll(tx, left), errcode.ProducerFenced)
		w.refused(keeping(Commit, tx), errcode.ProducerFenced)
		tx = next
	}
	w.refused(enroll(record.Transaction{ProducerID: 99}, left), errcode.InvalidProducerIDMapping)
}

// TestInterruptedInitFencesAResumingProducer: the producer must not learn the epoch that the init has raised.
func TestInterruptedInitFencesAResumingProducer(t *testing.T) {
	w := newKafkaWorld(t)
	tx := w.ask(Request{Do: InitKafka}).Next
	w.ask(enroll(tx, left))
	w.steps = 2 // the marker
	w.refused(Request{Do: InitKafka}, errcode.ConcurrentTransactions)
	w.refused(resuming(tx), errcode.ProducerFenced)
	w.adopt().pass(0)
	w.refused(resuming(tx), errcode.ProducerFenced)
}

// TestChangeOfGenerationRaisesTheEpoch: a KIP-890 producer restarts its sequences, which the old epoch takes for duplicates.
func TestChangeOfGenerationRaisesTheEpoch(t *testing.T) {
	w := newKafkaWorld(t)
	tx := w.ask(Request{Do: InitKafka}).Next
	w.ask(enroll(tx, left))
	w.steps = 2 // the marker
	w.refused(keeping(Commit, tx), errcode.ConcurrentTransactions)
	w.refused(enroll(tx, left), errcode.ConcurrentTransactions)
	if next := w.ask(Request{Do: Commit, Transaction: tx}).Next; next == tx {
		t.Errorf("the next transaction is %v again", next)
	}
}

func TestKeptEpochsRunOut(t *testing.T) {
	w := newKafkaWorld(t)
	w.ask(Request{Do: InitKafka})
	s, err := w.c.change("id", func(s *State) error { s.Current.Epoch = record.MaxTransactionEpoch; return nil })
	if err != nil {
		t.Fatal(err)
	}
	w.ask(enroll(s.Current, left))
	w.ask(keeping(Commit, s.Current))
	want := record.Transaction{ProducerID: s.Current.ProducerID + 1}
	for range 2 {
		if next := w.ask(resuming(s.Current)).Next; next != want {
			t.Errorf("resumed as %v", next)
		}
	}
}

func TestLargestTransactionIsReadBack(t *testing.T) {
	w := newKafkaWorld(t)
	tx := w.ask(Request{Do: InitKafka}).Next
	all := make([]Participant, MaxKafkaParticipants)
	for i := range all {
		all[i] = Participant{TopicID: 1 << 62, Topic: strings.Repeat("t", 249), Partition: int32(i)}
	}
	w.ask(enroll(tx, all...))
	w.refused(enroll(tx, left), errcode.InvalidTxnState)
	w.c = New(w.log.Elect(), w, &w.counts, slog.New(slog.DiscardHandler))
	if got := w.ask(Request{Do: Describe}).States["id"].Participants; len(got) != len(all) {
		t.Errorf("%d participants", len(got))
	}
}

func TestKafkaStateGolden(t *testing.T) {
	const golden = `{"status":"prepare_abort","current":"7.3","timeout":0,"since":"1970-01-01T00:00:01Z",` +
		`"kafka":true,"serial":9,"keeps_epoch":true,"failed":true,"resumed":true}`
	s := State{
		Status: PrepareAbort, Current: record.Transaction{ProducerID: 7, Epoch: 3}, Since: time.Unix(1, 0).UTC(),
		Kafka: true, Serial: 9, KeepsEpoch: true, Failed: true, Resumed: true,
	}
	if got, err := decodeState([]byte(golden)); err != nil || !reflect.DeepEqual(got, s) || string(s.encode("id").Value) != golden {
		t.Errorf("read as %+v, %v; written as %s", got, err, s.encode("id").Value)
	}
}
