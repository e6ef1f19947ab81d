package config

import (
	"testing"

	"github.com/spf13/pflag"

	"github.com/wasmill/wasmill/core/guard/admission"
)

func loadWithin(t *testing.T, cgroup Bytes, args ...string) Config {
	t.Helper()
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	Flags(f)
	if err := f.Parse(args); err != nil {
		t.Fatal(err)
	}
	c, err := LoadWithin(f, "", Memory{Limit: cgroup})
	if err != nil {
		t.Fatalf("limit %s: %v", cgroup, err)
	}
	return c
}

func TestDerivedBudgetsFitTheLimit(t *testing.T) {
	for limit := Bytes(20_000_000); limit < 1<<40; limit += limit / 7 {
		c := loadWithin(t, limit)
		if limit >= minMemoryLimit && c.Budgeted() > limit {
			t.Errorf("limit %s: the budgets total %s: %+v", limit, c.Budgeted(), c)
		}
		// Every broker can fill these budgets. Those of optional features may take from the collector's headroom.
		heap := c.MaxInFlightBytes + c.CompactMemoryBytes + c.CoordinatorMemoryBytes
		if limit >= 256<<20 && int64(heap) > c.MemoryPlan().HeapLimit()*3/4 {
			t.Errorf("limit %s: %s leave the garbage collector less than a quarter of the heap: %+v", limit, heap, c)
		}
	}
}

func TestEachFlagOfTheMemoryTableSetsItsConsumer(t *testing.T) {
	for _, consumer := range admission.Consumers() {
		if consumer.Flag == "" {
			continue
		}
		c := loadWithin(t, 512<<20, "--"+consumer.Flag+"=333MiB", "--tier-store", t.TempDir())
		if size := c.MemoryPlan().Size(consumer.Name); size != 333<<20 || c.Budgeted() <= c.MemoryLimit {
			t.Errorf("--%s: %s has %d bytes, and the budgets total %s", consumer.Flag, consumer.Name, size, c.Budgeted())
		}
	}
}

func TestDefaultsAreThoseOfTheMemoryTable(t *testing.T) {
	c, plan := Default(), admission.NewPlan(admission.Settings{Tiered: true})
	for name, value := range c.budgets() {
		if int64(*value) != plan.Size(name) {
			t.Errorf("%s has %s, want %s", name, *value, Bytes(plan.Size(name)))
		}
	}
}

func TestExplicitSettingsOverrideTheLimit(t *testing.T) {
	t.Setenv("WASMILL_MAX_CONNECTIONS", "9000")
	c := loadWithin(t, 512<<20, "--wasm-memory-bytes=1GiB", "--max-body-bytes=100MiB")
	if c.MaxConnections != 9000 || c.WasmMemoryBytes != 1<<30 || c.MaxBodyBytes != 100<<20 ||
		c.MaxInFlightBytes != 256<<20 || c.WasmCodeBytes != 32<<20 || c.MemoryPlan().HeapLimit() != 256<<20 {
		t.Errorf("%+v", c)
	}
	if c := loadWithin(t, 512<<20, "--memory-limit=0"); c.Budgeted() != Default().Budgeted() || c.MemoryPlan().HeapLimit() != 0 {
		t.Errorf("%+v", c)
	}
}
