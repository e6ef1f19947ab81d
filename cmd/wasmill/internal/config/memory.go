package config

// minMemoryLimit is the smallest limit that budgets are derived from.
const minMemoryLimit Bytes = 128 << 20

// limitPerConnection gives connections an eighth of the memory limit, at about 64 KiB of buffers and stack each.
const limitPerConnection = 512 << 10

// fitMemoryLimit lowers each budget that was not set explicitly to its share of MemoryLimit. About half of the limit
// is for Go's heap, and the other half for modules and their compiler.
func (c *Config) fitMemoryLimit(explicit func(flag string) bool) {
	if c.MemoryLimit == 0 {
		return
	}
	limit := max(c.MemoryLimit, minMemoryLimit)
	if c.TierStore != "" { // the upload buffers have a fixed size
		limit = max(limit-tierUploadBytes, minMemoryLimit)
	}
	lower := func(flag string, value *Bytes, to Bytes) {
		if !explicit(flag) {
			*value = min(*value, to&^(1<<20-1))
		}
	}
	lower("compact-memory-bytes", &c.CompactMemoryBytes, limit/32)
	lower("coordinator-memory-bytes", &c.CoordinatorMemoryBytes, limit/16)
	lower("state-memory-bytes", &c.StateMemoryBytes, limit/8)
	lower("table-cache-bytes", &c.TableCacheBytes, limit/32&^(32<<20-1)) // a smaller cache is none
	lower("tier-cache", &c.TierCacheBytes, limit/32)
	lower("wasm-memory-bytes", &c.WasmMemoryBytes, limit/32*5)
	lower("wasm-code-bytes", &c.WasmCodeBytes, max(limit/16, 16<<20))
	lower("compile-memory-bytes", &c.CompileMemoryBytes, limit/4)
	if !explicit("max-connections") {
		c.MaxConnections = int(min(Bytes(c.MaxConnections), limit/limitPerConnection))
	}
	if explicit("max-in-flight-bytes") {
		return
	}
	// The request budget must still hold one request of each size that was set explicitly.
	lower("max-body-bytes", &c.MaxBodyBytes, limit/16)
	lower("max-module-bytes", &c.MaxModuleBytes, limit/16)
	lower("max-fetch-bytes", &c.MaxFetchBytes, limit/64)
	largest := max(2*bufferFor(max(c.MaxBodyBytes, c.MaxModuleBytes)), 4*c.MaxFetchBytes)
	c.MaxInFlightBytes = min(c.MaxInFlightBytes, max(limit/4, largest))
}

// outsideHeap is the total of the budgets that Go's garbage collector does not see.
func (c Config) outsideHeap() Bytes {
	return c.WasmMemoryBytes + c.WasmCodeBytes + c.CompileMemoryBytes + c.TableCacheBytes
}

// Budgeted is the total of all memory budgets.
func (c Config) Budgeted() Bytes {
	return c.outsideHeap() + c.MaxInFlightBytes + c.CompactMemoryBytes + c.CoordinatorMemoryBytes + c.StateMemoryBytes + c.tierBytes()
}

// GoMemoryLimit is the soft limit for Go's runtime, 0 for none. It is at least half of MemoryLimit, so that large
// explicit budgets for modules do not make the collector run continuously.
func (c Config) GoMemoryLimit() Bytes {
	return max(c.MemoryLimit-c.MemoryLimit/32-c.outsideHeap(), c.MemoryLimit/2)
}
