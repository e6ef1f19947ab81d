package config

import (
	"testing"

	"github.com/spf13/pflag"
)

func loadWithin(t *testing.T, cgroup Bytes, args ...string) Config {
	t.Helper()
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	Flags(f)
	if err := f.Parse(args); err != nil {
		t.Fatal(err)
	}
	c, err := LoadWithin(f, "", cgroup)
	if err != nil {
		t.Fatalf("limit %s: %v", cgroup, err)
	}
	return c
}

func TestDerivedBudgetsFitTheLimit(t *testing.T) {
	for limit := Bytes(20_000_000); limit < 1<<40; limit += limit / 7 {
		c := loadWithin(t, limit)
		heap := c.Budgeted() - c.outsideHeap()
		// Only stateful derivations use their budget, so it may take from the collector's headroom.
		tight := heap > c.GoMemoryLimit() || heap-c.StateMemoryBytes > c.GoMemoryLimit()*3/4
		if limit >= 256<<20 && (c.GoMemoryLimit()+c.outsideHeap() > limit || tight) {
			t.Errorf("limit %s: %+v", limit, c)
		}
	}
}

func TestExplicitSettingsOverrideTheLimit(t *testing.T) {
	t.Setenv("WASMILL_MAX_CONNECTIONS", "9000")
	c := loadWithin(t, 512<<20, "--wasm-memory-bytes=1GiB", "--max-body-bytes=100MiB")
	if c.MaxConnections != 9000 || c.WasmMemoryBytes != 1<<30 || c.MaxBodyBytes != 100<<20 ||
		c.MaxInFlightBytes != 256<<20 || c.WasmCodeBytes != 32<<20 || c.GoMemoryLimit() != 256<<20 {
		t.Errorf("%+v", c)
	}
	if c := loadWithin(t, 512<<20, "--memory-limit=0"); c.Budgeted() != Default().Budgeted() || c.GoMemoryLimit() != 0 {
		t.Errorf("%+v", c)
	}
}
