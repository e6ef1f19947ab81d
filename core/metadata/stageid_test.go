package metadata

import (
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/wasm/abi"
)

// putStages reads stages of the form MODULE[:CONFIG[:ID]]. Version 2 of redact is the only module that keeps state. The
// prefix "old" makes a command that predates stage ids, and "restart" one that ends the state named redact.
func putStages(text string) PutDerivation {
	c := PutDerivation{Name: "d", Topic: "orders", Output: "clean", Retire: true}
	text, old := strings.CutPrefix(text, "old ")
	text, restart := strings.CutPrefix(text, "restart ")
	if restart {
		c.Restart = []string{"redact"}
	}
	if !old {
		c.Stateful = []string{"redact@2"}
	}
	for field := range strings.FieldsSeq(text) {
		parts := append(strings.Split(field, ":"), "", "")
		module := strings.Replace(parts[0], "R", "redact", 1)
		c.Stages = append(c.Stages, Stage{Module: module, Config: []byte(parts[1]), ID: parts[2]})
	}
	return c
}

func TestStateFollowsTheStage(t *testing.T) {
	for _, tt := range []struct{ name, versions, want string }{
		{"creation", "R:1 spare R:2", "R=R = R#2=R#2"},
		{"creation with ids", "R:1 R:2:redact spare::s", "R#2=R#2 R=R s="},
		{"insertion", "R:1 > R:2 R:1", "R#2=R#2@1 R=R"},
		{"removal", "R:1 R:2 > R:2", "R#2=R#2"},
		{"reordering", "R:1 R:2 > R:2 R:1", "R#2=R#2 R=R"},
		{"new config", "R:1 R:2 > R:3 R:1", "R#2=R#2 R=R"},
		{"equal stages", "R:1 R:1 > spare R:1 R:1", "= R=R R#2=R#2"},
		{"added again", "R:1 > spare > R:1", "R=R"},
		{"added again with its id", "R:1:a > spare > spare spare > R:1:a", "a=a"},
		{"added again twice", "R:1 > spare > R:1 R:1", "R=R R#2=R#2@2"},
		{"added again in place of another", "R:1 R:2 > R:2 > R:1", "R=R"},
		{"added again, before ids", "old R:1 > spare > R:1", "R=R"},
		{"added after a removal", "R:1 > spare > R:2", "R=R@2"},
		{"id of a removed stage", "R:1:a > spare > R:2:a", "a=a@2"},
		{"config of a removed stage", "R:1:a > spare > R:1:b", "b=b@2"},
		{"ids override configs", "R:1:a R:2:b > R:1:b R:2:a", "b=b a=a"},
		{"omitted id", "R:1:a > R:2", "a=a"},
		{"changed id", "R:1:a > R:1:b", "b=b@1"},
		{"first id", "R:1 > R:1:a", "a=R"},
		{"new stage with an id", "R:1 > R:2:a", "a=a@1"},
		{"id of another module", "spare::a > R:1:a", "a=a@1"},
		{"stateless stages", "spare:1 spare:2 R > spare:3 spare:4 R", "= = R=R"},
		{"before ids", "old R:1 R:2 > R:2", "R#2=R#2"},
		{"before ids, by id", "old R:1 R:2 > R:3:redact#2 R:4:redact", "R#2=R#2 R=R"},
		{"before ids, stateless version", "old R@1 R:1 > R:2", "R=R"},
		{"before ids, removed", "old R:1 > old spare > R:1", "R=R@2"},
		{"restart", "R:1 R:2 > restart R:3 R:2", "R=R@1 R#2=R#2"},
		{"restart, before ids", "old R:1 > restart R:2", "R=R@1"},
		{"restart undone", "R:1 > restart R:2 > R:1", "R=R@1"},
		{"two new configs", "R:1 R:2 > R:3 R:4", "in order: redact, redact#2"},
		{"one of two remains", "R:1 R:2 > R:3", "ambiguous"},
		{"one becomes two", "R:1 > R:2 R:3", "ambiguous"},
		{"one of two equal stages remains", "R:1 R:1 > R:1", "ambiguous"},
		{"repeated id", "R:1:a R:2:a", "an earlier stage has the id"},
		{"inherited id is taken", "R:1:a > spare::a R:1", "an earlier stage has the id"},
		{"invalid id", "R:1:a@1", "is invalid"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			image, last := world(t), PutDerivation{}
			for version := range strings.SplitSeq(tt.versions, " > ") {
				var err error
				last = putStages(version)
				if image, _, err = Apply(image, Entry{noon, last}); err != nil {
					if !errcode.Is(err, errcode.InvalidPipeline) || !strings.Contains(err.Error(), tt.want) {
						t.Fatalf("got %v, want %s", err, tt.want)
					}
					return
				}
			}
			var got []string
			stored := image.Derivation("d").Stages
			for _, s := range stored {
				got = append(got, strings.ReplaceAll(s.ID+"="+s.StateName, "redact", "R"))
			}
			if !slices.Equal(got, strings.Fields(tt.want)) {
				t.Errorf("ids and state names are %v, want %s", got, tt.want)
			}
			for _, stages := range [][]Stage{last.Stages, stored} {
				last.Stages = stages
				if _, r, err := Apply(image, Entry{noon, last}); err != nil || r.Changed {
					t.Errorf("repeating %+v: changed=%v, %v", stages, r.Changed, err)
				}
			}
		})
	}
}

