package partition

import (
	"encoding/hex"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// epochKeeper is a producer that runs several transactions in an epoch, together with its coordinator.
type epochKeeper struct {
	t         *testing.T
	p         *Partition
	current   record.Numbered
	sequence  int32
	open      []string
	committed []string
	ended     []record.Marker
	// serialOfLate is the serial that late markers and writes carry. A broken variant replaces it.
	serialOfLate func(record.Numbered) int64
}

func newEpochKeeper(t *testing.T, p *Partition) *epochKeeper {
	return &epochKeeper{
		t: t, p: p, current: record.Numbered{Transaction: record.Transaction{ProducerID: 7}},
		serialOfLate: func(n record.Numbered) int64 { return n.Serial },
	}
}

func (k *epochKeeper) write() error {
	t, value := k.current.Transaction, fmt.Sprint(k.current, "/", k.sequence)
	data := recordtest.Build(k.t, record.BuilderOptions{
		Attributes: record.AttrTransactional,
		Producer:   &record.Producer{ID: t.ProducerID, Epoch: t.Epoch, BaseSequence: k.sequence},
	}, recordtest.Pairs("k="+value)...)
	k.sequence, k.open = k.sequence+1, append(k.open, value)
	_, err := k.p.Append(k.t.Context(), Append{Data: data, Registered: true, Serial: k.current.Serial})
	return err
}

func (k *epochKeeper) end(commit, keepsEpoch bool) error {
	m := record.Marker{Of: k.current, Commit: commit, KeepsEpoch: keepsEpoch}
	if commit {
		k.committed = append(k.committed, k.open...)
	}
	k.open, k.ended = nil, append(k.ended, m)
	if k.current.Serial++; !keepsEpoch {
		k.current.Transaction.Epoch++
		k.current.Serial, k.sequence = 0, 0
	}
	_, err := k.p.Append(k.t.Context(), Append{Data: m.Batch(1)})
	return err
}

// repeat sends what may arrive after a transaction has ended: its marker, an abort as hanging, and a routed write.
func (k *epochKeeper) repeat(m record.Marker) {
	m.Of.Serial = k.serialOfLate(m.Of)
	routed := m.Of.Transaction.Enlist(recordtest.Batch(k.t, "late"))
	for _, a := range []Append{
		{Data: routed, Registered: true, Serial: m.Of.Serial}, {Data: m.Batch(1)}, {Data: record.Marker{Of: m.Of}.Batch(1)},
	} {
		_, _ = k.p.Append(k.t.Context(), a) // check judges the effect
	}
}

func (k *epochKeeper) check() error {
	got, open := readable(k.t, k.p, 1<<20), Unended(k.p)
	if !slices.Equal(got, k.committed) || len(open) != min(len(k.open), 1) {
		return fmt.Errorf("read %q, want %q; open: %v", got, k.committed, open)
	}
	return nil
}

func TestTransactionsOfOneEpochAgreeWithAModel(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		r := newRig(t, vfs.NewMem())
		k := newEpochKeeper(t, r.open())
		defer func() { r.close(k.p) }()
		rt.Repeat(map[string]func(*rapid.T){
			"":      func(rt *rapid.T) { succeeds(rt, k.check()) },
			"write": func(rt *rapid.T) { succeeds(rt, k.write()) },
			"end": func(rt *rapid.T) {
				succeeds(rt, k.end(rapid.Bool().Draw(rt, "commit"), rapid.IntRange(0, 4).Draw(rt, "style") < 4))
			},
			"late": func(rt *rapid.T) {
				if len(k.ended) > 0 {
					k.repeat(rapid.SampledFrom(k.ended).Draw(rt, "marker"))
				}
			},
			"restart": func(rt *rapid.T) {
				if rapid.Bool().Draw(rt, "power loss") {
					r.fs = r.fs.(*vfs.Mem).CrashClone(nil)
				}
				r.close(k.p)
				k.p = r.open()
			},
		})
	})
}

// TestLateMarkerWithoutItsSerialIsCaught is the broken variant: the model notices a marker that ends the next transaction.
func TestLateMarkerWithoutItsSerialIsCaught(t *testing.T) {
	for _, broken := range []bool{false, true} {
		r := newRig(t, vfs.NewMem())
		k := newEpochKeeper(t, r.open())
		if broken {
			k.serialOfLate = func(record.Numbered) int64 { return k.current.Serial }
		}
		succeeds(t, k.write(), k.end(true, true), k.write())
		k.repeat(k.ended[0])
		if err := k.check(); (err != nil) != broken {
			t.Errorf("broken %v: %v", broken, err)
		}
		r.close(k.p)
	}
}

