// Package tests checks the repository as a whole: which package may import which, and the rules of
// style that a machine can see. Tests of the running broker are in the folders below.
package tests

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// leaves know nothing of the rest.
var leaves = []string{"core/errcode", "core/metadata/flow", "core/record", "core/record/rawjson", "raftstore/vfs"}

// sharedInCore may be imported by every package of core that the order of subjects allows.
var sharedInCore = []string{
	"core/connect/sink", "core/connect/webhook", "core/consume/classicgroup", "core/consume/shareconfig", "core/consume/statebudget",
	"core/errcode/remedy", "core/guard/auth", "core/guard/outbound", "core/guard/quota", "core/guard/secretkey", "core/guard/awsauth",
	"core/schema", "core/server/console", "core/stream/account", "core/stream/answers", "core/stream/barrier", "core/stream/builtin",
	"core/stream/copies", "core/stream/flows", "core/stream/linkquery", "core/stream/lookup", "core/stream/resume", "core/stream/rows",
	"core/stream/shuffle", "core/stream/statestore", "core/stream/streamtime", "core/task",
}

// belowBroker is what core/broker and its internal packages may import.
var belowBroker = with(leaves,
	"core/guard/admission", "core/api", "raftstore", "wasm", "core/storage/datadir", "core/metadata/immutable", "core/metadata",
	"core/cluster/controller", "core/storage/partition", "core/broker/internal/peerapi", "core/cluster/placement", "core/cluster/reassign", "core/storage/replica",
	"core/stream/rollout", "core/stream/transform", "core/stream/derive", "core/consume/queuestate", "core/consume/queues", "core/consume/groupstate",
	"core/consume/groups", "core/consume/txn", "core/cluster/witness", "core/storage/tier",
)

// brokerPart is belowBroker plus the named packages of core/broker/internal.
func brokerPart(names ...string) []string {
	allowed := append(slices.Clone(belowBroker), "core/broker/internal/lease")
	for _, name := range names {
		allowed = append(allowed, "core/broker/internal/"+name)
	}
	return allowed
}

