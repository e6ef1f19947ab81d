package telemetry

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/server/httpapi"
	"github.com/wasmill/wasmill/wasm/engine"
)

// observe makes every kind of observation, with results that are the same every time.
func observe(t testing.TB, tel *Telemetry) {
	const ms = time.Millisecond
	tel.Received("orders", 2, 100, 4096)
	tel.Produced("orders", &broker.ProduceResult{
		Partitions: []broker.ProducedPartition{
			{Partition: 0, Count: 60},
			{Partition: 1, Count: 30, Duplicate: true},
			{Partition: 2, Error: errcode.New(errcode.DiskFull, "full")},
		},
		Dropped: []int{1, 2, 3}, Rejected: []broker.RejectedRecord{{Index: 4}}, Routed: []broker.RoutedRecord{{Index: 5}, {Index: 6}},
	})
	data := batches(t, 2, 5)
	tel.Fetched(broker.NewFetchResponse([]broker.FetchedPartition{
		{Topic: "orders", Batches: data},
		{Topic: "view-of-orders", Batches: data[:len(data)/2]},
		{Topic: "empty"},
		{Topic: "made-up", Err: errcode.New(errcode.UnknownTopicOrPartition, "no")},
	}, nil))
	tel.Phase("produce", 3*ms)
	tel.Phase("fetch", 20*time.Microsecond)
	tel.Phase("append", 700*time.Microsecond)
	log := tel.Log("orders", 0)
	log.Appended(3, 5000)
	log.Appended(1, 100)
	log.Synced(2 * ms)
	tel.Log("orders", 1)
	tel.RegisterPartitions(func() []PartitionStat {
		return []PartitionStat{
			{Topic: "orders", Partition: 0, LogStartOffset: 10, HighWatermark: 70, SizeBytes: 5100},
			{Topic: "orders", Partition: 1, HighWatermark: 0, Failed: true},
		}
	})
	tel.RegisterComparisons(func() []ComparisonStat { return []ComparisonStat{{Topic: "orders", Same: 5, Differing: 2, Skipped: 1}} })
	tel.RegisterDerivations(func() []api.Derivation {
		return []api.Derivation{
			{Name: "alerts", Paused: true, Progress: []api.DerivationProgress{{Partition: 0, Lag: 7}, {Partition: 1, Error: "full"}}},
			{Name: "broken", Progress: []api.DerivationProgress{{Partition: -1, Error: "no module"}}},
		}
	})
	tel.RegisterAccounts(sampleAccounts)
	tel.RegisterTables(func() map[string]api.TableCopy {
		return map[string]api.TableCopy{"customers": {State: api.TableReady, Keys: 2, Bytes: 90, Lag: 3, Hits: 7, Misses: 4}}
	})
	observeConnectors(tel)
	observeTiers(tel)
	tel.RegisterBackups(func() time.Time { return time.Now().Add(-time.Hour) })
	tel.RegisterQueues(func() []api.Queue {
		backlog := api.QueueBacklog{Available: 4, Leased: 3, Delayed: 2, Dead: 1}
		return []api.Queue{{Name: "mailer", Backlog: backlog, DueHeader: "deliver-at", DeletedJobs: 5, DiscardedJobs: 6}}
	})
	tel.RegisterCluster(func() broker.ClusterFigures {
		return broker.ClusterFigures{Unreachable: 1, UnderReplicated: 2, Leaderless: 3, Failing: 4, OverdueErasures: 5, PeerCalls: 6,
			Maintenance: true, MaintenanceRemaining: 7}
	})
	tel.RegisterCertificates(func() map[string]time.Time {
		return map[string]time.Time{"tls-cert": time.Unix(1_900_000_000, 0)}
	})
	tel.RegisterSecurity(func() broker.SecurityFigures {
		return broker.SecurityFigures{FailedAuthentications: 1, Denials: 2, Throttled: 3}
	})
	tel.RegisterTransactions(func() broker.TransactionFigures {
		return broker.TransactionFigures{Committed: 5, Aborted: 3, TimedOut: 1, Open: 2, Oldest: 4 * time.Second}
	})
	tel.RegisterGroups(func() []api.Group {
		return []api.Group{{Name: "billing", MemberCount: 2, Partitions: []api.GroupPartition{{Topic: "orders", Partition: 1, Lag: 9}}}}
	})
	tel.RegisterMemory(func() []admission.Usage {
		return []admission.Usage{{Budget: "answers", InUse: 32, Limit: 1 << 20}, {Budget: "bodies", InUse: 64, Limit: 1 << 21}}
	})

	tel.Instances("redact@2", 2)
	tel.Instances("redact@2", -1)
	tel.Breaker("redact@2", 1)
	tel.Memory("redact@2", 1<<20)
	tel.Memory("redact@2", -1<<16)
	tel.Call("redact@2", ms, 50, 2048, nil)
	tel.Call("redact@2", 40*time.Second, 50, 2048, errors.New("trap"))
	tel.Outcome("redact@2", engine.Outcome{In: 100, Kept: 60, Emitted: 30, Routed: 2, Dropped: 3, Rejected: 1, Failed: 4})
	tel.GuestMetric("redact@2", "redacted", 5)
	tel.GuestMetric("redact@2", "redacted", -2)
	observeRequests(t, tel)
}

