package metadata

import "testing"

func setAllWrites(module string, all *bool) SetPipeline {
	return SetPipeline{Topic: "orders", Stages: []Stage{{Module: module}}, Retire: true, AllWrites: all}
}

func TestAllWritesFormat(t *testing.T) {
	for _, all := range []bool{false, true} {
		if needs := Needs(setAllWrites("redact", &all)); needs != StateVersion {
			t.Errorf("all_writes=%v needs version %d", all, needs)
		}
	}
	checkLater(t, snapshotSixth, "image-v6.golden", setAllWrites("redact", ptr(true)), setAllWrites("redact@1", nil))
}

func TestAllWritesStaysUntilItIsRemoved(t *testing.T) {
	commands, version := worldCommands(), uint64(1)
	for i, step := range []struct {
		command      SetPipeline
		all, changed bool
	}{
		{setAllWrites("redact", nil), false, true},
		{setAllWrites("redact", ptr(true)), true, true},
		{setAllWrites("redact", nil), true, false},
		{setAllWrites("redact@1", nil), true, true},
		{setAllWrites("redact@1", ptr(false)), false, true},
	} {
		commands = append(commands, step.command)
		p := build(t, commands...).Pipeline("orders")
		if p.AllWrites != step.all || (p.Version != version) != step.changed {
			t.Errorf("step %d: all_writes=%v, version %d after %d", i, p.AllWrites, p.Version, version)
		}
		version = p.Version
	}
}
