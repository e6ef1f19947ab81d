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
}

// GrantsLog reports whether a module with these capabilities may write to logs. A nil list grants all.
func GrantsLog(granted []string) bool { return granted == nil || slices.Contains(granted, "log") }

// GrantsMetrics reports whether a module with these capabilities may record metrics. A nil list grants all.
func GrantsMetrics(granted []string) bool {
	return granted == nil || slices.Contains(granted, "metrics")
}

// GrantsPrincipal reports whether a module with these capabilities may read the producer's principal. A nil list
// grants all.
func GrantsPrincipal(granted []string) bool {
	return granted == nil || slices.Contains(granted, "principal")
}

// These exports mark a module that also runs without a capability. The host never calls them.
const (
	ExportOptionalMetrics   = "wasmill_optional_metrics_v1"
	ExportOptionalPrincipal = "wasmill_optional_principal_v1"
)

// optionalCapabilities maps each marker export to its capability.
var optionalCapabilities = map[string]string{ExportOptionalMetrics: "metrics", ExportOptionalPrincipal: "principal"}

// RequiredImports returns the imports that a stage must grant to a module with these exports.
func RequiredImports(imports, exports []string) []string {
	for marker, capability := range optionalCapabilities {
		if slices.Contains(exports, marker) {
			imports = slices.DeleteFunc(slices.Clone(imports), func(name string) bool {
				return slices.Contains(capabilities[capability], name)
			})
		}
	}
	return imports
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
