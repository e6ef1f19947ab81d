package tests

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// userPackages are the packages that are meant for other programs.
var userPackages = strings.Fields(`
	sdk/client/go sdk/go sdk/go/jsonscan sdk/go/timezone sdk/go/wasmilltest core/api core/errcode core/record`)

// serverPackages are importable parts of the server and of its tools. Their names may change. The same holds for the
// packages of core other than userPackages; TestCoreIsLaidOutBySubject says where they belong.
var serverPackages = strings.Fields(`
	raftstore raftstore/boltlog raftstore/group raftstore/log raftstore/peer raftstore/peer/peertest
	raftstore/snapshot raftstore/stable raftstore/transport raftstore/vfs raftstore/vfs/vfstest

	wasm/abi wasm/compile wasm/engine wasm/javascript wasm/meter wasm/module wasm/module/signature wasm/pipeline
	wasm/interpreter wasm/python wasm/python/bundle wasm/script
	wasm/redpanda wasm/state wasm/timezone wasm/store wasm/validate wasm/wasmtest

	plugins sdk sdk/conformance sdk/go/members benchmarks/load benchmarks/measure benchmarks/rawlimit
	tests/crash tests/harness tests/launch tests/olddata`)

// publicFaults lists the importable packages that are not known, and the known packages that are not importable.
func publicFaults(sources []source, known []string) []string {
	public := map[string]bool{}
	for _, s := range sources {
		if !s.isTest() && s.file.Name.Name != "main" && !slices.Contains(strings.Split(s.dir(), "/"), "internal") {
			public[s.dir()] = true
		}
	}
	var faults []string
	for _, dir := range slices.Sorted(maps.Keys(public)) {
		if !slices.Contains(known, dir) && !within(dir, "core") {
			faults = append(faults, fmt.Sprintf("%s is a new public package: move it under internal unless users need it", dir))
		}
	}
	for _, dir := range known {
		if !public[dir] {
			faults = append(faults, fmt.Sprintf("%s is listed as a public package, but is not one", dir))
		}
	}
	return faults
}

func TestNoNewPublicPackages(t *testing.T) {
	for _, fault := range publicFaults(tree(t), slices.Concat(userPackages, serverPackages)) {
		t.Error(fault)
	}
}

func TestNewPublicPackagesAreFound(t *testing.T) {
	faults := publicFaults(example(t, map[string]string{
		"wasm/known/a.go":        "package known\n",
		"wasm/added/a.go":        "package added\n",
		"wasm/internal/new/a.go": "package new\n",
		"cmd/tool/main.go":       "package main\n",
		"tests/suite/a_test.go":  "package suite\n",
	}), []string{"wasm/known", "wasm/removed"})
	expectFaults(t, faults, "wasm/added is a new public package", "wasm/removed is listed")
}
