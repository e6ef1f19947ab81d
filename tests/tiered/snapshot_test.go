package tiered

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/wasmill/wasmill/core/cluster/witness/witnesstest"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/raftstore/peer/peertest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// site is a cluster with a tiered topic, a sink and a backup location.
type site struct {
	t         *testing.T
	store     *harness.Store
	brokers   []broker
	backups   string
	delivered sync.Map // the ids of the sink's requests, by their bodies
}

func newSite(t *testing.T, size int) *site {
	s := &site{t: t, store: harness.NewStore(t), backups: t.TempDir()}
	endpoint := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // the sink repeats a broken request
		s.delivered.Store(string(body), r.Header.Get("webhook-id"))
	}))
	t.Cleanup(endpoint.Close)
	allow := "--allow-outbound=" + endpoint.Listener.Addr().String()
	if size == 1 {
		s.brokers = []broker{start(t, s.store, harness.Options{Args: []string{allow}})}
	} else {
		s.brokers = startCluster(t, s.store, func(_ int, o *harness.Options) {
			o.Args = append(o.Args, allow, "--peer", peertest.FreeAddress(t))
		})
		s.brokers[0].awaitSound()
	}
	s.brokers[0].createTopic()
	s.run("topic", "create", "orders")
	s.run("sink", "create", "hook", "--topic", "orders", "--url", endpoint.URL)
	return s
}

// run runs a command against the last broker, whose snapshot is the newest.
func (s *site) run(args ...string) {
	s.t.Helper()
	wasmill(s.t, nil, append(args, "--server", s.brokers[len(s.brokers)-1].URL)...)
}

func (s *site) await(what string, ok func() bool) {
	s.t.Helper()
	harness.Eventually(s.t, patience, func(context.Context) error {
		if !ok() {
			return fmt.Errorf("it never happens that %s", what)
		}
		return nil
	})
}

// deliver returns the id under which the sink has sent a new record.
func (s *site) deliver(value string) (id any) {
	s.t.Helper()
	batch := recordtest.Build(s.t, record.BuilderOptions{}, record.Record{Value: []byte(value)})
	check(s.t, must(s.brokers[0].client.ProduceBatches(deadline(s.t), "orders", 0, batch))(s.t).Err())
	s.await("the sink delivers "+value, func() (ok bool) { id, ok = s.delivered.Load(value); return ok })
	return id
}

// snapshots copies the volumes. The first outdated ones are taken one at a time, each older than all that follow.
func (s *site) snapshots(outdated int) (dirs []string) {
	take := func(from, to int) {
		for _, b := range s.brokers[from:to] {
			b.Stop(s.t)
			dirs = append(dirs, copyOf(s.t, b.Data))
			harness.PassAsSnapshot(s.t, dirs[len(dirs)-1], b.Data)
		}
		for i := from; i < to; i++ {
			s.brokers[i] = connect(s.t, s.brokers[i].Restart(s.t))
		}
		if len(s.brokers) > 1 {
			s.brokers[0].awaitSound()
		}
	}
	for i := range outdated {
		take(i, i+1)
		s.await("the snapshot is outdated", func() bool {
			return witnesstest.Outdates(s.brokers[2].Data, dirs[i], s.idOf(i))
		})
	}
	take(outdated, len(s.brokers))
	return dirs
}

func (s *site) idOf(i int) string {
	for _, b := range must(s.brokers[2].client.Brokers(deadline(s.t)))(s.t) {
		if b.HTTP == s.brokers[i].URL {
			return b.ID
		}
	}
	return ""
}

// restore replaces the volumes, and starts the brokers with unchanged settings.
func (s *site) restore(dirs []string, outdated int) {
	for _, b := range s.brokers {
		b.Kill(s.t)
	}
	launched := make([]*harness.Broker, len(dirs))
	for i, b := range s.brokers {
		b.Data = dirs[i]
		launched[i] = b.Relaunch(s.t)
	}
	for i, b := range launched {
		if i < outdated {
			s.await("an outdated broker waits", func() bool { return strings.Contains(b.Log(), "copied at different times") })
			b.URL = s.brokers[i].URL
		} else {
			b.WaitReady(s.t)
		}
		s.brokers[i] = connect(s.t, b)
	}
}

// The original continues after the snapshots, with further objects, backups and ids, and is then lost.
func TestRestoreFromVolumeSnapshotsTakesOneCommand(t *testing.T) {
	slow(t)
	for name, c := range map[string]struct{ size, outdated int }{
		"one broker": {1, 0}, "three at once": {3, 0}, "one of three is older": {3, 1}, "three in turn": {3, 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, c.size)
			s.brokers[0].write(0, perMiB)
			s.brokers[0].awaitRemote(perMiB)
			dirs := s.snapshots(c.outdated)
			s.brokers[0].write(perMiB, 2*perMiB)
			s.brokers[0].awaitRemote(2 * perMiB)
			before := s.deliver("before")
			lost := must(s.brokers[0].client.CreateTopic(deadline(t), client.TopicSpec{Name: "lost", Partitions: 1}))(t)
			s.run("backup", "create", s.backups)

			s.restore(dirs, c.outdated)
			s.run("cluster", "take-over", "--yes")

			b := s.brokers[0]
			s.await("status reports no problem", func() bool { return harness.Run(t, nil, "status", "--server", b.URL).Code == 0 })
			b.expect(0, perMiB)
			if s.deliver("after") == before {
				t.Errorf("two records with one offset have the id %v, so a receiver discards the second", before)
			}
			b.write(perMiB, 3*perMiB)
			b.awaitRemote(3 * perMiB)
			b.expect(0, 3*perMiB)
			if next := must(b.client.CreateTopic(deadline(t), client.TopicSpec{Name: "next", Partitions: 1}))(t); next.ID <= lost.ID {
				t.Errorf("the next topic has id %d, and the original has issued %d", next.ID, lost.ID)
			}
			s.run("backup", "create", s.backups)
			wasmill(t, nil, "backup", "verify", s.backups)
			wasmill(t, nil, "backup", "prune", s.backups, "--keep", "1")
			if list := harness.Run(t, nil, "backup", "list", s.backups).Stdout; strings.Count(list, "complete") != 1 {
				t.Errorf("prune --keep 1 keeps\n%s", list)
			}
			b.deleteTopic(s.store, nil)
		})
	}
}