// layers says what each package may import of this module, from the bottom up. An entry covers
// the packages below it too, and the longest entry that fits counts; a package may always import what
// is below itself.
var layers = map[string][]string{
	"core/errcode":              nil,
	"core/metadata/flow":        nil,
	"core/guard/admission":      {"core/errcode"},
	"raftstore/vfs":             nil,
	"core/record":               {"core/errcode"},
	"core/api":                  {"core/errcode"},
	"core/api/health":           {"core/api", "core/errcode"},
	"core/record/recordjson":    {"core/errcode", "core/record"},
	"core":                      {"core/errcode"},
	"core/stream/account":       {"core/api", "wasm/pipeline"},
	"core/stream/answers":       {"core/record", "wasm/abi", "wasm/pipeline"},
	"core/stream/barrier":       {"core/errcode", "core/task/workers"},
	"core/stream/copies":        {"core/api", "core/metadata/flow", "core/schema", "core/metadata", "wasm/abi"},
	"core/stream/flows":         {"core/metadata/flow", "core/schema", "core/metadata"},
	"core/record/hopcount":      {"core/record"},
	"core/stream/linkquery":     {"core/metadata/flow"},
	"core/stream/resume":        {"core/metadata", "core/record", "wasm/abi"},
	"core/stream/rows":          {"core/record", "core/schema", "wasm/abi", "wasm/pipeline", "wasm/state", "sdk/go/members"},
	"core/stream/shuffle":       {"core/schema", "core/metadata", "core/record"},
	"core/stream/lookup":        with(leaves, "core/api", "core/metadata", "wasm/pipeline", "wasm/interpreter"),
	"core/guard/awsauth":        {},
	"core/guard/outbound":       {"core/api", "core/errcode"},
	"core/connect/sink":         with(leaves, "core/guard/admission", "core/api", "core/storage/partition", "core/record/recordjson", "wasm/pipeline"),
	"core/connect/sink/iceberg": with(leaves, "core/api", "core/connect/sink", "core/storage/objectstore", "wasm/pipeline"),
	"core/connect/webhook":      {"core/api", "core/errcode", "core/schema", "core/record"},
	"core/guard/auth":           {"core/api", "core/errcode", "wasm/abi"},
	"core/stream/builtin":       {"plugins"},
	"core/schema/registry":      with(leaves, "core/guard/admission", "core/storage/statelog"),
	"core/schema/serde":         with(leaves, "core/guard/admission", "wasm/pipeline", "sdk/go/members"),
	"core/schema/workmem":       {"core/guard/admission", "core/errcode"},
	"core/schema":               {"core/guard/admission", "core/errcode", "sdk/go/members"},
	"core/stream/statestore":    {"core/errcode", "core/record", "wasm/state"},
	"core/stream/streamtime":    {"core/record", "wasm/pipeline", "wasm/state"},
	"core/cluster/witness":      {"raftstore/vfs"},
	"core/storage/datadir":      {"raftstore/vfs", "raftstore/log"},

	// The stores do not know each other; the group sees them through Raft's interfaces alone.
	"raftstore":           nil,
	"raftstore/log":       with(leaves, "raftstore/internal/journal"),
	"raftstore/internal":  {"raftstore/vfs"},
	"raftstore/boltlog":   {"raftstore/vfs", "raftstore/internal"},
	"raftstore/stable":    {"raftstore/vfs", "raftstore/internal"},
	"raftstore/snapshot":  {"raftstore/vfs"},
	"raftstore/peer":      with(leaves, "raftstore/internal/recycle"),
	"raftstore/transport": with(leaves, "raftstore/peer", "raftstore/internal/recycle"),
	"raftstore/group":     {"raftstore/internal/recycle"},

	"wasm/abi":        leaves,
	"wasm/module":     with(leaves, "wasm/abi"),
	"wasm/redpanda":   with(leaves, "wasm/abi"),
	"wasm/validate":   {"wasm/abi", "wasm/module", "wasm/redpanda"},
	"wasm/meter":      {"wasm/abi", "wasm/module", "wasm/validate"},
	"wasm/compile":    {"wasm/abi"},
	"wasm/engine":     with(leaves, "wasm/abi", "wasm/module", "wasm/redpanda", "wasm/validate", "wasm/meter", "wasm/compile", "wasm/timezone", "sdk/go/members"),
	"wasm/store":      {"raftstore/vfs"},
	"wasm/pipeline":   with(leaves, "wasm/abi", "wasm/module", "wasm/engine", "wasm/state", "sdk/go/members"),
	"wasm/state":      nil,
	"wasm/timezone":   nil,
	"wasm/javascript": {"wasm/interpreter"},
	"wasm/wasmtest":   with(leaves, "wasm/abi"),

	"wasm/interpreter": {"wasm/abi", "wasm/module"},
	"wasm/python":      {"wasm/abi", "wasm/interpreter"},
	"wasm/script":      {"wasm/javascript", "wasm/python"},

	"core/metadata/immutable":      nil,
	"core/metadata":                {"core/errcode", "core/metadata/flow", "core/metadata/immutable", "core/record/rawjson", "wasm/abi"}, // the rules for stages and names
	"core/cluster/placement":       {"core/metadata"},
	"core/storage/replica":         with(leaves, "raftstore"),
	"core/cluster/controller":      with(leaves, "raftstore", "core/metadata", "core/cluster/placement", "core/storage/replica"),
	"core/storage/partition":       with(leaves, "core/guard/admission", "raftstore", "core/storage/replica", "core/storage/tier"),
	"core/stream/rollout":          with(leaves, "wasm/pipeline"),
	"core/stream/transform":        with(leaves, "wasm", "core/metadata", "core/stream/rollout"),
	"core/stream/derive":           with(leaves, "wasm", "core/metadata", "core/storage/partition", "core/stream/transform"),
	"core/broker/internal/peerapi": {"core/api", "core/errcode", "core/storage/partition", "core/record"},
	"core/storage/statelog":        with(leaves, "core/storage/partition", "core/storage/replica"),
	"core/consume/txn":             with(leaves, "core/api", "core/storage/statelog"),
	// What consumer groups agree on, and who runs them.
	"core/consume/classicgroup": {"core/metadata/immutable"},
	"core/consume/groupstate":   {"core/errcode", "core/metadata/immutable"},
	"core/consume/groups":       with(leaves, "core/consume/groupstate", "core/storage/statelog"),
	"core/cluster/reassign":     {"core/errcode", "core/metadata", "core/cluster/placement", "core/storage/replica"},
	"core/broker":               with(belowBroker, "plugins", "core/api/health", "core/connect/link", "core/storage/objectstore", "core/storage/anchor"),
	"core/server/httpapi":       with(leaves, "core/guard/admission", "core/api", "core/record/recordjson", "core/broker", "core/consume/queues", "core/consume/queuestate", "core/stream/builtin", "plugins", "wasm/script"),
	"core/server/telemetry":     with(leaves, "core/guard/admission", "core/api", "raftstore", "wasm", "core/storage/datadir", "core/metadata/immutable", "core/metadata", "core/cluster/controller", "core/storage/partition", "core/stream/transform", "core/stream/derive", "core/broker", "core/server/httpapi"),

	"core/connect/link": with(leaves,
		"core/guard/admission", "core/api", "core/consume/groupstate", "core/metadata", "core/storage/partition",
	),

	// Backup, restore and recovery write the stores of a stopped broker.
	"core/storage/anchor":      {"raftstore/vfs"},
	"core/storage/objectstore": {"raftstore/vfs"},
	"core/storage/tier":        with(leaves, "raftstore/log", "core/storage/objectstore"),
	"core/offline": with(leaves,
		"core/api", "raftstore", "wasm/store", "core/broker", "core/cluster/controller", "core/storage/datadir", "core/stream/derive",
		"core/metadata", "core/storage/partition", "core/cluster/placement", "core/cluster/witness", "core/storage/objectstore",
		"core/storage/tier", "core/consume/txn", "core/storage/anchor",
	),

	// The Kafka adapter calls only the facade.
	"core/server/kafkaapi":                 with(leaves, "core/guard/admission", "core/api", "core/broker"),
	"core/server/kafkaapi/internal/groups": with(leaves, "core/broker", "core/consume/groupstate", "core/server/kafkaapi/internal/wire"),
	"core/server/kafkaapi/internal/share":  with(leaves, "core/broker", "core/consume/queues", "core/consume/queuestate", "core/server/kafkaapi/internal/wire"),

	// The parts of the broker. None may import the facade, core/broker.
	"core/broker/internal/lease":       {"core/errcode", "core/metadata"},
	"core/broker/internal/shape":       brokerPart(),
	"core/broker/internal/request":     brokerPart("shape"),
	"core/broker/internal/catalog":     brokerPart("shape"),
	"core/broker/internal/remote":      brokerPart("catalog"),
	"core/broker/internal/disk":        brokerPart(),
	"core/broker/internal/reconcile":   brokerPart("request", "catalog", "remote", "disk"),
	"core/broker/internal/maintenance": brokerPart("request", "catalog", "remote", "disk", "reconcile"),
	"core/broker/internal/intake":      brokerPart("request", "catalog", "remote"),
	"core/broker/internal/produce":     brokerPart("shape", "request", "catalog", "remote", "reconcile", "intake"),
	"core/broker/internal/search":      append(brokerPart(), "plugins"),
	"core/broker/internal/fetch":       brokerPart("shape", "request", "catalog", "remote", "reconcile", "search"),
	"core/broker/internal/tables":      brokerPart("remote", "reconcile", "fetch", "position"),
	"core/broker/internal/admin": brokerPart(
		"shape", "request", "catalog", "remote", "disk", "reconcile", "produce",
	),
	"core/broker/internal/preflight": brokerPart(
		"catalog", "fetch", "admin",
	),
	"core/broker/internal/position": brokerPart("request", "catalog", "remote", "reconcile", "fetch"),
	"core/broker/internal/coordination": brokerPart(
		"shape", "request", "catalog", "remote", "reconcile", "produce", "fetch", "position", "admin",
	),
	"core/broker/internal/cluster": brokerPart(
		"shape", "request", "catalog", "remote", "disk", "reconcile", "maintenance", "admin",
	),
	"core/broker/internal/kafkagroups": brokerPart(
		"request", "catalog", "remote", "position", "coordination", "cluster",
	),
	"core/broker/internal/sharegroups": brokerPart(
		"request", "catalog", "produce", "coordination",
	),
	"core/broker/internal/backup":     with(brokerPart("catalog", "remote", "reconcile", "admin"), "core/storage/anchor"),
	"core/broker/internal/tiering":    brokerPart("catalog"),
	"core/broker/internal/custody":    with(brokerPart("remote", "disk", "reconcile", "tiering"), "core/storage/anchor"),
	"core/broker/internal/authn":      brokerPart("request"),
	"core/broker/internal/accounts":   brokerPart("shape", "request", "reconcile", "authn"),
	"core/broker/internal/secrets":    brokerPart("remote", "reconcile"),
	"core/broker/internal/access":     brokerPart("shape", "request", "catalog", "produce", "fetch", "authn"),
	"core/broker/internal/connectors": brokerPart("request", "catalog", "remote", "reconcile", "access"),
	"core/broker/internal/sinks":      brokerPart("catalog", "reconcile", "produce", "fetch", "access", "connectors"),
	"core/broker/internal/deploy":     brokerPart("request", "remote", "reconcile", "fetch", "admin", "sinks", "derivestate"),
	"core/broker/internal/sources":    brokerPart("produce", "connectors"),
	"core/broker/internal/links": with(
		brokerPart("catalog", "reconcile", "fetch", "position", "admin", "coordination", "kafkagroups", "connectors"), "core/connect/link",
	),
	"core/broker/internal/deadletter": brokerPart(
		"request", "produce", "fetch",
	),
	"core/broker/internal/derivestate": brokerPart(
		"catalog", "reconcile", "remote", "fetch", "admin",
	),
	"core/broker/internal/peerserver": brokerPart(
		"shape", "catalog", "remote", "reconcile", "produce", "fetch", "coordination",
	),

	// The state of work queues, and who runs them.
	"core/consume/queuestate": {"core/errcode"},
	"core/consume/queues":     with(leaves, "core/guard/admission", "core/consume/queuestate", "core/storage/statelog"),

	// What others build on must not drag the broker in.
	"sdk":             nil,
	"sdk/go":          nil,
	"sdk/conformance": {"core/record", "wasm"},
	"sdk/client/go":   {"core/api", "core/errcode", "core/record"},
	"sdk/spec":        {"wasm/abi"},
	"plugins":         {"sdk/go"},

	// What the command line, the benchmarks and the tests share stays small.
	"benchmarks/load":     {"core/record", "sdk/client/go"},
	"benchmarks/rawlimit": nil,
	"tests/launch":        {"sdk/client/go"},

	"cmd":        {"core", "raftstore", "wasm", "sdk", "plugins", "benchmarks/load", "benchmarks/rawlimit"}, // bench runs the workloads
	"benchmarks": {"core", "raftstore", "wasm", "sdk", "plugins", "tests/launch"},
	"tests":      {"core", "raftstore", "wasm", "sdk", "plugins", "cmd"},
}

