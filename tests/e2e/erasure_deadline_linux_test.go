package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/tests/harness"
)

func TestStatusReportsThatCompactionIsBehind(t *testing.T) {
	skipSlowRecovery(t)
	disk, ok := smallDisk(t, "size=192m")
	if !ok {
		return
	}
	b := harness.Start(t, harness.Options{Data: filepath.Join(disk, "data"), Env: erasureEnv})
	c, s := b.Client(t), &site{t: t, brokers: []*harness.Broker{b}}
	compactedUsers(t, c, 1)
	produce(t, c, "users", 0, "ann=erased-late")
	for i := range 30 { // more than the broker keeps in reserve
		produce(t, c, "users", 0, fmt.Sprint(i, "=", strings.Repeat("x", 1_000_000)))
	}
	writeTombstone(t, b, "users", "ann")
	wantOverdueMetric(t, b, 0)

	free := fill(t, disk)
	cliOutput(t, b, "topic", "alter", "users", "--config", "max.compaction.lag.ms=1000")
	awaitOverdue(t, b, "topic users: compaction is behind")
	wantOverdueMetric(t, b, 1)
	if s.filesWith("erased-late") == nil {
		t.Error("control: the row was erased")
	}

	free()
	s.awaitErased("erased-late")
	awaitOverdue(t, b)
	wantOverdueMetric(t, b, 0)
}
