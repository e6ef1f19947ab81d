package metadata

import (
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
)

func TestSkipBelongsToOnePause(t *testing.T) {
	image := build(t, append(worldCommands(), AgreeVersion{Version: FlowVersion})...)
	halt := func() {
		d := image.Derivation("copy")
		image = applyTo(t, image, HaltDerivation{Name: "copy", Version: d.Version, Resumed: d.Resumed, Reason: "paused"})
	}
	skip := func(offset int64) AlterDerivation {
		d := image.Derivation("copy")
		return AlterDerivation{Name: "copy", Paused: new(false), Resumed: d.Resumed, Skip: &Skip{Offset: offset, Version: d.Version}}
	}
	first := skip(0)
	for offset := range int64(maxSkips + 1) {
		halt()
		image = applyTo(t, image, skip(offset))
	}
	if d := image.Derivation("copy"); d.Paused || len(d.Skips) != maxSkips || d.Skips[0].Offset != 1 || Needs(first) != FlowVersion {
		t.Errorf("paused is %v, the skips are %v, and they need version %d", d.Paused, d.Skips, Needs(first))
	}
	halt()
	if _, _, err := Apply(image, Entry{time.Now(), first}); !errcode.Is(err, errcode.VersionConflict) {
		t.Errorf("the skip of an earlier pause: %v", err)
	}
	image = applyTo(t, image, PutDerivation{Name: "copy", Topic: "orders", Output: "clean", Stages: stage("redact@1")})
	if got := len(image.Derivation("copy").Skips); got != maxSkips {
		t.Errorf("a new version has %d skips, which the replaced one may still need", got)
	}
	if got := applyTo(t, image, AlterDerivation{Name: "copy", StartFrom: "0"}).Derivation("copy").Skips; got != nil {
		t.Errorf("a replay keeps the skips %v", got)
	}
}