// kits help tests; nothing that is shipped imports them.
var kits = []string{"core/broker/internal/brokertest", "core/server/httpapi/apitest", "core/server/kafkaapi/internal/kafkatest", "core/record/recordtest", "core/storage/replica/replicatest", "core/storage/statelog/statelogtest", "raftstore/internal/wakeups", "raftstore/peer/peertest", "raftstore/vfs/vfstest", "sdk/conformance", "sdk/go/wasmilltest", "wasm/wasmtest"}

// inTests is what the tests of a layer may import besides what the layer itself can reach: guests are
// tried out in the engine that will run them, and groups run over the stores.
var inTests = map[string][]string{
	"sdk":                   {"sdk", "wasm", "core/record"},
	"plugins":               {"sdk", "wasm", "core/record", "core/stream/builtin"},
	"wasm/javascript":       {"wasm/validate"},
	"wasm/python":           {"wasm/validate"},
	"raftstore/group":       {"raftstore"},
	"sdk/client/go":         {"core/server/httpapi", "core/broker"}, // the examples' server
	"core/stream/transform": {"core/guard/admission", "plugins"},    // the memory that the broker gives it; the real plugins

	"core/stream/lookup": {"core/guard/admission"},                        // likewise
	"core/stream/derive": {"core/guard/admission", "core/api", "plugins"}, // windows are tested with the real plugins
	"core/stream/rows":   {"wasm/engine", "plugins"},                      // so are rows
	"raftstore/log":      {"raftstore/internal/wakeups"},
	"raftstore/vfs":      {"raftstore/internal/wakeups"},

	"core/broker/internal": append(reachable(layers, "core/broker"), "plugins"), // they start a real broker
	"core/offline/backup":  {"core/server/httpapi", "sdk/client/go"},
}

