package olddata

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

func TestEveryVersionHasADirectory(t *testing.T) {
	for version := metadata.FirstVersion; version <= metadata.KnownVersion; version++ {
		if _, err := Load(fmt.Sprintf("testdata/v%d.json", version)); err != nil {
			t.Errorf("%v; create it with tests/olddata/make", err)
		}
	}
}

// TestReleasedDirectoryIsComplete guards the checks that run only if the expectation asks for them.
func TestReleasedDirectoryIsComplete(t *testing.T) {
	e, err := Load("testdata/v9-31df039f.json")
	succeed(t, err)
	if e.MadeBy != "31df039f" || e.Version != 9 || len(e.Subjects) < 3 || e.Kafka == nil {
		t.Errorf("made by %s in version %d, with %d subjects and Kafka state %v", e.MadeBy, e.Version, len(e.Subjects), e.Kafka)
	}
}

// checkFeatures resumes the work that make/features.go left unfinished.
func checkFeatures(t *testing.T, c *client.Client, version int) {
	if version >= 3 {
		checkGroup(t, c)
	}
	if version >= 5 {
		checkQueue(t, c)
		checkTransactions(t, c)
		checkCompactedTopic(t, c)
	}
	if version >= 9 {
		checkState(t, c)
		checkAllWrites(t, c)
	}
	if version >= 10 {
		checkWatermarks(t, c)
		checkPausedAtRecord(t, c)
		checkReplayMarks(t, c)
	}
	if version >= 11 {
		checkLookupTables(t, c)
	}
	if version >= 15 {
		checkFlows(t, c)
	}
	if version >= 16 {
		checkJoin(t, c)
	}
	if version >= 17 {
		checkWindowOfWindows(t, c)
	}
	if version >= 20 {
		checkDelayedJobs(t, c)
	}
	if version >= 21 {
		checkDefaults(t, c)
		checkRows(t, c)
	}
}

func succeed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func valuesOf(t *testing.T, c *client.Client, topic string) (values []string) {
	t.Helper()
	_, rows, err := ReadLog(deadline(t), c, topic, 0)
	succeed(t, err)
	for _, row := range rows {
		values = append(values, strings.TrimSpace(string(row.Value)))
	}
	return values
}

func expectValues(t *testing.T, c *client.Client, topic string, want ...string) {
	t.Helper()
	if got := valuesOf(t, c, topic); !slices.Equal(got, want) {
		t.Errorf("%s contains %q, want %q", topic, got, want)
	}
}

func checkGroup(t *testing.T, c *client.Client) {
	ctx := deadline(t)
	stored, err := c.Group(ctx, "billing")
	succeed(t, err)
	if p := stored.Partitions; len(p) != 1 || p[0].Member != "billing-1" || p[0].Offset != 2 || p[0].Lag != 1 {
		t.Fatalf("the group lost its assignment or offset: %+v", stored)
	}
	g, err := client.JoinGroup(ctx, c, client.GroupOptions{
		Group: "billing", Member: "billing-1", Topics: []string{"invoices"},
	})
	succeed(t, err)
	var got []string
	for len(got) == 0 {
		_, err := g.Poll(ctx, func(r *client.ConsumedRecord) error { got = append(got, string(r.Value)); return nil })
		succeed(t, err)
	}
	succeed(t, g.Close(ctx))
	stored, err = c.Group(ctx, "billing")
	succeed(t, err)
	if !slices.Equal(got, []string{"third"}) || stored.Lag != 0 {
		t.Errorf("the group resumed with %q and has lag %d, want only the third record and no lag", got, stored.Lag)
	}
}

func checkQueue(t *testing.T, c *client.Client) {
	ctx := deadline(t)
	deliveries := map[string]int{}
	for {
		q, err := c.Queue(ctx, "mailer")
		succeed(t, err)
		if q.MaxDeliveries != 7 || q.DeadLetterTopic != "jobs-dead" {
			t.Fatalf("the queue lost its settings: %+v", q)
		}
		if q.Backlog.Total == 0 {
			break
		}
		jobs, err := c.Receive(ctx, "mailer", client.ReceiveOptions{})
		succeed(t, err)
		for _, job := range jobs {
			deliveries[string(job.Value)] = job.Deliveries
			succeed(t, c.Ack(ctx, "mailer", job.Receipt))
		}
	}
	if want := map[string]int{"leased": 2, "released": 2, "unread": 1}; !maps.Equal(deliveries, want) {
		t.Errorf("delivery counts %v, want %v", deliveries, want)
	}
	expectValues(t, c, "jobs-dead", "rejected")
}

func checkDelayedJobs(t *testing.T, c *client.Client) {
	ctx := deadline(t)
	var jobs []client.Delivery
	for len(jobs) == 0 {
		var err error
		jobs, err = c.Receive(ctx, "reminder", client.ReceiveOptions{MaxRecords: 2, Lease: time.Hour})
		succeed(t, err)
	}
	q, err := c.Queue(ctx, "reminder")
	succeed(t, err)
	if len(jobs) != 1 || string(jobs[0].Value) != "due" || q.DueHeader != "due" || q.Backlog.Dead != 1 {
		t.Errorf("received %+v from %+v, want the due job, and the malformed one to be dead", jobs, q)
	}
}

func checkTransactions(t *testing.T, c *client.Client) {
	ctx := deadline(t)
	p, err := client.NewTransactionalProducer(ctx, c, client.TransactionOptions{ID: "shop"})
	succeed(t, err)
	succeed(t, p.Transact(ctx, func(tx *client.Transaction) error {
		return tx.Send(ctx, "credits", client.Record{Value: []byte("upgraded")})
	}))
	expectValues(t, c, "debits", "committed", "plain")
	expectValues(t, c, "credits", "committed", "upgraded")
}

func checkCompactedTopic(t *testing.T, c *client.Client) {
	got := valuesOf(t, c, "prices")
	if len(got) < 3 || len(got) >= 60 || got[0] != "2" || got[1] != "" || got[len(got)-1] != "99" {
		t.Errorf("prices contains %q, want the constant key, the tombstone and the latest updates", got)
	}
}

// TestDirectoryOfTheLastReleaseIsComplete guards the checks of connectors, lookup tables and tiered topics.
func TestDirectoryOfTheLastReleaseIsComplete(t *testing.T) {
	e, err := Load("testdata/v13-2380e8f8.json")
	succeed(t, err)
	flags, err := UnpackTier("testdata/v13-2380e8f8.tar.gz", t.TempDir())
	if err != nil || e.MadeBy != "2380e8f8" || e.Version != metadata.TierVersion || len(flags) == 0 {
		t.Errorf("made by %s in version %d, with the tier store %q: %v", e.MadeBy, e.Version, flags, err)
	}
}