func TestUnchangedStagesNeedNoIDs(t *testing.T) {
	image := build(t, append(worldCommands(), putStages("old R:1 R:2"))...)
	if _, r, err := Apply(image, Entry{noon, putStages("R:1 R:2")}); err != nil || r.Changed {
		t.Errorf("changed=%v, %v", r.Changed, err)
	}
}

func TestConfigsMatchInAnyMemberOrder(t *testing.T) {
	first, second := putStages("R R"), putStages("R R")
	first.Stages[0].Config, first.Stages[1].Config = []byte(`{"a":1,"b":2}`), []byte(`{"a":2,"b":1}`)
	second.Stages[0].Config, second.Stages[1].Config = []byte(`{"b":1,"a":2}`), []byte(`{"b":2,"a":1}`)
	if s := build(t, append(worldCommands(), first, second)...).Derivation("d").Stages; s[0].StateName != "redact#2" {
		t.Errorf("got %+v", s)
	}
}

func TestOnlyDerivationsHaveStageIDs(t *testing.T) {
	for _, place := range []abi.Place{abi.PlaceWrite, abi.PlaceView} {
		if _, err := world(t).ResolveStages(place, "orders", putStages("R::a").Stages); !errcode.Is(err, errcode.InvalidPipeline) {
			t.Errorf("%v: %v", place, err)
		}
	}
}

func TestIdleTimeout(t *testing.T) {
	put := func(name string, ms int64) PutDerivation {
		return PutDerivation{Name: name, Topic: "orders", Output: "clean", Stages: stage("redact"), IdleTimeoutMS: ms, DefaultIdleTimeoutMS: 30}
	}
	image := world(t)
	for n, step := range []struct {
		command PutDerivation
		want    int64
		version uint64
	}{
		{put("copy", 0), 0, 1}, // it predates the setting
		{put("d", 0), 30, 1}, {put("d", 5), 5, 2}, {put("d", 0), 5, 2}, {put("d", 5), 5, 2}, {put("d", -1), -1, 3}, {put("d", 0), -1, 3},
	} {
		next, r, err := Apply(image, Entry{noon, step.command})
		if err != nil || r.Derivation.IdleTimeoutMS != step.want || r.Derivation.Version != step.version {
			t.Fatalf("step %d: %+v, %v", n, r.Derivation, err)
		}
		image = next
	}
	for _, ms := range []int64{IdleTimeoutAuto - 1, maxIdleTimeoutMS + 1} {
		if _, _, err := Apply(image, Entry{noon, put("d", ms)}); !errcode.Is(err, errcode.InvalidRequest) {
			t.Errorf("%d ms: %v", ms, err)
		}
	}
}

func TestWatermarkVersionFormat(t *testing.T) {
	idle, paused := putStages("old spare"), putStages("old spare")
	idle.IdleTimeoutMS, paused.Stages[0].OnError = -1, abi.OnErrorPause
	for _, c := range []PutDerivation{idle, paused, putStages("R"), putStages("old spare::a")} {
		replaced := build(t, append(worldCommands(), c, putStages("old spare:1"))...)
		if needs, version := Needs(c), encode(t, replaced)[8]; needs != WatermarkVersion || version != snapshotSeventh {
			t.Errorf("%+v needs format version %d and image version %d", c, needs, version)
		}
	}
	replayed := build(t, append(worldCommands(), AgreeVersion{Version: WatermarkVersion}, AlterDerivation{Name: "copy", StartFrom: "0"})...)
	if version := encode(t, replayed)[8]; version != snapshotSeventh {
		t.Errorf("a first id has image version %d", version)
	}
	checkLater(t, snapshotSeventh, "image-v7.golden", idle, putStages("R:1:a"), paused)
}
