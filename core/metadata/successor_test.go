package metadata

import (
	"strings"
	"testing"
)

// recoverImage returns the first image after a recovery, as a broker reads it.
func recoverImage(t *testing.T, image *Image) *Image {
	t.Helper()
	next, err := Successor(image, "next", image.Brokers(), image.Topics())
	if err == nil {
		next, err = DecodeImage(encode(t, Lineage{next}.Recovered(image)))
	}
	if err != nil {
		t.Fatal(err)
	}
	return next
}

func applyTo(t *testing.T, image *Image, commands ...Command) *Image {
	t.Helper()
	for _, c := range commands {
		var err error
		if image, _, err = Apply(image, Entry{noon, c}); err != nil {
			t.Fatalf("%+v: %v", c, err)
		}
	}
	return image
}

// changeEveryKind gives each kind of resource a new version, which differs by digit.
func changeEveryKind(digit string) []Command {
	stages := []Stage{{Module: "m", Config: []byte(digit)}}
	return []Command{
		AddModule{Name: "m", SHA256: strings.Repeat(digit, 64), Size: 1, ABI: "wasmill-v1"},
		SetPipeline{Topic: "in", Stages: stages},
		PutView{Name: "v", Topic: "in", Stages: stages},
		PutDerivation{Name: "d", Topic: "in", Output: "out", Stages: stages},
		PutConnector{Kind: "sink", Name: "s", Spec: []byte(`{"n":` + digit + `}`)},
	}
}

func versionsOfEveryKind(i *Image) [5]uint64 {
	return [5]uint64{
		uint64(i.Module("m", 0).Version), i.Pipeline("in").Version, i.View("v").Version, i.Derivation("d").Version,
		Connectors{i}.Get("sink", "s").Version,
	}
}

func TestRecoverySkipsVersions(t *testing.T) {
	for name, test := range map[string]struct {
		agreed   int
		survives []Command
		want     [3]uint64 // after a recovery, after another change, and after another recovery
	}{
		"a known name":                     {CustodyVersion, changeEveryKind("1"), [3]uint64{1002, 1003, 2004}},
		"a known name in an older format":  {TierVersion, changeEveryKind("1"), [3]uint64{1002, 1003, 2004}},
		"a lost name":                      {CustodyVersion, nil, [3]uint64{1001, 1002, 2003}},
		"a lost name, as older brokers do": {TierVersion, nil, [3]uint64{1, 2, 1003}},
	} {
		t.Run(name, func(t *testing.T) {
			image := build(t, AgreeVersion{Version: test.agreed}, CreateTopic{Name: "in"}, CreateTopic{Name: "out"})
			image = applyTo(t, image, test.survives...)
			for step, want := range test.want {
				if step != 1 {
					image = recoverImage(t, image)
				}
				image = applyTo(t, image, changeEveryKind(string(rune('2'+step)))...)
				if got := versionsOfEveryKind(image); got != [5]uint64{want, want, want, want, want} {
					t.Errorf("step %d gives the versions %d, want %d", step, got, want)
				}
			}
			if n := (Lineage{image}).Recoveries(); n != 2 {
				t.Errorf("%d recoveries are counted", n)
			}
		})
	}
}

// Partitions may still hold the positions of a lost sink, the state of a lost stage, and the queue of a lost view.
func TestRecoveryReusesNoIdentity(t *testing.T) {
	survivor := build(t, CreateTopic{Name: "in"}, CreateTopic{Name: "out"}, changeEveryKind("1")[0], changeEveryKind("1")[3])
	changes := []Command{
		AgreeVersion{Version: CustodyVersion},
		PutConnector{Kind: "sink", Name: "s", Spec: []byte(`{}`)},
		PutDerivation{Name: "d", Topic: "in", Output: "out", Stages: []Stage{{Module: "n"}}, Stateful: []string{"n@1"}},
	}
	stateful := changeEveryKind("2")[0].(AddModule)
	stateful.Name = "n"
	survivor = applyTo(t, survivor, stateful)
	lost, next := applyTo(t, survivor, changes...), applyTo(t, recoverImage(t, survivor), changes...)
	if id := (Connectors{next}).Get("sink", "s").ID; id == (Connectors{lost}).Get("sink", "s").ID {
		t.Errorf("connector id %d is reused", id)
	}
	if name := next.Derivation("d").Stages[0].StateName; name == lost.Derivation("d").Stages[0].StateName {
		t.Errorf("state name %q is reused", name)
	}
	if !(PutView{Name: "v"}).NameWasUsed(next) {
		t.Error("a new view would continue a lost view of its name")
	}
}
