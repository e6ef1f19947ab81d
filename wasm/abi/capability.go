package abi

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// capabilities are what a stage may grant its module, each with the imports that need it, as module.name. The other imports that
// an upload may have give a module its records and its configuration, or do nothing.
var capabilities = map[string][]string{
	"clock":     {ImportModule + "." + ImportNow, WASIModule + ".clock_time_get"},
	"log":       {ImportModule + "." + ImportLog, WASIModule + ".fd_write"},
	"metrics":   {ImportModule + "." + ImportMetricAdd},
	"principal": {ImportModule + "." + ImportPrincipal},
	"random":    {ImportModule + "." + ImportRandom, WASIModule + ".random_get"},
	"state":     stateImports,
	"tables":    {tableImport},
}

// GrantsLog reports whether a module with these capabilities may write to logs. A nil list grants all.
func GrantsLog(granted []string) bool { return granted == nil || slices.Contains(granted, "log") }

// GrantsMetrics reports whether a module with these capabilities may record metrics. A nil list grants all.
func GrantsMetrics(granted []string) bool {
	return granted == nil || slices.Contains(granted, "metrics")
}

// DependsOnCall reports whether a module imports the clock or random bytes, which depend on the first record of a call.
func DependsOnCall(imports []string) bool {
	return slices.ContainsFunc(imports, func(name string) bool {
		return slices.Contains(capabilities["clock"], name) || slices.Contains(capabilities["random"], name)
	})
}

// ExportOptionalMetrics marks a module that also runs without the metrics capability. The host never calls it.
const ExportOptionalMetrics = "wasmill_optional_metrics_v1"

// RequiredImports returns the imports that a stage must grant to a module with these exports.
func RequiredImports(imports, exports []string) []string {
	if !slices.Contains(exports, ExportOptionalMetrics) {
		return imports
	}
	return slices.DeleteFunc(slices.Clone(imports), func(name string) bool {
		return slices.Contains(capabilities["metrics"], name)
	})
}

// CheckGrants returns why a module with these imports, each module.name, cannot run with the capabilities that are granted, or
// that one of those is unknown. A nil list grants all, an empty one none.
func CheckGrants(imports, granted []string) error {
	if granted == nil {
		return nil
	}
	known := slices.Sorted(maps.Keys(capabilities))
	for _, name := range granted {
		if !slices.Contains(known, name) {
			return fmt.Errorf("capability %.40q is not one of %s", name, strings.Join(known, ", "))
		}
	}
	var missing []string
	for _, name := range known {
		for _, needs := range capabilities[name] {
			if slices.Contains(imports, needs) && !slices.Contains(granted, name) {
				missing = append(missing, fmt.Sprintf("%q for %s", name, needs))
			}
		}
	}
	if len(missing) > 0 {
		return fmt.Errorf("the stage does not grant the capabilities that the module imports: %s; add them to its capabilities, or use another module", strings.Join(missing, ", "))
	}
	return nil
}
