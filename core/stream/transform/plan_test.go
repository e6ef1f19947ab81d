package transform

import (
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"reflect"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
)

// TestPlanGolden pins the bytes of a plan, which were written by hand: logs of earlier versions have them.
func TestPlanGolden(t *testing.T) {
	plan := Plan{Version: 300, Sources: 4, Routing: Routing{Run: 129, Epoch: 2, Since: 3}}.
		With(Topic{ID: 9, Partitions: 200}).With(Topic{ID: 7, Partitions: 1}).With(Topic{ID: 9, Partitions: 5})
	const golden = "01" + "ac02" + "04" + "8101" + "02" + "03" + "07" + "01" + "02" + "c801"
	if got := hex.EncodeToString([]byte(plan.Encode())); got != golden {
		t.Errorf("bytes changed:\n got %s\nwant %s", got, golden)
	}
	got, err := DecodePlan(plan.Encode())
	if err != nil || !reflect.DeepEqual(got, plan) {
		t.Errorf("read as %+v, %v; want %+v", got, err, plan)
	}
	if routing, err := DecodeRouting(plan.Encode()); err != nil || routing != plan.Routing {
		t.Errorf("its routing is read as %+v, %v", routing, err)
	}
	plan.Rekey = true
	if got, err := DecodePlan(plan.Encode()); err != nil || !got.Rekey || plan.Encode()[0] != 2 {
		t.Errorf("%x is read as %+v, %v", plan.Encode(), got, err)
	}
	plan.Held = true
	if got, err := DecodePlan(plan.Encode()); err != nil || !reflect.DeepEqual(got, plan) || plan.Encode()[0] != 0x42 {
		t.Errorf("%x is read as %+v, %v", plan.Encode(), got, err)
	}
	if _, err := DecodeRouting("\x03"); !errors.Is(err, ErrPlan) {
		t.Errorf("the routing of a later version's plan: %v", err)
	}
	if none := (Plan{Version: 3}).Encode(); none != "" {
		t.Errorf("a plan without topics takes %d bytes", len(none))
	}
}

func TestNamedPlanGolden(t *testing.T) {
	plan := Plan{Version: 3, Sources: 4, Named: true}.With(Topic{ID: 9, Name: "a", Partitions: 2, MaxMessageBytes: 200})
	plan.topics[0].status = topicDeleted
	const golden = "21" + "03" + "04" + "000000" + "09" + "02" + "c801" + "01" + "d24ec4f1a98c6e5b"
	if got := hex.EncodeToString([]byte(plan.Encode())); got != golden {
		t.Errorf("bytes changed:\n got %s\nwant %s", got, golden)
	}
	if got, err := DecodePlan(plan.Encode()); err != nil || !reflect.DeepEqual(got, plan) {
		t.Errorf("read as %+v, %v; want %+v", got, err, plan)
	}
}

func TestPlanFitsItsBound(t *testing.T) {
	plan := Plan{Named: true, Version: math.MaxUint64, Sources: math.MaxInt32, Routing: Routing{Run: math.MaxUint64, Epoch: -1, Since: -1}}
	for n := range uint64(maxPlanTopics) {
		plan = plan.With(Topic{ID: metadata.TopicID(n * (math.MaxUint64 / maxPlanTopics)), Partitions: metadata.MaxPartitions})
	}
	if n := len(plan.Encode()); n > MaxPlanBytes {
		t.Errorf("the largest plan takes %d bytes, the bound is %d", n, MaxPlanBytes)
	}
}

func FuzzDecodePlan(f *testing.F) {
	f.Add(Plan{Version: 300, Sources: 4}.With(Topic{ID: 9, Partitions: 200}).With(Topic{ID: 7, Partitions: 1}).Encode())
	f.Add("\x01\x00\x00\x00\x00\x00\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01\x01\x01\x01")
	f.Add(Plan{Named: true}.With(Topic{ID: 9, Name: "a", Partitions: 2}).Encode())
	f.Add("\x02")
	f.Fuzz(func(t *testing.T, encoded string) {
		plan, err := DecodePlan(encoded)
		if err != nil {
			if !errors.Is(err, ErrPlan) {
				t.Fatal(err)
			}
			return
		}
		if again := plan.Encode(); again != encoded {
			t.Fatalf("%x became %x", encoded, again)
		}
	})
}

