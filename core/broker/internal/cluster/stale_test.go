package cluster_test

import (
	"errors"
	"os"
	"testing"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/cluster/witness/witnesstest"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
)

// TestRestoredBackupDoesNotVote: a broker is restored from a backup, and meets one that has missed a record. Together they would
// be a majority without that record. The copy is refused, whichever starts first, until the operator insists.
func TestRestoredBackupDoesNotVote(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	c := brokertest.NewTrio(t)
	brokertest.CloseBroker(t, c.Brokers[1])
	backup := t.TempDir()
	if err := os.CopyFS(backup, os.DirFS(c.Options[1].DataDir)); err != nil {
		t.Fatal(err)
	}
	c.Reopen(1)
	replicatest.Await(t, "the third broker has seen the second since the backup", func() bool {
		return witnesstest.Outdates(c.Options[2].DataDir, backup, "2")
	})
	brokertest.CloseBroker(t, c.Brokers[2])
	brokertest.Produce(t, c.Brokers[0], "orders", 0, "after the backup")
	brokertest.CloseBroker(t, c.Brokers[0])
	brokertest.CloseBroker(t, c.Brokers[1])

	c.Options[1].DataDir = backup
	c.Reopen(1)
	c.Reopen(2)
	<-c.Brokers[1].Stale()
	brokertest.CloseBroker(t, c.Brokers[1])
	if b, err := brokertest.Open(t.Context(), brokertest.ListenAgain(t, c.Options[1])); err == nil { // the answer was late
		<-b.Stale()
		brokertest.CloseBroker(t, b)
	} else if !errors.Is(err, broker.ErrStale) {
		t.Fatal(err)
	}
	c.Reopen(0)
	replicatest.Await(t, "the record is there", func() bool {
		got, _ := brokertest.Read(t, c.Brokers[2], "orders", 0, 0)
		return len(got) == 3
	})

	if err := os.WriteFile(datadir.At(backup).Restored(), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	c.Reopen(1)
	if _, err := os.Stat(datadir.At(backup).Restored()); err == nil {
		t.Error("the override outlasts its start")
	}
}
