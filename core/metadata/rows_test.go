package metadata

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/wasm/abi"
)

var (
	byCountry = RowGrouping{Stage: 1, By: "value.country"}
	byOwnKey  = RowGrouping{Stage: 1, By: GroupByKey, KeepsKeys: true}
)

// sumOfRows returns the command for a filter and a total of the rows of topic "in".
func sumOfRows(g RowGrouping) PutDerivation {
	return PutDerivation{
		Name: "d", Topic: "in", Output: "out", Stages: []Stage{{Module: "filter"}, {Module: "sum"}}, Stateful: []string{"sum@1"},
		Reading: ReadsRows, Rows: &g, Retire: true,
	}
}

func withRowTopics(t *testing.T, partitions int32, commands ...Command) *Image {
	t.Helper()
	image := applyTo(t, NewImage(), AgreeVersion{Version: DefaultsVersion},
		CreateTopic{Name: "in", Partitions: partitions}, CreateTopic{Name: "out"},
		AddModule{Name: "filter", SHA256: strings.Repeat("a", 64), Size: 1, ABI: "wasmill-v1"},
		AddModule{Name: "sum", SHA256: strings.Repeat("b", 64), Size: 1, ABI: "wasmill-v1"})
	return applyTo(t, image, commands...)
}

// tailPartitions returns 0 if derivation "d" is not repartitioned.
func tailPartitions(image *Image) int32 {
	if s := image.Derivation("d").Shuffle; s != nil {
		return image.Topic(s.Topic()).Partitions
	}
	return 0
}

func TestRowsAreRepartitionedOnlyIfTheyMustMeet(t *testing.T) {
	scattered := byOwnKey
	scattered.Scattered = true
	for name, c := range map[string]struct {
		partitions, want int32
		commands         []Command
	}{
		"one partition":    {1, 0, []Command{sumOfRows(byCountry)}},
		"kept keys":        {3, 0, []Command{sumOfRows(byOwnKey)}},
		"groups":           {3, 3, []Command{sumOfRows(byCountry)}},
		"no aggregate":     {3, 3, []Command{sumOfRows(RowGrouping{Stage: 2, By: GroupByKey})}},
		"scattered keys":   {3, 1, []Command{sumOfRows(scattered)}},
		"moved keys":       {1, 1, []Command{AlterTopic{Name: "in", Partitions: 3, Ends: []int64{1}}, sumOfRows(byOwnKey)}},
		"grown when empty": {1, 0, []Command{AlterTopic{Name: "in", Partitions: 3, Ends: []int64{0}}, sumOfRows(byOwnKey)}},
		"grows when empty": {1, 3, []Command{sumOfRows(byCountry), AlterTopic{Name: "in", Partitions: 3, Ends: []int64{0}}}},
	} {
		image := withRowTopics(t, c.partitions, c.commands...)
		if got := tailPartitions(image); got != c.want {
			t.Errorf("%s: the tail has %d partitions, want %d", name, got, c.want)
		}
		encoded, _ := image.Encode()
		decoded, err := DecodeImage(encoded)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		d := image.Derivation("d")
		for _, step := range d.Steps() {
			if !step.OnRows() || !step.KeepsState(image) || step.StateID() != step.ID || !reflect.DeepEqual(decoded.DerivationByID(step.ID), step) {
				t.Errorf("%s: a step is %+v", name, step)
			}
		}
		if d.Shuffle != nil && d.Shuffle.Orders(d.Stages) {
			t.Errorf("%s: the rules of events apply to %+v", name, d)
		}
		if spread := image.Topic("in").Partitions > 1 && c.want != 1; d.ChecksStrays() != spread {
			t.Errorf("%s: whether it looks for keys in several partitions is not %v", name, spread)
		}
	}
}

func TestRowsPauseOnceNoPartitionerExplainsTheirKeys(t *testing.T) {
	ruleOut := func(p Partitioners) Command { return NoteStrays{ID: 1, Version: 1, RuledOut: p} }
	if d := withRowTopics(t, 3, sumOfRows(byCountry), ruleOut(Murmur2|FNV1a)).Derivation("d"); d.Paused {
		t.Errorf("one partitioner remains: %+v", d)
	}
	if d := withRowTopics(t, 3, sumOfRows(byCountry), ruleOut(Murmur2|FNV1a), ruleOut(CRC32)).Derivation("d"); !d.Paused || !d.NeedsSingleTail() {
		t.Errorf("none remains: %+v", d)
	}
}

