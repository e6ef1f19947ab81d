//go:build unix

package e2e

import (
	"os"
	"testing"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/wasm/compile"
)

// compileAlways makes a broker compile modules that other tests have compiled.
var compileAlways = []string{compile.Always + "=1"}

func TestCompiledCodeSurvivesAKillInACluster(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a cluster")
	}
	c := harness.StartCluster(t, 3, harness.Options{Env: compileAlways}, harness.FixedHosts())
	harness.CreateTopic(t, c.Brokers[0].Client(t), client.TopicSpec{Name: "t", Partitions: 1})
	runCLI(t, c.Brokers[0], "pipeline", "set", "t", "--stage", "pii")
	code := onlyFile(t, c.Brokers[0].Data+"/wasm-cache/*/*/*/*")
	before, err := os.Stat(code)
	if err != nil {
		t.Fatal(err)
	}
	c.Kill(t, 0)
	c.Restart(t, 0)
	if after, err := os.Stat(code); err != nil || !after.ModTime().Equal(before.ModTime()) {
		t.Errorf("the code was compiled again: %v", err)
	}
}
