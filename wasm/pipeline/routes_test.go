package pipeline

import (
	"testing"

	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// "c" copies the record to partition 2 of wasmtest.CommandTopic, which no stage here lists.
func TestImplicitRoutes(t *testing.T) {
	const to = wasmtest.CommandTopic
	f := newFixture(t, nil)
	for name, c := range map[string]struct {
		spec    Spec
		dead    string
		allowed bool
	}{
		"another topic":         {Spec{Topic: "t"}, "dead", false},
		"the own topic":         {Spec{Topic: to}, "dead", true},
		"the dead-letter topic": {Spec{Topic: "t"}, to, true},
		"a derivation's output": {Spec{Place: abi.PlaceDerivation, Topic: "t", Output: to}, "dead", true},
		"a derivation's source": {Spec{Place: abi.PlaceDerivation, Topic: to, Output: "t"}, "dead", false},
	} {
		c.spec.Stages = f.commands(1, abi.OnErrorDeadLetter)
		c.spec.Stages[0].DeadLetterTopic, c.spec.Stages[0].MayRoute = c.dead, func(string) bool { return false }
		p, err := Compile(t.Context(), f.engine, f.shelf, c.spec)
		if err != nil {
			t.Fatal(err)
		}
		in := input("c")
		in.Topic = c.spec.Topic
		if v := mustRun(t, p, in).Verdicts[0]; v.Failed == c.allowed {
			t.Errorf("%s: %+v", name, v)
		}
		p.Close()
	}
}
