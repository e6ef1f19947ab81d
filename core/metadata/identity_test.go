package metadata

import (
	"slices"
	"testing"
	"time"
)

func TestExtendedUserNameNeedsItsCommandVersion(t *testing.T) {
	plain := PutUser{Name: "ann@example.org"}
	if _, err := plain.apply(NewImage(), time.Time{}); err == nil {
		t.Error("a command that earlier releases refused was applied")
	}
	extended := PutUser{Name: plain.Name, Extended: true}
	if build(t, extended).Access().User(plain.Name) == nil || Needs(extended) != WatermarkVersion {
		t.Errorf("the user is missing, or needs version %d", Needs(extended))
	}
}

func TestRecreatedViewKeepsItsFirstVersion(t *testing.T) {
	old := build(t, worldCommands()...).Views()[0]
	again := PutView{Name: old.Name, Topic: old.Topic, Stages: old.Stages, ReusesName: true}
	changed := again
	changed.Stages = append(slices.Clone(old.Stages), old.Stages...)
	commands := []Command{DeleteView{Name: old.Name}, again, changed}
	v := build(t, append(worldCommands(), commands...)...).View(old.Name)
	if v.FirstVersion != old.Version+1 || v.Version != old.Version+2 || Needs(again) != WatermarkVersion {
		t.Errorf("the view is %+v, and needs version %d", v, Needs(again))
	}
	checkLater(t, snapshotSeventh, "image-v7-view.golden", commands...)
}
