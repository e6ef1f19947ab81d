package tests

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// subjects are the folders of core, in the rows of ARCHITECTURE.md. No row imports a row above it.
var subjects = [][]string{
	{"server", "offline"},
	{"broker"},
	{"connect"},
	{"stream"},
	{"schema", "consume", "cluster"},
	{"metadata", "storage"},
	{"guard"},
	{"api", "record", "errcode", "task"},
}

// rowOf returns the row of a package in core, or -1 if it belongs to no subject.
func rowOf(pkg string) int {
	subject, _, _ := strings.Cut(strings.TrimPrefix(pkg, "core/"), "/")
	return slices.IndexFunc(subjects, func(row []string) bool { return slices.Contains(row, subject) })
}

// subjectFaults lists the shipped files of core that belong to no subject or import a row above their own.
func subjectFaults(sources []source) (faults []string) {
	for _, s := range sources {
		if !within(s.dir(), "core") || s.isTest() || withinAny(s.dir(), kits) {
			continue
		}
		row := rowOf(s.dir())
		if row < 0 {
			faults = append(faults, s.path+": move the package into one of the subjects of core")
			continue
		}
		for _, spec := range s.file.Imports {
			imported, err := strconv.Unquote(spec.Path.Value)
			if pkg := strings.TrimPrefix(imported, module+"/"); err == nil && within(pkg, "core") && rowOf(pkg) < row {
				faults = append(faults, fmt.Sprintf("%s:%d: %s is in a higher row", s.path, s.line(spec.Pos()), pkg))
			}
		}
	}
	return faults
}

func TestCoreIsLaidOutBySubject(t *testing.T) {
	for _, fault := range subjectFaults(tree(t)) {
		t.Error(fault)
	}
}

func TestImportsOfHigherRowsAreFound(t *testing.T) {
	importing := func(pkg string) string { return "package p\nimport _ \"" + module + "/" + pkg + "\"\n" }
	expectFaults(t, subjectFaults(example(t, map[string]string{
		"core/stream/derive/down.go": importing("core/storage/partition"),
		"core/metadata/beside.go":    importing("core/storage/datadir"),
		"core/guard/auth/up.go":      importing("core/metadata"),
		"core/internal/new/a.go":     importing("core/errcode"),
	})), "core/guard/auth/up.go:2: core/metadata is in a higher row", "core/internal/new/a.go: move the package")
}
