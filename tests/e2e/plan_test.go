package e2e

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/tests/harness"
)

// A restarted broker has the metadata of its last snapshot until it reaches the quorum.
func TestNoPlanComesFromOutdatedMetadata(t *testing.T) {
	skipSlowRecovery(t)
	const unavailable = 5 // the exit code
	s, path := startSite(t, ""), filepath.Join(t.TempDir(), "flow.yaml")
	must(0, os.WriteFile(path, []byte("topics: [{name: in}]\npipelines: [{topic: in, stages: [{module: pass}]}]"), 0o600))(t)
	run := func(broker int, args ...string) harness.Result {
		return harness.Run(t, nil, append(args, "-f", path, "--server", s.brokers[broker].URL)...)
	}
	succeed := func(broker int, args ...string) {
		t.Helper()
		var r harness.Result
		replicatest.Await(t, "the cluster has a metadata leader", func() bool {
			r = run(broker, args...)
			return r.Code != unavailable
		})
		if r.Code != 0 {
			t.Fatalf("%s: %+v", args, r)
		}
	}
	s.settle()
	s.brokers[2].Stop(t)
	succeed(0, "apply", "--no-trial")
	s.brokers[1].Stop(t)
	s.brokers[0].Stop(t)

	s.start(2)
	if r := run(2, "diff", "--timeout", "200ms"); r.Code != unavailable {
		t.Errorf("diff without a quorum: %+v", r)
	}
	s.start(0, 1)
	succeed(2, "diff", "--prune")
}
