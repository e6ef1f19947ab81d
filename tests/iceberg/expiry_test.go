//go:build unix

package iceberg

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/tests/harness"
)

var costCommits = flag.Int("cost-commits", 260, "the number of commits of CommitCost")

// peek returns the body of a request, and leaves it readable.
func peek(r *http.Request) []byte {
	body, _ := io.ReadAll(r.Body) // the server refuses an incomplete body
	r.Body = io.NopCloser(bytes.NewReader(body))
	return body
}

// awaitSnapshots waits until the table has the snapshots with some sequence numbers, and the store has exactly their files.
func (f *fixture) awaitSnapshots(want ...int) {
	f.t.Helper()
	harness.Eventually(f.t, patience, func(context.Context) error {
		var got []int
		for _, s := range f.metadata().Snapshots {
			got = append(got, s.Sequence)
		}
		slices.Sort(got)
		return unless(slices.Equal(got, want), "the snapshots are %v, want %v", got, want)
	})
	var reachable []string
	check(f.t, f.script.Call(&reachable, "reachable", f.table()))
	harness.Eventually(f.t, patience, func(context.Context) error {
		stored := slices.Sorted(slices.Values(f.files()))
		return unless(slices.Equal(stored, reachable), "the store has\n%q, want\n%q", stored, reachable)
	})
}

func testExpiry(f *fixture) {
	p := f.proxyCatalog()
	p.intercept(func(w http.ResponseWriter, r *http.Request) {
		if bytes.Contains(peek(r), []byte("remove-snapshots")) { // it takes effect, but its response is lost
			defer w.WriteHeader(http.StatusBadGateway)
			w = httptest.NewRecorder()
		}
		p.forward.ServeHTTP(w, r)
	})
	prefix := f.startWithSchema("AVRO", `{"type": "record", "name": "R", "fields": [{"name": "n", "type": "int"}]}`)
	var rows []string
	commit := func(times int) {
		for range times {
			f.write(prefix + avro(len(rows)))
			rows = append(rows, fmt.Sprintf(`{"wasmill_offset": %d, "n": %[1]d}`, len(rows)))
			f.awaitEnd(int64(len(rows)))
		}
	}
	commit(18) // a merge replaces the first 16 manifests
	f.update(fmt.Sprintf(`{"action": "set-snapshot-ref", "ref-name": "tag", "type": "tag", "snapshot-id": %d}`, f.metadata().Snapshot))
	commit(1)
	check(f.t, f.script.Call(nil, "append", f.table(), -1, false))
	f.update(`{"action": "remove-properties", "removals": ["commit.manifest-merge.enabled"]}`)
	commit(2)
	keep := func(snapshots int) {
		f.spec.Iceberg.KeepSnapshots = snapshots
		f.put()
		f.broker.Kill(f.t)
		f.broker = f.broker.Restart(f.t)
		f.client = f.broker.Client(f.t)
		commit(1)
	}
	keep(2)
	f.awaitSnapshots(18, 19, 20, 21, 22, 23) // from the tag on

	f.update(`{"action": "remove-snapshot-ref", "ref-name": "tag"}`)
	keep(1)
	f.awaitSnapshots(20, 21, 22, 23, 24) // from the other writer's snapshot on
	f.expect(append(rows, `{"wasmill_offset": -1}`)...)
	if got := f.metadata().Properties["write.metadata.delete-after-commit.enabled"]; got != "true" {
		f.t.Errorf("the deletion of old metadata files is %q", got)
	}
}

// cost is the traffic to the catalog and the store, in both directions.
type cost struct{ requests, bytes float64 }

// meterCommits sends the total cost at each commit.
func (f *fixture) meterCommits(totals chan<- cost) {
	var requests, size atomic.Int64
	for _, p := range []*proxy{f.proxyCatalog(), f.proxyStore()} {
		p.intercept(func(w http.ResponseWriter, r *http.Request) {
			body, response := peek(r), httptest.NewRecorder()
			p.forward.ServeHTTP(response, r)
			total := cost{float64(requests.Add(1)), float64(size.Add(int64(len(body) + response.Body.Len())))}
			maps.Copy(w.Header(), response.Header())
			w.WriteHeader(response.Code)
			_, _ = response.Body.WriteTo(w) // the broker retries
			if response.Code == http.StatusOK && bytes.Contains(body, []byte("add-snapshot")) {
				totals <- total
			}
		})
	}
}

// The cost of a commit is the mean of a window that has two merges and two expiries.
func testCommitCost(f *fixture) {
	const window, keep = 32, 10
	committed, totals := make(chan cost, *costCommits), []cost{{}}
	f.meterCommits(committed)
	f.start(harness.Options{})
	f.spec.Iceberg.KeepSnapshots = keep
	f.put()
	for n := range *costCommits {
		f.write("a")
		select {
		case total := <-committed:
			totals = append(totals, total)
		case <-time.After(patience):
			f.t.Fatalf("the sink stopped after %d commits", n)
		}
	}
	at := func(n int) cost {
		return cost{(totals[n].requests - totals[n-window].requests) / window, (totals[n].bytes - totals[n-window].bytes) / window}
	}
	early, highest := at(100), cost{}
	for n := 100; n <= *costCommits; n++ {
		highest = cost{max(highest.requests, at(n).requests), max(highest.bytes, at(n).bytes)}
	}
	f.t.Logf("requests and bytes: %.1f at commit 100, %.1f at commit %d, at most %.1f", early, at(*costCommits), *costCommits, highest)
	if highest.requests > 2*early.requests || highest.bytes > 2*early.bytes {
		f.t.Error("the cost has more than doubled")
	}
	if snapshots, files := len(f.metadata().Snapshots), len(f.files())-*costCommits; snapshots > keep+window || files > 128 {
		f.t.Errorf("%d snapshots and %d manifests and manifest lists remain", snapshots, files)
	}
}