func TestNextTransactionOfAnEpochMustRegister(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	k := newEpochKeeper(t, r.open())
	defer r.close(k.p)
	succeeds(t, k.write(), k.end(true, true))
	data := k.current.Transaction.Enlist(recordtest.Batch(t, "v"))
	if _, err := k.p.Append(t.Context(), Append{Data: data}); !errors.Is(err, ErrUnregistered) {
		t.Errorf("unregistered: %v", err)
	}
}

// TestAbortEndsTheRoutingRun: under the old plan, destinations would take reused sequences for duplicates.
func TestAbortEndsTheRoutingRun(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	k := newEpochKeeper(t, r.open())
	defer r.close(k.p)
	_, err := k.p.FixPlan(t.Context(), batchOf(t, 0, &record.Producer{ID: 7}, "v"), "plan")
	succeeds(t, err, k.end(true, true))
	afterCommit := k.p.machine.planOf(7)
	if succeeds(t, k.end(false, true)); afterCommit != "plan" || k.p.machine.planOf(7) != "" {
		t.Errorf("the plan is %q after a commit and %q after an abort", afterCommit, k.p.machine.planOf(7))
	}
}

func TestProducersWithSerialsAreForgottenLast(t *testing.T) {
	s := newState()
	s.remember(1, &producer{serial: 1})
	s.remember(2, &producer{lastMs: 5})
	if s.forgetOldest(func(int64) bool { return true }); s.producers[1] == nil || s.forgottenBelow != 3 {
		t.Errorf("kept %v; forgotten below %d", s.producers, s.forgottenBelow)
	}
}

func TestStateWithSerialsGolden(t *testing.T) {
	golden := "574d5053" + "0500" + strings.Repeat("00", 6*8) +
		"01000000" + "0700000000000000" + "0300" + strings.Repeat("00", 8+1+2) + "00000000" + // a producer, no positions
		"01000000" + "0700000000000000" + "0300" + "0500000000000000" + "00000000" + // one open, none aborted
		"0a00000000000000" + "01000000" + "0700000000000000" + "0200000000000000" + "01" +
		"01000000" + "0700000000000000" + "0200000000000000"
	s := newState()
	s.remember(7, &producer{epoch: 3, serial: 2, returning: true})
	s.open[7], s.forgottenBelow = openTransaction{epoch: 3, serial: 2, first: 5}, 10
	written := s.encode()
	if got, err := decodeState(written); hex.EncodeToString(written) != golden || err != nil || !reflect.DeepEqual(got, s) {
		t.Errorf("%x is read as %+v, %v", written, got, err)
	}
	for end := range written {
		if _, err := decodeState(written[:end]); !errors.Is(err, ErrState) {
			t.Errorf("the first %d bytes: %v", end, err)
		}
	}
}

func TestForgottenProducerResumes(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	p := r.open()
	defer r.close(p)
	batch := func(id int64, epoch int16, sequence int32) record.Batch {
		return batchOf(t, 0, &record.Producer{ID: id, Epoch: epoch, BaseSequence: sequence}, "v")
	}
	write := func(b record.Batch, resume bool) error {
		_, err := p.Append(t.Context(), Append{Data: b, Resume: resume})
		return err
	}
	wantCode(t, write(batch(7, 0, 1), true), errcode.OutOfOrderSequence) // nothing is forgotten yet
	succeeds(t, write(batch(7, 0, 0), true))
	p.machine.stateMu.Lock()
	before := p.machine.state.passed
	p.machine.state.passed += (producerExpiry + 2*time.Hour).Milliseconds()
	p.machine.state.expire(before)
	p.machine.stateMu.Unlock()

	wantCode(t, write(batch(7, 0, 1), false), errcode.OutOfOrderSequence)
	wantCode(t, write(batch(8, 0, 1), true), errcode.OutOfOrderSequence)
	succeeds(t, write(batch(7, 0, 1), true), write(batch(7, 0, 2), true))
	wantCode(t, write(batch(7, 0, 4), true), errcode.OutOfOrderSequence)
	wantCode(t, write(batch(7, 0, 0), true), errcode.OutOfOrderSequence) // and not taken for a duplicate

	// A plan, or a marker that keeps the epoch, may precede the first batch. A new epoch begins with 0.
	_, err := Planner{Partition: p, Resume: true}.FixPlan(t.Context(), batch(6, 0, 9), "plan")
	_, err2 := p.Append(t.Context(), Append{Data: batch(6, 0, 9), Plan: "plan", Resume: true})
	keeps := record.Marker{Of: record.Numbered{Transaction: record.Transaction{ProducerID: 5}}, KeepsEpoch: true}
	succeeds(t, err, err2, write(keeps.Batch(1), false), write(batch(5, 0, 9), true))
	succeeds(t, mark(t, p, record.Transaction{ProducerID: 4}, true))
	wantCode(t, write(batch(4, 1, 9), true), errcode.OutOfOrderSequence)
}
