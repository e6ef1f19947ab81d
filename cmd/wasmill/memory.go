package main

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"runtime/debug"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/config"
)

// cgroupMemory is the lowest memory limit of this process's cgroup (v1 or v2) and its ancestors; 0 if there is none.
func cgroupMemory() (config.Bytes, error) {
	limit, err := memlimit.FromCgroup()
	for _, none := range []error{memlimit.ErrNoLimit, memlimit.ErrNoCgroup, memlimit.ErrCgroupsNotSupported, fs.ErrNotExist} {
		if errors.Is(err, none) {
			return 0, nil
		}
	}
	return config.Bytes(min(limit, 1<<62)), err
}

// applyMemoryLimit sets Go's memory limit, unless GOMEMLIMIT does, and logs the budgets.
func applyMemoryLimit(cfg config.Config, logger *slog.Logger) {
	if cfg.MemoryLimit == 0 {
		return
	}
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(int64(cfg.GoMemoryLimit()))
	}
	logger.Info("memory budgets", "limit", cfg.MemoryLimit, "go_limit", config.Bytes(debug.SetMemoryLimit(-1)),
		"requests", cfg.MaxInFlightBytes, "wasm_memory", cfg.WasmMemoryBytes, "wasm_code", cfg.WasmCodeBytes,
		"compiler", cfg.CompileMemoryBytes, "compaction", cfg.CompactMemoryBytes,
		"coordinators", cfg.CoordinatorMemoryBytes, "state", cfg.StateMemoryBytes, "tables", cfg.TableCacheBytes,
		"tier_cache", cfg.TierCacheBytes, "connections", cfg.MaxConnections)
	if cfg.Budgeted() > cfg.MemoryLimit {
		logger.Warn("the memory budgets exceed the memory limit; the broker may be killed under load",
			"budgets", cfg.Budgeted(), "limit", cfg.MemoryLimit)
	}
}