func with(base []string, more ...string) []string { return append(slices.Clone(base), more...) }

// within reports whether pkg is root or below it.
func within(pkg, root string) bool { return pkg == root || strings.HasPrefix(pkg, root+"/") }

func withinAny(pkg string, roots []string) bool {
	return slices.ContainsFunc(roots, func(root string) bool { return within(pkg, root) })
}

// layerOf is the longest entry of the table that a package falls under.
func layerOf(table map[string][]string, pkg string) (string, bool) {
	best, found := "", false
	for root := range table {
		if within(pkg, root) && len(root) >= len(best) {
			best, found = root, true
		}
	}
	return best, found
}

// reachable is everything that a layer may import, directly or through what it imports: tests may use
// all of it.
func reachable(table map[string][]string, layer string) []string {
	reached := []string{layer}
	for n := 0; n < len(reached); n++ {
		own, _ := layerOf(table, reached[n])
		for root, allowed := range table {
			if root != own && !within(root, reached[n]) {
				continue
			}
			for _, a := range allowed {
				if !slices.Contains(reached, a) {
					reached = append(reached, a)
				}
			}
		}
	}
	return reached
}

// importFaults lists the imports that go the wrong way.
func importFaults(table map[string][]string, sources []source) []string {
	var faults []string
	for _, s := range sources {
		layer, known := layerOf(table, s.dir())
		if !known {
			faults = append(faults, fmt.Sprintf("%s: package %s is in no layer: put it into the table of tests/imports_test.go", s.path, s.dir()))
			continue
		}
		allowed := with(table[layer], layer)
		if s.isTest() || withinAny(s.dir(), kits) {
			allowed = with(reachable(table, layer), kits...)
			if root, ok := layerOf(inTests, s.dir()); ok {
				allowed = with(allowed, inTests[root]...)
			}
		}
		if within(s.dir(), "core") {
			allowed = with(allowed, sharedInCore...)
		}
		for _, spec := range s.file.Imports {
			imported, err := strconv.Unquote(spec.Path.Value)
			if err != nil || !within(imported, module) {
				continue
			}
			pkg := strings.TrimPrefix(strings.TrimPrefix(imported, module), "/")
			shipped := !s.isTest() && !withinAny(s.dir(), kits) && !within(s.dir(), "tests") && s.dir() != "benchmarks"
			switch {
			case shipped && withinAny(pkg, kits):
				faults = append(faults, fmt.Sprintf("%s:%d: %s is for tests alone", s.path, s.line(spec.Pos()), pkg))
			case !withinAny(pkg, allowed):
				faults = append(faults, fmt.Sprintf("%s:%d: %s must not import %s", s.path, s.line(spec.Pos()), layer, pkg))
			}
		}
	}
	return faults
}

