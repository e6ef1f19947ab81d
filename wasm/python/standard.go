package python

import (
	_ "embed"
	"slices"
	"strings"
)

//go:embed core/standard.txt
var standardModules string

// IsStandard reports whether a top-level module is wasmill or belongs to Python's standard library. It may be one that
// scripts cannot import.
func IsStandard(module string) bool { return slices.Contains(strings.Fields(standardModules), module) }
