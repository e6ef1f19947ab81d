package metadata

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/metadata/flow"
)

func historyImage(t *testing.T) *Image {
	t.Helper()
	return applyTo(t, NewImage(), AgreeVersion{Version: FlowVersion},
		CreateTopic{Name: "in"}, CreateTopic{Name: "mid"}, CreateTopic{Name: "out"},
		AddModule{Name: "m", SHA256: strings.Repeat("a", 64), Size: 1, ABI: "wasmill-v1"})
}

func TestFormerWritersLastAsLongAsTheirRecords(t *testing.T) {
	first := func(config string) PutDerivation {
		return PutDerivation{Name: "a", Topic: "in", Output: "mid", Stages: []Stage{{Module: "m", Encode: "json", Config: []byte(config)}}}
	}
	image := historyImage(t)
	for _, step := range []struct {
		command Command
		want    int
	}{
		{first(`{"fields":["x"],"key":"one"}`), 0},
		{PutDerivation{Name: "b", Topic: "mid", Output: "out", Stages: []Stage{{Module: "m"}}}, 0},
		{first(`{"fields":["x"],"key":"two"}`), 0},
		{first(`{"fields":["y"]}`), 1},
		{DeleteDerivation{Name: "a"}, 2},
		{DeleteDerivation{Name: "b"}, 3},
		{DeleteTopic{Name: "in"}, 3},
		{DeleteTopic{Name: "mid"}, 3},
		{DeleteTopic{Name: "out"}, 0},
	} {
		image = applyTo(t, image, step.command)
		encoded, err := image.Encode()
		if err != nil {
			t.Fatal(err)
		}
		decoded, err := DecodeImage(encoded)
		if err != nil {
			t.Fatal(err)
		}
		got := decoded.FormerWriters()
		if len(got) != step.want || !reflect.DeepEqual(decoded.history, image.history) {
			t.Fatalf("after %+v: %+v, want %d writers", step.command, got, step.want)
		}
		if len(got) > 0 && (string(got[0].Stages[0].Config) != `{"fields":["x"]}` || got[0].Input.Subject != "in-value") {
			t.Fatalf("after %+v: %+v", step.command, got[0])
		}
	}
}

func TestAStageKeepsTheTimeOfItsConfiguration(t *testing.T) {
	image, start := historyImage(t), time.Unix(1000, 0)
	kept, changed := Stage{Module: "m", Config: []byte(`{"a":1}`)}, Stage{Module: "m", Config: []byte(`{"a":2}`)}
	for i, stages := range [][]Stage{{kept}, {changed, kept}, {kept, changed}} {
		var err error
		put := PutDerivation{Name: "d", Topic: "in", Output: "out", Stages: stages}
		if image, _, err = Apply(image, Entry{At: start.Add(time.Duration(i) * time.Second), Command: put}); err != nil {
			t.Fatal(err)
		}
	}
	h, n := image, flow.Derivation.Named("d")
	if a, b := h.ConfiguredAt(n, kept), h.ConfiguredAt(n, changed); !a.Equal(start) || b.Sub(a) != time.Second {
		t.Errorf("configured at %v and %v", a, b)
	}
	if at := h.ConfiguredAt(n, Stage{Module: "m"}); !at.IsZero() {
		t.Errorf("another stage was configured at %v", at)
	}
}