// layerFaults lists entries of the table that allow each other: then there is no direction.
func layerFaults(table map[string][]string) []string {
	var faults []string
	for layer, allowed := range table {
		for _, a := range allowed {
			if below, ok := layerOf(table, a); ok && below != layer && slices.Contains(reachable(table, below), layer) {
				faults = append(faults, fmt.Sprintf("%s and %s may import each other", layer, a))
			}
		}
	}
	return faults
}

func TestImportsPointOneWay(t *testing.T) {
	for _, fault := range importFaults(layers, tree(t)) {
		t.Error(fault)
	}
	for _, fault := range layerFaults(layers) {
		t.Error(fault)
	}
}

func TestWrongImportsAreFound(t *testing.T) {
	file := func(pkg string, imports ...string) string {
		text := "package " + pkg + "\n"
		for _, i := range imports {
			text += "import _ \"" + module + "/" + i + "\"\n"
		}
		return text
	}
	faults := importFaults(layers, example(t, map[string]string{
		"core/record/good.go":                file("record", "core/errcode"),
		"core/record/bad.go":                 file("record", "raftstore"),
		"core/storage/partition/bad.go":      file("partition", "core/broker"),
		"core/storage/partition/bad_test.go": file("partition", "core/server/httpapi"),
		"core/broker/good_test.go":           file("broker", "wasm/abi", "raftstore/vfs/vfstest"),
		"core/broker/kit.go":                 file("broker", "raftstore/vfs/vfstest"),
		"plugins/x/bad.go":                   file("main", "core/errcode"),
		"sdk/client/go/bad.go":               file("client", "core/broker"),
		"sdk/client/go/worse.go":             file("client", "core/metadata"),
		"core/server/httpapi/bad.go":         file("httpapi", "core/metadata"),
		"core/server/httpapi/good.go":        file("httpapi", "core/api", "core/record/recordjson"),
		"new/unknown.go":                     file("new"),
		"tests/demo/main.go":                 file("main", "core/server/httpapi", "cmd/wasmill"),
	}))
	expectFaults(t, faults,
		"core/record/bad.go:2: core/record must not import raftstore",
		"core/storage/partition/bad.go:2: core/storage/partition must not import core/broker",
		"core/storage/partition/bad_test.go:2: core/storage/partition must not import core/server/httpapi",
		"core/broker/kit.go:2: raftstore/vfs/vfstest is for tests alone",
		"plugins/x/bad.go:2: plugins must not import core/errcode",
		"sdk/client/go/bad.go:2: sdk/client/go must not import core/broker",
		"sdk/client/go/worse.go:2: sdk/client/go must not import core/metadata",
		"core/server/httpapi/bad.go:2: core/server/httpapi must not import core/metadata",
		"new/unknown.go: package new is in no layer",
	)
	if got := layerFaults(map[string][]string{"a": {"b"}, "b": {"c"}, "c": {"a"}}); len(got) != 3 {
		t.Errorf("a ring of layers has faults %q", got)
	}
}
