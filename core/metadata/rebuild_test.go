package metadata

import (
	"bytes"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
)

func beginTotals(g RowGrouping) BeginRebuild {
	return BeginRebuild{Put: sumOfRows(g), StandIns: []StandIn{{Topic: "out"}}, StartFrom: StartEarliest}
}

func TestRebuildReplacesTheDerivationOnlyAtItsEnd(t *testing.T) {
	image := withRowTopics(t, 4, sumOfRows(byOwnKey), beginTotals(byCountry))
	old := image.Derivation("d")
	copied := old.Rebuild.Copy
	if again := applyTo(t, image, beginTotals(byCountry)); again != image {
		t.Fatal("the same definition has started another rebuild")
	}
	image = applyTo(t, image, AdvanceRebuild{ID: copied.ID, Attempt: 1, Claims: true})
	for _, phase := range rebuildPhases[1 : len(rebuildPhases)-1] {
		image = applyTo(t, image, AdvanceRebuild{ID: copied.ID, Attempt: 1, Phase: phase})
		stored, _ := image.Encode()
		restored, err := DecodeImage(stored)
		if err != nil {
			t.Fatal(err)
		}
		again, _ := restored.Encode()
		tail := restored.DerivationByID(copied.Shuffle.ID)
		if !bytes.Equal(stored, again) || !tail.IsCopy() || tail.Held != RebuildDraining.Before(phase) ||
			restored.DerivationByID(old.ID).Rests() != (phase != RebuildBuilding) {
			t.Fatalf("%s: the restored derivation is %+v", phase, restored.Derivation("d"))
		}
		if _, _, err := Apply(image, Entry{noon, CancelRebuild{Name: "d"}}); (err != nil) != (phase == RebuildWriting) {
			t.Fatalf("%s: cancel: %v", phase, err)
		}
	}
	image = applyTo(t, image, AdvanceRebuild{ID: copied.ID, Attempt: 2, Claims: true})
	if _, _, err := Apply(image, Entry{noon, AdvanceRebuild{ID: copied.ID, Attempt: 1, Phase: RebuildDone}}); !errcode.Is(err, errcode.VersionConflict) {
		t.Fatalf("a superseded attempt finishes with %v", err)
	}
	image = applyTo(t, image, AdvanceRebuild{ID: copied.ID, Attempt: 2, Phase: RebuildDone})
	d := image.Derivation("d")
	if d.ID != copied.ID || d.Version != old.Version+1 || d.IsCopy() || d.Held || d.HeldTail || d.Rebuild != nil ||
		image.DerivationByID(old.ID) != nil || image.Topic(copied.StandInFor("out")) != nil {
		t.Fatalf("the derivation is %+v", d)
	}
}

func TestStandInOutlivesItsRebuildUntilItIsRead(t *testing.T) {
	begin := func(name, source, output string) BeginRebuild {
		return BeginRebuild{
			Put:      PutDerivation{Name: name, Topic: source, Output: output, Stages: []Stage{{Module: "filter"}}},
			StandIns: []StandIn{{Topic: output, Events: true}}, StartFrom: StartEarliest, Follows: true,
		}
	}
	writer, reader := begin("writer", "in", "out"), begin("reader", "out", "last")
	reader.Backfills = true
	writer.Others = []BeginRebuild{reader}
	image := withRowTopics(t, 1, CreateTopic{Name: "last"}, writer.Put, reader.Put, writer)
	first, second := image.Derivation("writer").Latest(), image.Derivation("reader").Latest()
	if !second.AwaitsBackfill() || len(image.Running()) != 3 || image.Derivation("reader").Rebuild.Cause != first.ID {
		t.Fatalf("the reader's copy is %+v", second)
	}
	if applyTo(t, image, DeleteDerivation{Name: "writer"}).Derivation("reader").Rebuild != nil {
		t.Fatal("the reader waits for a derivation that was deleted")
	}

	standIn := first.StandInFor("out")
	image = applyTo(t, image, AdvanceRebuild{ID: first.ID, Phase: RebuildWriting},
		AdvanceRebuild{ID: first.ID, Phase: RebuildDone, Ends: map[string][]int64{"out": {7}}})
	stored, _ := image.Encode()
	image, err := DecodeImage(stored)
	if err != nil {
		t.Fatal(err)
	}
	if c := image.DerivationByID(second.ID); c.Topic != standIn || c.Backfill.Ends[0] != 7 || image.Topic(standIn) == nil ||
		!image.Derivation("writer").Superseded {
		t.Fatalf("the reader's copy is %+v", c)
	}
	for _, end := range []Command{AdvanceRebuild{ID: second.ID, Backfilled: true}, CancelRebuild{Name: "reader"}, DeleteDerivation{Name: "reader"}} {
		if applyTo(t, image, end).Topic(standIn) != nil {
			t.Errorf("the stand-in remains after %+v", end)
		}
	}
}
