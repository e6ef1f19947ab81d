package derive

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/core/stream/account"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// storingAccounts lets a manager that runs nothing yet use the newest format version.
func storingAccounts(t *testing.T, m *Manager) *Manager {
	t.Helper()
	agree := metadata.Entry{At: time.UnixMilli(1), Command: metadata.AgreeVersion{Version: metadata.KnownVersion}}
	image, _, err := metadata.Apply(m.options.Loader.Image(), agree)
	if err != nil {
		t.Fatal(err)
	}
	m.options.Loader.Image = func() *metadata.Image { return image }
	return m
}

// accountAt returns the account once the only task has reached an offset.
func accountAt(t *testing.T, m *Manager, next int64) *api.Account {
	t.Helper()
	replicatest.Await(t, "the offset", func() bool {
		p, _ := m.Progress(7)
		return len(m.Accounts(7)) == 1 && p[0].NextOffset == next
	})
	return account.Sum(slices.Collect(maps.Values(m.Accounts(7))))
}

func TestAccountIsExactAcrossKills(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	c := newCluster(map[string]int{"source": 1, "derived": 1, wasmtest.CommandTopic: 3})
	m, _ := manage(t, c)
	storingAccounts(t, m)
	sent, spec := map[byte]int64{}, c.spec(1, metadata.StartEarliest, commands)
	for round := range int64(12) {
		m.Reconcile(t.Context(), []Spec{spec})
		var values []string
		for range 5 {
			command := "kdrbxf"[random.IntN(6)]
			values, sent[command] = append(values, string(command)+"."), sent[command]+1
		}
		c.at("source", 0).produce(t, recordtest.Values(values...)...)
		if random.IntN(2) == 0 {
			accountAt(t, m, 5*(round+1))
		}
		m = storingAccounts(t, c.kill(t, m))
	}
	m.Reconcile(t.Context(), []Spec{spec})
	a := accountAt(t, m, 60)
	got := []int64{a.Records, a.Stored.Records, a.Filtered.Records, a.Rejected.Records, a.Failed.Records, a.Discarded.Records}
	want := []int64{60, sent['k'] + sent['x'] + sent['f'], sent['d'], sent['r'], sent['b'], sent['r'] + sent['b']}
	if !slices.Equal(got, want) || a.Rejected.LastReason != wasmtest.CommandMessage || a.Problem == "" {
		t.Errorf("records, stored, filtered, rejected, failed and discarded are %v, want %v: %+v", got, want, a)
	}

	spec = c.spec(1, metadata.StartEarliest, commands)
	spec.Resumed++
	m.Reconcile(t.Context(), []Spec{spec})
	if after := accountAt(t, m, 60); after.Problem != "" || after.Discarded.Records != a.Discarded.Records {
		t.Errorf("after a resume, the account is %+v; want the same counts and no problem", after)
	}
}

func TestPauseStopsBeforeTheRecord(t *testing.T) {
	for command, reason := range map[string]string{"r": "rejected the record at offset 2: " + wasmtest.CommandMessage, "b": "failed on the record at offset 2"} {
		c := newCluster(map[string]int{"source": 1, "derived": 1})
		c.at("source", 0).produce(t, recordtest.Values("k0", "d1", command+"2", "k3")...)
		m, _ := manage(t, c)
		halts := make(chan string, 1)
		m.options.Halt = func(_ context.Context, h metadata.HaltDerivation) error { halts <- h.Reason; return nil }
		pausing := commands
		pausing.OnError = abi.OnErrorPause
		for resumed := range int64(2) { // a resume without a fix stops at the same record
			spec := c.spec(1, metadata.StartEarliest, pausing)
			spec.Resumed = resumed
			m.Reconcile(t.Context(), []Spec{spec})
			if got := <-halts; !strings.Contains(got, reason) {
				t.Errorf("the reason is %q, want %q", got, reason)
			}
			if a := accountAt(t, m, 2); a.Records != 2 || a.Discarded.Records != 0 {
				t.Errorf("while paused, the account is %+v", a)
			}
			wantValues(t, "derived", c.at("derived", 0).values(t), "k0")
		}
		m.Reconcile(t.Context(), []Spec{c.spec(2, metadata.StartEarliest, second)})
		if a := accountAt(t, m, 4); a.Records != 4 || a.Stored.Records != 3 {
			t.Errorf("after the fix, the account is %+v", a)
		}
		wantValues(t, "derived", c.at("derived", 0).values(t), "k0", command+"2", "k3")
	}
}
