package backup

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// awaitBackupAge waits until a broker exports the age of the last backup.
func awaitBackupAge(t *testing.T, b *harness.Broker) {
	t.Helper()
	harness.Eventually(t, patience, func(ctx context.Context) error {
		resp, err := http.DefaultClient.Do(must(http.NewRequestWithContext(ctx, http.MethodGet, b.URL+"/metrics", nil))(t))
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if text, _ := io.ReadAll(resp.Body); !strings.Contains(string(text), "\nwasmill_backup_age_seconds") {
			return fmt.Errorf("%s does not export the age of the backup", b.URL)
		}
		return nil
	})
}

func TestBackupAgeSurvivesRestartsAndReachesNewBrokers(t *testing.T) {
	slow(t)
	b := harness.Start(t, harness.Options{})
	wasmill(t, nil, "backup", "create", t.TempDir(), "--server", b.URL)
	b.Kill(t)
	cluster := harness.Cluster{Brokers: []*harness.Broker{harness.Start(t, harness.Options{Data: b.Data})}}
	cluster.Grow(t, 2)
	for _, b := range cluster.Brokers {
		awaitBackupAge(t, b)
	}
}

func TestBackupUnderChurn(t *testing.T) {
	slow(t)
	brokers := harness.StartCluster(t, 3, harness.Options{}).Brokers
	c, server := brokers[0].Client(t), brokers[0].URL
	harness.CreateTopic(t, c, client.TopicSpec{Name: "single", Partitions: 3, Replication: 1})
	awaitReplicas(t, c, 3)
	fill(t, c, "single", 12)

	t.Run("topics come and go", func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		var churn sync.WaitGroup
		defer churn.Wait()
		defer cancel()
		for n := range 6 {
			churn.Go(func() {
				for name := fmt.Sprint("scratch-", n); ctx.Err() == nil; {
					_, _ = c.CreateTopic(t.Context(), client.TopicSpec{Name: name, Partitions: 2}) // only load
					_ = c.DeleteTopic(t.Context(), name)
				}
			})
		}
		location := t.TempDir()
		for range 3 {
			wasmill(t, nil, "backup", "create", location, "--server", server)
		}
		wasmill(t, nil, "backup", "verify", location)
	})

	location := t.TempDir()
	running := freeze(t, "backup", "create", location, "--server", server)
	leader := must(c.Topic(t.Context(), "single"))(t).State[0].Leader
	harness.Eventually(t, patience, func(context.Context) error {
		if r := harness.Run(t, nil, "cluster", "drain", leader, "--server", server); r.Code != 0 {
			return fmt.Errorf("drain: %s", r.Stderr)
		}
		return nil
	})
	if stderr, err := running.finish(); err != nil {
		t.Fatalf("a drain fails the backup: %v\n%s", err, stderr)
	}
	for n, b := range brokers[:2] { // at least one forwards the records
		wasmill(t, nil, "restore", location, "--topic", "single", "--as", fmt.Sprint("again-", n), "--server", b.URL)
		want, got := mustRead(t, c, "single", 0), mustRead(t, c, fmt.Sprint("again-", n), 0)
		if !slices.EqualFunc(want.records, got.records, sameRecord) {
			t.Errorf("restored %d of %d records", len(got.records), len(want.records))
		}
	}
}
