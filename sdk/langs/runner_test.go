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
