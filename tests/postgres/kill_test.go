//go:build linux

package postgres

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"
	"time"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

var seed = flag.Uint64("kill-seed", 0, "the seed of TestKills; 0 for a random one")

// model has what the tables must contain.
type model struct {
	random *rand.Rand
	rows   map[int]string
	events int
}

// produce writes the same random changes to a compacted topic and to a topic of events.
func (m *model) produce(f *fixture, changes int) {
	var producers []*client.Producer
	for _, topic := range []string{"latest", "events"} {
		producers = append(producers, must(client.NewProducer(f.t.Context(), f.client, client.ProducerOptions{Topic: topic}))(f.t))
	}
	for range changes {
		id, amount := m.random.IntN(3000), fmt.Sprintf("%d.%02d", m.random.Int64(), m.random.IntN(100))
		value := fmt.Appendf(nil, `{"id":%d,"n":%d,"amount":%s}`, id, m.events, amount)
		values := [][]byte{value, value}
		m.rows[id] = fmt.Sprintf("%d|%d|%s", id, m.events, amount)
		if m.events++; m.random.IntN(4) == 0 {
			values[0] = nil
			delete(m.rows, id)
		}
		for i, p := range producers {
			check(f.t, p.Send(f.t.Context(), client.Record{Key: fmt.Appendf(nil, `{"id":%d}`, id), Value: values[i]}, nil))
		}
	}
	for _, p := range producers {
		check(f.t, p.Close(f.t.Context()))
	}
}

func (m *model) compare(f *fixture) {
	var want []string
	for _, id := range slices.Sorted(maps.Keys(m.rows)) {
		want = append(want, m.rows[id])
	}
	f.awaitRows("SELECT id, n, amount FROM latest ORDER BY id", want...)
	f.awaitRows("SELECT count(*), count(DISTINCT n), max(n) + 1 FROM events", fmt.Sprintf("%d|%[1]d|%[1]d", m.events))
}

// Brokers and the server are killed or frozen while transactions are open. The server commits asynchronously, so that a kill
// also loses commits that it has acknowledged.
func TestKills(t *testing.T) {
	const brokers, changes = 3, 12_000
	f := newFixture(t, startServer(t), "kills")
	if *seed == 0 {
		*seed = rand.Uint64()
	}
	t.Logf("replay with -kill-seed=%d", *seed)
	m := &model{random: rand.New(rand.NewPCG(*seed, 0)), rows: map[int]string{}}
	cluster := harness.StartCluster(t, brokers, f.options(harness.Options{}), harness.FixedHosts())
	f.use(cluster.Brokers[0])
	f.secret("db", password)
	f.topic("latest", compact, 4)
	f.topic("events", keep, 4)
	f.sql(`ALTER DATABASE kills SET synchronous_commit = off;
		CREATE TABLE latest (id int PRIMARY KEY, n int, amount numeric); CREATE TABLE events (id int, n int, amount numeric)`)
	f.sink("latest", "--request-timeout 5s")
	f.sink("events", "--request-timeout 5s")

	faults := slices.Repeat([]func(victim int){
		func(victim int) {
			cluster.Kill(t, victim)
			cluster.Restart(t, victim)
		},
		func(int) {
			f.kill(t)
			f.start(t)
		},
		func(victim int) { // it wakes up as a former leader
			cluster.Brokers[victim].Signal(t, syscall.SIGSTOP)
			f.awaitRows("SELECT count(*) >= "+fmt.Sprint(m.events)+" FROM events", "t")
			cluster.Brokers[victim].Signal(t, syscall.SIGCONT)
		},
	}, 3)
	m.random.Shuffle(len(faults), func(i, j int) { faults[i], faults[j] = faults[j], faults[i] })
	for _, fault := range faults {
		harness.AwaitReplicas(t, patience, f.client, harness.Health{Brokers: brokers, InSync: true, NoLearners: true})
		release := f.holdTransactions()
		m.produce(f, changes)
		f.awaitRows("SELECT count(*) > 0 FROM pg_stat_activity WHERE wait_event_type = 'Lock'", "t")
		release()
		<-time.After(time.Duration(m.random.IntN(40)) * time.Millisecond) // any moment of the work will do
		fault(m.random.IntN(brokers))
	}
	m.compare(f)
	for _, name := range []string{"latest", "events"} {
		if counts := f.drain(name); counts.Delivered != int64(m.events) {
			t.Errorf("sink %s has the counts %+v for %d records", name, counts, m.events)
		}
	}
	m.compare(f)
}

// holdTransactions stops the sinks at their positions, so that a backlog awaits them.
func (f *fixture) holdTransactions() (release func()) {
	f.awaitRows("SELECT to_regclass('wasmill_keys')", "wasmill_keys")
	holder := must(f.connect(f.t.Context(), f.database))(f.t)
	check(f.t, holder.Exec(f.t.Context(), "BEGIN; LOCK TABLE wasmill_positions IN SHARE MODE").Close())
	return func() { check(f.t, holder.Close(f.t.Context())) }
}
