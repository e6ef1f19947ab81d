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
