package langs_test

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/sdk/conformance"
)

const stateDriver = `
import { load } from "./testing.js";

const machine = await load("guests/state.wasm");
for (const step of process.argv.slice(1)) {
  const [timestamp, key, value] = step.split(",");
  try {
    const [result] = machine.runStateful([{ timestamp: Number(timestamp), key, value }]);
    for (const output of result.outputs) console.log(output.value);
  } catch {} // some steps trap
}`

func TestStateInTheAssemblyScriptRunner(t *testing.T) {
	if _, err := exec.LookPath("node"); err != nil {
		t.Skip("needs Node.js")
	}
	conformance.StateRunner(t, "../spec/state-vectors.json", true, func(steps []string) []string {
		args := append([]string{"--input-type=module", "-e", stateDriver}, steps...)
		node := exec.CommandContext(t.Context(), "node", args...)
		node.Dir = "../assemblyscript"
		out, err := node.Output()
		if err != nil {
			t.Fatal(err)
		}
		return strings.Split(strings.TrimSuffix(string(out), "\n"), "\n")
	})
}

const tableDriver = `
import assert from "node:assert/strict";
import { load } from "./testing.js";

const large = "x".repeat(5000);
const join = await load("guests/table.wasm", { table: "users" }, { tables: { users: { zoë: { city: "Paris" }, bob: large } } });
const results = join.run([{ key: "zoë" }, { key: "bob" }, { key: "constructor" }, {}]);
assert.deepEqual(results.map((r) => r.outputs[0]?.value), ['{"city":"Paris"}', large, undefined, undefined]);

const lost = await load("guests/table.wasm", { table: "users" });
assert.throws(() => lost.run([{ key: "bob" }]), /no table "users"/);`

func TestTablesInTheAssemblyScriptRunner(t *testing.T) {
	if _, err := exec.LookPath("node"); err != nil {
		t.Skip("needs Node.js")
	}
	node := exec.CommandContext(t.Context(), "node", "--input-type=module", "-e", tableDriver)
	node.Dir = "../assemblyscript"
	if out, err := node.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
