package reconcile_test

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/log"
)

func damageJournal(t *testing.T, dataDir string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dataDir, "journal"), make([]byte, 64<<10), 0o600); err != nil {
		t.Fatal(err)
	}
}

// Brokers 0 and 1 acknowledge a record, and broker 1 loses it with its journal. It must not elect a leader with broker 2.
func TestDamagedJournalIsRebuiltFromPeers(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	const journaled = "the journaled record"
	c := brokertest.NewTrio(t)
	partitions, earlier := filepath.Join(c.Options[1].DataDir, "partitions"), filepath.Join(t.TempDir(), "partitions")
	brokertest.CloseBroker(t, c.Brokers[1])
	if err := os.CopyFS(earlier, os.DirFS(partitions)); err != nil {
		t.Fatal(err)
	}
	c.Reopen(1)
	c.AwaitRecords(1)
	brokertest.CloseBroker(t, c.Brokers[2])
	brokertest.Produce(t, c.Brokers[0], "orders", 0, journaled)
	brokertest.CloseBroker(t, c.Brokers[0])
	brokertest.CloseBroker(t, c.Brokers[1])
	if err := errors.Join(os.RemoveAll(partitions), os.Rename(earlier, partitions)); err != nil {
		t.Fatal(err)
	}
	damageJournal(t, c.Options[1].DataDir)

	c.Reopen(1)
	brokertest.CloseBroker(t, c.Brokers[1]) // the vote stays withheld without the journal
	c.Reopen(1)
	c.Reopen(2)
	brokertest.BrokersOf(t, c.Brokers[1], func(all []api.Broker) bool { return all[1].CatchingUp > 0 && !all[2].Fenced })
	c.Reopen(0)
	replicatest.Await(t, "all replicas have the record", func() bool {
		first, _ := c.Find(1, journaled)
		second, _ := c.Find(2, journaled)
		return first != "" && second != ""
	})
	brokertest.BrokersOf(t, c.Brokers[1], func(all []api.Broker) bool { return all[1].CatchingUp+all[1].Failing == 0 })
}

func TestDamagedJournalOfTheOnlyReplicaIsKept(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.OpenDir(t, dir)
	brokertest.MakeTopic(t, b, "orders", 1)
	brokertest.CloseBroker(t, b)
	damageJournal(t, dir)
	for range 2 {
		_, err := brokertest.Open(t.Context(), broker.Options{DataDir: dir, Logger: slog.New(slog.DiscardHandler)})
		if !errors.Is(err, log.ErrJournalDamaged) || !strings.Contains(err.Error(), "orders/0") {
			t.Fatalf("the broker starts, or fails with %v", err)
		}
	}
}