func observeRequests(t testing.TB, tel *Telemetry) {
	tel.ConnectionRefused()
	tel.KafkaRequest("Produce", time.Millisecond, 100, 50)
	tel.FetchedForRack(true, 950)
	tel.FetchedForRack(false, 50)
	request := &httpapi.Request{Method: "POST", Route: "/v1/topics/{topic}/records", BytesIn: 4096}
	ctx := tel.RequestStarted(t.Context(), request)
	tel.RequestStarted(t.Context(), request) // still under way
	request.Status, request.BytesOut, request.Duration = 507, 200, 4*time.Millisecond
	request.Err = errcode.New(errcode.DiskFull, "full")
	tel.RequestFinished(ctx, request)
}

// stable replaces what is another one in every run or build.
func stable(text string) string {
	text = regexp.MustCompile(`(?m)^(wasmill_uptime_seconds) .*$`).ReplaceAllString(text, "$1 UPTIME")
	text = regexp.MustCompile(`(?m)^(wasmill_backup_age_seconds) [3-6]\d{3}$`).ReplaceAllString(text, "$1 HOUR")
	text = regexp.MustCompile(`go_version="[^"]*"`).ReplaceAllString(text, `go_version="GO"`)
	var ours []string
	for line := range strings.Lines(text) {
		if strings.Contains(line, "wasmill_") || strings.HasPrefix(line, "target_info") {
			ours = append(ours, line)
		}
	}
	return strings.Join(ours, "")
}

