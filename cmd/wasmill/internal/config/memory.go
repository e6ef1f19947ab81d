package config

import "github.com/wasmill/wasmill/core/guard/admission"

// minMemoryLimit is the smallest limit that budgets are derived from.
const minMemoryLimit Bytes = admission.MinLimit

// limitPerConnection gives connections an eighth of the memory limit, at about 64 KiB of buffers and stack each.
const limitPerConnection = 512 << 10

// Memory describes the system that a broker runs on. A size is 0 if it is unknown.
type Memory struct {
	Limit   Bytes // for the process; the default of Config.MemoryLimit
	Machine Bytes // physical memory
}

// budgets returns the settings of the consumers that have a flag, by name.
func (c *Config) budgets() map[string]*Bytes {
	return map[string]*Bytes{
		admission.Requests: &c.MaxInFlightBytes, admission.Compiler: &c.CompileMemoryBytes,
		admission.WasmMemory: &c.WasmMemoryBytes, admission.WasmCode: &c.WasmCodeBytes,
		admission.TableCache: &c.TableCacheBytes, admission.State: &c.StateMemoryBytes,
		admission.Coordinators: &c.CoordinatorMemoryBytes, admission.Compaction: &c.CompactMemoryBytes,
		admission.TierCache: &c.TierCacheBytes,
	}
}

func (c Config) memorySettings() admission.Settings {
	return admission.Settings{Limit: int64(c.MemoryLimit), Tiered: c.TierStore != "", Sizes: map[string]int64{}}
}

// fitMemory adapts each setting that is not explicit to the machine's memory and to MemoryLimit.
func (c *Config) fitMemory(machine Bytes, explicit func(flag string) bool) {
	settings := c.memorySettings()
	settings.Machine = int64(machine)
	plan, budgets := admission.NewPlan(settings), c.budgets()
	inFlight := c.MaxInFlightBytes
	for _, consumer := range plan.Consumers() {
		if consumer.Flag != "" && !explicit(consumer.Flag) {
			*budgets[consumer.Name] = Bytes(plan.Size(consumer.Name))
		}
	}
	limit := Bytes(plan.Base())
	if limit == 0 {
		return
	}
	if !explicit("max-connections") {
		c.MaxConnections = int(min(Bytes(c.MaxConnections), limit/limitPerConnection))
	}
	if explicit("max-in-flight-bytes") {
		return
	}
	lower := func(flag string, value *Bytes, to Bytes) {
		if !explicit(flag) {
			*value = min(*value, to&^(1<<20-1))
		}
	}
	lower("max-body-bytes", &c.MaxBodyBytes, limit/16)
	lower("max-module-bytes", &c.MaxModuleBytes, limit/16)
	lower("max-fetch-bytes", &c.MaxFetchBytes, limit/64)
	// The request budget must still hold one request of each size that was set explicitly.
	largest := max(2*bufferFor(max(c.MaxBodyBytes, c.MaxModuleBytes)), 4*c.MaxFetchBytes)
	c.MaxInFlightBytes = min(inFlight, max(c.MaxInFlightBytes, largest))
}

// MemoryPlan returns the size of every consumer of memory.
func (c Config) MemoryPlan() admission.Plan {
	s := c.memorySettings()
	for name, value := range c.budgets() {
		s.Sizes[name] = int64(*value)
	}
	return admission.NewPlan(s)
}

// Budgeted is the total of all memory budgets.
func (c Config) Budgeted() Bytes { return Bytes(c.MemoryPlan().Total()) }