func TestAddedPartitionsMustNotMoveRows(t *testing.T) {
	grow := Entry{At: time.Unix(1, 0), Command: AlterTopic{Name: "in", Partitions: 3, Ends: []int64{0, 5}}}
	for _, g := range []RowGrouping{byOwnKey, byCountry} {
		if _, _, err := Apply(withRowTopics(t, 2, sumOfRows(g)), grow); !errcode.Is(err, errcode.InvalidPartitions) {
			t.Errorf("by %q: %v", g.By, err)
		}
	}
	if _, _, err := Apply(withRowTopics(t, 2, sumOfRows(RowGrouping{Stage: 1})), grow); err != nil {
		t.Errorf("with a single tail: %v", err)
	}
}

func TestChangedResultsOfRowsNeedARebuild(t *testing.T) {
	image := withRowTopics(t, 2, sumOfRows(byCountry))
	config := []byte(`{"a":1}`)
	for name, c := range map[string]struct {
		change                func(*PutDerivation)
		inPlace, inPlaceMixed bool
	}{
		"on_error":     {func(c *PutDerivation) { c.Stages[0].OnError = abi.OnErrorDrop }, true, true},
		"limits":       {func(c *PutDerivation) { c.Stages[1].Limits.FuelPerRecord = 1 << 20 }, true, true},
		"filter":       {func(c *PutDerivation) { c.Stages[0].Config = config }, false, true},
		"no filter":    {func(c *PutDerivation) { c.Stages, c.Rows.Stage = c.Stages[1:], 0 }, false, true},
		"aggregate":    {func(c *PutDerivation) { c.Stages[1].Config = config }, false, false},
		"empty totals": {func(c *PutDerivation) { c.Stages[1].ID = "a"; c.Restart = []string{"sum"} }, false, false},
		"partitioning": {func(c *PutDerivation) { c.Stages[0].Config, c.Rows.By = config, "" }, false, false},
		"events":       {func(c *PutDerivation) { c.Reading, c.Rows = ReadsEvents, nil }, false, false},
	} {
		for mixed, want := range map[bool]bool{false: c.inPlace, true: c.inPlaceMixed} {
			put := sumOfRows(byCountry)
			put.Mixed = mixed
			c.change(&put)
			_, r, err := Apply(image, Entry{At: time.Unix(1, 0), Command: put})
			if want && (err != nil || r.Derivation.Shuffle.Stage != put.Rows.Stage) || !want && !NeedsRebuild(err) {
				t.Errorf("%s, mixed %v: %+v, %v", name, mixed, r.Derivation, err)
			}
		}
	}
	if _, _, err := Apply(image, Entry{Command: AlterDerivation{Name: "d", StartFrom: StartEarliest}}); !NeedsRebuild(err) {
		t.Errorf("a replay: %v", err)
	}
}

func TestEventsCanBeAcceptedButNotLeftInPlace(t *testing.T) {
	put := sumOfRows(byOwnKey)
	put.Reading, put.Rows = "", nil
	image := withRowTopics(t, 1, put)
	if _, _, err := Apply(image, Entry{Command: sumOfRows(byOwnKey)}); !NeedsRebuild(err) {
		t.Errorf("rows in place of events: %v", err)
	}
	put.Reading = ReadsEvents
	if d := applyTo(t, image, put).Derivation("d"); d.Reading != ReadsEvents || d.Version != 1 {
		t.Errorf("after naming events: %+v", d)
	}
}

func TestNewStagesOfAJoinNeedTheMembersThatItHasKept(t *testing.T) {
	keeping := func(members ...string) PutDerivation {
		g := byCountry
		g.Members = members
		return sumOfRows(g)
	}
	for _, c := range []struct {
		old, next PutDerivation
		inPlace   bool
	}{
		{keeping("a", "b"), keeping("a"), true}, {keeping(), keeping("a"), true},
		{keeping("a"), keeping("a", "b"), false}, {keeping("a"), keeping(), false},
	} {
		c.next.Mixed, c.next.Stages[0].Config = true, []byte(`{"a":1}`)
		_, r, err := Apply(withRowTopics(t, 2, c.old), Entry{At: time.Unix(1, 0), Command: c.next})
		if c.inPlace && (err != nil || !reflect.DeepEqual(r.Derivation.Rows.Members, c.old.Rows.Members)) || !c.inPlace && !NeedsRebuild(err) {
			t.Errorf("from %q to %q: %+v, %v", c.old.Rows.Members, c.next.Rows.Members, r.Derivation, err)
		}
	}
}
