package metadata

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
)

// counting returns an image with a stateful derivation of a topic with two partitions.
func counting(t *testing.T, link *TopicLink, g Grouping) *Image {
	t.Helper()
	return applyTo(t, NewImage(), AgreeVersion{Version: FlowVersion},
		PutConnector{Kind: "link", Name: "east", Spec: []byte(`{}`)},
		CreateTopic{Name: "in", Partitions: 2, Link: link}, CreateTopic{Name: "out"},
		AddModule{Name: "count", SHA256: strings.Repeat("a", 64), Size: 1, ABI: "wasmill-v1"},
		PutDerivation{Name: "d", Topic: "in", Output: "out", Stages: []Stage{{Module: "count"}}, Stateful: []string{"count@1"}, Grouping: &g})
}

func TestStepsSurviveASnapshot(t *testing.T) {
	image := counting(t, nil, Grouping{By: "value.a", Stateful: true, Regroups: true})
	image = applyTo(t, image, AlterTopic{Name: "in", Partitions: 3})
	encoded, err := image.Encode()
	if err != nil {
		t.Fatal(err)
	}
	decoded, err := DecodeImage(encoded)
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range image.Derivation("d").Steps() {
		if got := decoded.DerivationByID(step.ID); !reflect.DeepEqual(got, step) {
			t.Errorf("step %d is %+v, want %+v", step.ID, got, step)
		}
	}
	if tail := decoded.DerivationByID(2); !decoded.Topic("in").Grown() || decoded.Topic(tail.Topic).Partitions != 2 {
		t.Errorf("the source is %+v, and the tail reads %+v", decoded.Topic("in"), decoded.Topic(tail.Topic))
	}
}

func TestGrowthProtectsState(t *testing.T) {
	byKey := Grouping{By: GroupByKey, Stateful: true}
	_, _, err := Apply(counting(t, nil, byKey), Entry{At: time.Now(), Command: AlterTopic{Name: "in", Partitions: 3}})
	if !errcode.Is(err, errcode.InvalidPartitions) {
		t.Errorf("by a user: %v", err)
	}
	image := applyTo(t, counting(t, &TopicLink{ID: 1, Name: "east", Source: "c/t"}, byKey), AlterTopic{Name: "in", Partitions: 3, Linked: 1})
	if d := image.Derivation("d"); !d.Paused || !strings.Contains(d.Halted, "replay") {
		t.Errorf("by a link: %+v", d)
	}
	image = applyTo(t, image, AlterDerivation{Name: "d", StartFrom: StartEarliest, Grouping: &byKey})
	if d := image.Derivation("d"); d.Paused || d.Shuffle == nil {
		t.Errorf("after the replay: %+v", d)
	}
}

func TestKeylessRecordsAreGatheredUnlessTheyMayHaveState(t *testing.T) {
	note := func(c NoteStrays) NoteStrays {
		c.ID, c.Version = 1, 1
		return c
	}
	byKey := Grouping{By: GroupByKey, Stateful: true}
	for _, c := range []struct {
		name     string
		grouping Grouping
		notes    []Command
		gathers  bool
	}{
		{"by key", byKey, []Command{note(NoteStrays{Keyless: true})}, true},
		{"foreign", byKey, []Command{note(NoteStrays{Foreign: true}), note(NoteStrays{Keyless: true})}, true},
		{"unchecked", Grouping{}, []Command{note(NoteStrays{Fed: true})}, false},
	} {
		image := applyTo(t, counting(t, nil, c.grouping), c.notes...)
		s := image.Derivation("d").Shuffle
		if extra := image.Topic(s.Topic()).Partitions > s.Inherited; s.Gathers != c.gathers || extra != c.gathers {
			t.Errorf("%s: %+v into %d partitions", c.name, s, image.Topic(s.Topic()).Partitions)
		}
	}
}
