package main

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"runtime/debug"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/config"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/wasm/compile"
)

// systemMemory returns the machine's memory, and the lowest limit of this process's cgroup (v1 or v2) and its ancestors.
func systemMemory() (config.Memory, error) {
	machine, _ := memlimit.FromSystem() // 0 if it is unknown
	limit, err := memlimit.FromCgroup()
	for _, none := range []error{memlimit.ErrNoLimit, memlimit.ErrNoCgroup, memlimit.ErrCgroupsNotSupported, fs.ErrNotExist} {
		if errors.Is(err, none) {
			limit, err = 0, nil
		}
	}
	return config.Memory{Limit: config.Bytes(min(limit, 1<<62)), Machine: config.Bytes(machine)}, err
}

// applyMemoryLimit sets Go's memory limit, unless GOMEMLIMIT does, and logs the budgets.
func applyMemoryLimit(cfg config.Config, logger *slog.Logger) {
	if cfg.MemoryLimit == 0 {
		return
	}
	plan := cfg.MemoryPlan()
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(plan.HeapLimit())
	}
	sizes := []any{"limit", cfg.MemoryLimit, "go_limit", config.Bytes(debug.SetMemoryLimit(-1))}
	for _, c := range plan.Consumers() {
		sizes = append(sizes, c.Name, config.Bytes(plan.Counted(c.Name)))
	}
	logger.Info("memory budgets", append(sizes, "connections", cfg.MaxConnections)...)
	if cfg.Budgeted() > cfg.MemoryLimit {
		logger.Warn("the memory budgets exceed the memory limit; the broker may be killed under load",
			"budgets", cfg.Budgeted(), "limit", cfg.MemoryLimit)
	}
}

// newBudgets returns the memory budgets of a configuration.
func newBudgets(cfg config.Config) (*admission.Controller, error) {
	memory, err := admission.NewPlanned(cfg.MemoryPlan())
	if err == nil {
		memory.MaxWebhookBytes = min(memory.MaxWebhookBytes, int(cfg.MaxBodyBytes))
	}
	return memory, err
}

// newCompiler returns the function that compiles modules in the compiler's memory.
func newCompiler(memory *admission.Controller) func(context.Context, compile.Job) error {
	run := compile.Within(memory.Plan().Size(admission.Compiler))
	return func(ctx context.Context, job compile.Job) error {
		return memory.Compile(ctx, func() error { return run(ctx, job) })
	}
}
