package broker_test

import (
	"errors"
	"os"
	"testing"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/datadir"
	"github.com/wasmill/wasmill/core/replica/replicatest"
	"github.com/wasmill/wasmill/core/witness/witnesstest"
)

// TestRestoredBackupDoesNotVote: a broker is restored from a backup, and meets one that has missed a record. Together they would
// be a majority without that record. The copy is refused, whichever starts first, until the operator insists.
func TestRestoredBackupDoesNotVote(t *testing.T) {
	t.Parallel()
	c := newTrio(t)
	closeBroker(t, c.brokers[1])
	backup := t.TempDir()
	if err := os.CopyFS(backup, os.DirFS(c.options[1].DataDir)); err != nil {
		t.Fatal(err)
	}
	c.reopen(1)
	replicatest.Await(t, "the third broker has seen the second since the backup", func() bool {
		return witnesstest.Outdates(c.options[2].DataDir, backup, "2")
	})
	closeBroker(t, c.brokers[2])
	produce(t, c.brokers[0], "orders", 0, "after the backup")
	closeBroker(t, c.brokers[0])
	closeBroker(t, c.brokers[1])

	c.options[1].DataDir = backup
	c.reopen(1)
	c.reopen(2)
	<-c.brokers[1].Stale()
	closeBroker(t, c.brokers[1])
	if b, err := broker.Open(t.Context(), listenAgain(t, c.options[1])); err == nil { // the answer was late
		<-b.Stale()
		closeBroker(t, b)
	} else if !errors.Is(err, broker.ErrStale) {
		t.Fatal(err)
	}
	c.reopen(0)
	replicatest.Await(t, "the record is there", func() bool {
		got, _ := read(t, c.brokers[2], "orders", 0, 0)
		return len(got) == 3
	})

	if err := os.WriteFile(datadir.At(backup).Restored(), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	c.reopen(1)
	if _, err := os.Stat(datadir.At(backup).Restored()); err == nil {
		t.Error("the override outlasts its start")
	}
}