// TestPlanned: topics are as the plan has them; others are taken into it, unless the attempt is closed.
func TestPlanned(t *testing.T) {
	topics := fakeTopics{"old": {ID: 1, Name: "old", Partitions: 8}, "new": {ID: 2, Name: "new", Partitions: 3}}
	plan := Plan{Version: 1}.With(Topic{ID: 1, Partitions: 2})
	open, closed := NewPlanned(topics, nil, plan, false), NewPlanned(topics, nil, plan, true)
	for name, p := range map[string]*Planned{"open": open, "closed": closed} {
		if got, err := p.Topic("old"); err != nil || got.Partitions != 2 {
			t.Errorf("%s: a planned topic is %+v, %v; want 2 partitions", name, got, err)
		}
		if _, err := p.Topic("none"); !errcode.Is(err, errcode.UnknownTopicOrPartition) {
			t.Errorf("%s: no such topic: %v", name, err)
		}
	}
	if got, err := open.Topic("new"); err != nil || got.Partitions != 3 {
		t.Errorf("another topic is %+v, %v; want 3 partitions", got, err)
	}
	topics["new"] = Topic{ID: 2, Name: "new", Partitions: 4}
	if got, err := open.Topic("new"); err != nil || got.Partitions != 3 {
		t.Errorf("grown during the attempt, it is %+v, %v; want 3 partitions", got, err)
	}
	if _, err := closed.Topic("new"); !errcode.Is(err, errcode.UnknownTopicOrPartition) {
		t.Errorf("another topic in a closed attempt: %v", err)
	}
	if got, want := open.Plan(), plan.With(Topic{ID: 2, Partitions: 3}); !reflect.DeepEqual(got, want) {
		t.Errorf("the plan is %+v, want %+v", got, want)
	}
	if got := closed.Plan(); !reflect.DeepEqual(got, plan) {
		t.Errorf("the plan of a closed attempt is %+v, want %+v", got, plan)
	}
}

// TestPlannedTooMany: a plan that would become too long has only what the attempt used; and an attempt that uses
// too many topics finds no more.
func TestPlannedTooMany(t *testing.T) {
	topics := fakeTopics{}
	var plan Plan
	for n := range maxPlanTopics + 1 {
		name := fmt.Sprint(n)
		topics[name] = Topic{ID: metadata.TopicID(n + 1), Name: name, Partitions: 1}
		if n < maxPlanTopics {
			plan = plan.With(topics[name])
		}
	}
	last := fmt.Sprint(maxPlanTopics)
	p := NewPlanned(topics, nil, plan, false)
	if _, err := p.Topic(last); err != nil {
		t.Fatal(err)
	}
	if got, want := p.Plan(), (Plan{}).With(topics[last]); !reflect.DeepEqual(got, want) {
		t.Errorf("the plan has %d topics, want the one that was used", len(got.topics))
	}
	for n := range maxPlanTopics - 1 {
		if _, err := p.Topic(fmt.Sprint(n)); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := p.Topic(fmt.Sprint(maxPlanTopics - 1)); !errcode.Is(err, errcode.InvalidRequest) {
		t.Errorf("one topic too many: %v", err)
	}
}

// TestRoutingRuns: a batch belongs to the run before it, unless its producer has another epoch, nothing is known of
// it, or the run has become long.
func TestRoutingRuns(t *testing.T) {
	batch := func(epoch int16, sequence int32) record.Batch {
		return recordtest.Build(t, recordtest.Sequence(9, epoch, sequence), recordtest.Values("a", "b")...)
	}
	first := Plan{}.For(batch(0, 10), 3).With(Topic{ID: 1, Partitions: 2})
	if first.Version != 3 || first.Routing.Run == 0 || first.Routing.Since != 10 {
		t.Fatalf("the first plan is %+v", first)
	}
	for name, tt := range map[string]struct {
		batch   record.Batch
		version uint64
		same    bool // run
		topics  bool // are kept
	}{
		"the next batch":      {batch(0, 12), 3, true, true},
		"the same batch":      {batch(0, 10), 3, true, true},
		"another version":     {batch(0, 12), 4, true, false},
		"another epoch":       {batch(1, 0), 3, false, false},
		"the end of the run":  {batch(0, 10+maxRun-2), 3, true, true},
		"behind the run":      {batch(0, 10+maxRun-1), 3, false, false},
		"from before the run": {batch(0, 5), 3, false, false},
	} {
		got := first.For(tt.batch, tt.version)
		_, kept := got.Partitions(1)
		if same := got.Routing == first.Routing; same != tt.same || kept != tt.topics || got.Version != tt.version {
			t.Errorf("%s: %+v, the same run %v, topics kept %v", name, got, same, kept)
		}
	}
	wrapping := Plan{}.For(batch(0, math.MaxInt32-1), 3)
	if got := wrapping.For(batch(0, 0), 3); got.Routing != wrapping.Routing {
		t.Error("a run ends where sequences wrap")
	}
}
