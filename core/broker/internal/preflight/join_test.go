package preflight_test

import (
	"testing"

	"github.com/wasmill/wasmill/core/api"
)

// join returns the warnings of a derivation that joins a by one key and b by another, and processes no records.
func (f fixture) join(keyOfA, keyOfB string, stage api.Stage) []string {
	f.t.Helper()
	d, _, err := f.PutDerivation(f.ctx, "d", api.DerivationSpec{
		Inputs: []api.DerivationInput{{Topic: "a", Key: keyOfA}, {Topic: "b", Key: keyOfB}},
		Output: "out", StartFrom: api.StartLatest, Stages: []api.Stage{stage},
	}, nil)
	f.check(err)
	f.check(f.DeleteDerivation(f.ctx, "d", nil))
	return d.Warnings
}

func TestJoinKeysAreComparedWithTheSchemas(t *testing.T) {
	f := start(t)
	join := f.plugin("join")(`{"within":"1s"}`, false)
	for _, name := range []string{"a", "b", "out"} {
		f.topic(name)
	}
	ofA := f.register("a-value", "id")
	f.register("b-value", "ref")
	f.want(f.join("value.id", "value.ref", join))
	f.want(f.join("key", "value.id", join), `^input b: stage 0 .*no field "value.id".*ref`)
	f.produce("a", ofA)
	f.produce("b", `{"ref":"x"}`) // a join takes values with and without a schema
	f.want(f.join("value.id", "value.ref", join))
}