func TestMetricsGolden(t *testing.T) {
	const golden = "testdata/metrics.golden"
	tel := start(t, Options{})
	observe(t, tel)
	text := scrape(t, tel)
	values(t, text)
	got := stable(text)
	if *update {
		if err := os.WriteFile(golden, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if got != string(want) {
		t.Errorf("the metrics differ from %s (-update writes it anew):\n%s", golden, got)
	}
	for _, family := range []string{"go_goroutines ", "process_resident_memory_bytes "} {
		if !strings.Contains(text, "\n"+family) {
			t.Errorf("there is no %s", family)
		}
	}
}

// documented are the metrics that docs/telemetry.md lists in its tables.
func documented(text string) []string {
	var names []string
	for _, m := range regexp.MustCompile("(?m)^\\| `(wasmill_[a-z_]+)` \\|").FindAllStringSubmatch(text, -1) {
		names = append(names, m[1])
	}
	return names
}

// served are the metrics that a scrape shows, with their types.
func served(text string) map[string]string {
	names := map[string]string{}
	for _, m := range regexp.MustCompile(`(?m)^# TYPE (wasmill_\w+) (\w+)$`).FindAllStringSubmatch(text, -1) {
		names[m[1]] = m[2]
	}
	return names
}

func TestEveryMetricIsDocumented(t *testing.T) {
	doc, err := os.ReadFile("../../../docs/telemetry.md")
	if err != nil {
		t.Fatal(err)
	}
	tel := start(t, Options{})
	observe(t, tel)
	got, listed := served(scrape(t, tel)), documented(string(doc))
	for name, kind := range got {
		if !slices.Contains(listed, name) {
			t.Errorf("docs/telemetry.md does not list %s", name)
		} else if !regexp.MustCompile("(?m)^\\| `" + name + "` \\| " + kind + " \\|").Match(doc) {
			t.Errorf("docs/telemetry.md does not say that %s is a %s", name, kind)
		}
	}
	for _, name := range listed {
		if got[name] == "" {
			t.Errorf("docs/telemetry.md lists %s, which is not served", name)
		}
	}
	if len(got) < 30 {
		t.Errorf("only %d metrics are served: %v", len(got), slices.Sorted(maps.Keys(got)))
	}
}

// TestDeletedTopicsLeave whether or not metrics were read while they were there, and views too.
func TestDeletedTopicsLeave(t *testing.T) {
	tel := start(t, Options{})
	known := map[string]bool{"kept": true, "view": true}
	tel.RegisterNames(func(name string) bool { return known[name] })
	tel.RegisterPartitions(func() []PartitionStat { return []PartitionStat{{Topic: "kept"}} })
	count := func(name string) {
		tel.Log(name, 0).Appended(1, 10)
		tel.Received(name, 1, 1, 10)
		tel.Fetched(broker.NewFetchResponse([]broker.FetchedPartition{{Topic: name, Batches: batches(t, 1, 1)}}, nil))
	}
	known["seen"] = true
	for _, name := range []string{"kept", "view", "seen"} {
		count(name)
	}
	wantValues(t, values(t, scrape(t, tel)), map[string]float64{"wasmill_log_appended_bytes_total{topic=seen}": 10})
	delete(known, "seen")
	count("never seen")
	count("seen") // a request that was under way
	got := values(t, scrape(t, tel))
	wantValues(t, got, map[string]float64{
		"wasmill_log_appended_bytes_total{topic=kept}":    10,
		"wasmill_topic_produced_bytes_total{topic=kept}":  10,
		"wasmill_topic_fetched_records_total{topic=view}": 1,
	})
	for series := range got {
		if strings.Contains(series, "seen") {
			t.Errorf("%s is still there", series)
		}
	}
}

func TestGuestMetricsAreBounded(t *testing.T) {
	tel := start(t, Options{})
	for i := range maxGuestMetrics + 10 {
		tel.GuestMetric("greedy@1", fmt.Sprintf("m%d", i), 1)
	}
	tel.GuestMetric("modest@1", "m", 1)
	wantValues(t, values(t, scrape(t, tel)), map[string]float64{
		"wasmill_module_guest{module=greedy@1,name=m0}":      1,
		"wasmill_module_guest{module=greedy@1,name=(other)}": 10,
		"wasmill_module_guest{module=modest@1,name=m}":       1,
	})
}

// TestConcurrentUse counts from many goroutines while others read; nothing may be lost.
func TestConcurrentUse(t *testing.T) {
	const workers, rounds = 8, 200
	tel := start(t, Options{})
	tel.RegisterPartitions(func() []PartitionStat { return []PartitionStat{{Topic: "t"}} })
	var g sync.WaitGroup
	for w := range workers {
		g.Go(func() {
			log := tel.Log("t", 0)
			for i := range rounds {
				tel.Received("t", 1, 2, 3)
				tel.Produced("t", &broker.ProduceResult{Partitions: []broker.ProducedPartition{{Count: 2}}})
				tel.Fetched(broker.NewFetchResponse([]broker.FetchedPartition{
					{Err: errcode.New(errcode.OffsetOutOfRange, "no")}}, nil))
				tel.Call("m@1", time.Millisecond, 1, 1, nil)
				tel.GuestMetric("m@1", fmt.Sprintf("g%d", i%4), 1)
				log.Appended(1, 10)
				log.Synced(time.Millisecond)
				r := &httpapi.Request{Method: "GET", Route: "/r", Status: 200 + i%3}
				tel.RequestFinished(tel.RequestStarted(t.Context(), r), r)
				if w == 0 && i%20 == 0 {
					scrape(t, tel)
				}
			}
		})
	}
	g.Wait()
	const n = workers * rounds
	wantValues(t, values(t, scrape(t, tel)), map[string]float64{
		"wasmill_topic_produced_records_total{topic=t}":                  2 * n,
		"wasmill_topic_written_records_total{topic=t}":                   2 * n,
		"wasmill_errors_total{code=OFFSET_OUT_OF_RANGE,operation=fetch}": n,
		"wasmill_module_calls_total{module=m@1,outcome=ok}":              n,
		"wasmill_module_guest{module=m@1,name=g3}":                       n / 4,
		"wasmill_log_appended_bytes_total{topic=t}":                      10 * n,
		"wasmill_phase_duration_seconds_count{phase=sync}":               n,
		"wasmill_http_active_requests{}":                                 0,
	})
}

func observeConnectors(tel *Telemetry) {
	tel.RegisterLinks(func() map[string][]api.LinkedTopic {
		return map[string][]api.LinkedTopic{"old": {{Name: "orders", Lag: 5, Partitions: []api.LinkedPartition{{SkippedOffsets: 2}}}}}
	})
	tel.RegisterStranded(func() map[string][]api.StrandedRecords {
		return map[string][]api.StrandedRecords{"old": {{Topic: "users", Records: 1}, {Topic: "users", Partition: 1, Records: 2}}}
	})
	tel.RegisterSinks(func() []sink.Figures { return []sink.Figures{{Name: "billing", Counters: new(sink.Counters), Lag: 3}} })
	tel.RegisterConnectors(func() []api.ConnectorInfo {
		return []api.ConnectorInfo{{Kind: api.KindSink, Name: "billing", State: api.ConnectorFailing}}
	})
	tel.RegisterSources(func() map[string]api.SourceStatus {
		return map[string]api.SourceStatus{"github": {Stored: 6, Duplicates: 5, Filtered: 4, Rejected: 3, Failed: 2, Unverified: 1}}
	})
}

func observeTiers(tel *Telemetry) {
	tel.RegisterTiers(func() []broker.TierReplica {
		return []broker.TierReplica{
			{Topic: "orders", Leads: true, PartitionTier: api.PartitionTier{RemoteBytes: 9000, UploadLagBytes: 70}},
			{Topic: "orders", Partition: 2, PartitionTier: api.PartitionTier{RemoteBytes: 8000, Error: "down"}},
		}
	}, func() (broker.TierFigures, bool) {
		return broker.TierFigures{
			UploadedBytes: 1, DownloadedBytes: 2, DeletedObjects: 3, WriteErrors: 4, ReadErrors: 5, DeleteErrors: 6, CacheBytes: 7,
		}, true
	})
}
