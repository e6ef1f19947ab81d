package derive

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/account"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
	"github.com/wasmill/wasmill/core/stream/shuffle"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/abi"
)

func TestRepartitioning(t *testing.T) {
	b := loadBuiltins(t)
	tests := map[string]func(*testing.T, *builtins){
		"groups of the plugin": testGroupsOfThePlugin, "rekey across an upgrade": testRekeyAcrossUpgrade,
		"backlog of a replaced head": testBacklogOfReplacedHead, "head waits for the tail": testHeadWaitsForTail,
		"windows downstream": testWindowsAfterShuffle, "account of split records": testAccountOfSplitRecords,
		"parts in several partitions": testPartsInSeveralPartitions, "keys stay in place": testKeysStayInPlace,
		"head of windows waits sooner": testHeadOfWindowsWaitsSooner, "leading partition waits": testLeadingPartitionWaits,
	}
	for seed := range uint64(3) {
		tests[fmt.Sprint("kills, seed ", seed)] = func(t *testing.T, b *builtins) { testShuffleUnderKills(t, b, seed) }
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, b)
		})
	}
}

// regroup creates or updates a derivation that is repartitioned before a stage.
func regroup(source, output string, stage int, by string, stages ...metadata.Stage) metadata.PutDerivation {
	return metadata.PutDerivation{
		Name: output, Topic: source, Output: output, Stages: stages, Retire: true, Stateful: []string{"aggregate@1", "unique@1"},
		Grouping: &metadata.Grouping{Stage: stage, By: by, Stateful: true, Regroups: true},
	}
}

// addShuffleTopic gives the fake cluster the topic that a step reads, if that is new.
func (f *flow) addShuffleTopic(step *metadata.Derivation) {
	if s := step.Declared().Shuffle; s != nil {
		t := f.image.Load().Topic(s.Topic())
		f.mu.Lock()
		defer f.mu.Unlock()
		f.made, f.ids[t.Name] = max(f.made, 1000), t.ID
		f.growLocked(t.Name, int(t.Partitions))
	}
}

func (f *flow) records(topic string, number int) (all []recordtest.Stored) {
	p := f.at(topic, number)
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, b := range p.batches {
		all = append(all, recordtest.Read(f.t, b)...)
	}
	return all
}

// testShuffleUnderKills updates both steps and adds source partitions. Each closed window must have all its records.
func testShuffleUnderKills(t *testing.T, b *builtins, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 2))
	f := b.newFlow(t, map[string]int{"orders": 3, "totals": 1})
	f.timeouts["totals"] = off
	var closed []string
	for round := range int64(4) {
		counts := map[string]int{}
		for number := range 3 {
			for i := range 10 + random.Int64N(20) {
				shop := fmt.Sprint("s", random.IntN(6))
				f.order("orders", number, shop, round*minute+i)
				counts[shop]++
			}
			f.order("orders", number, "s0", (round+1)*minute)
		}
		delete(counts, "s0")
		for shop, count := range counts {
			closed = append(closed, fmt.Sprintf("%s@%d=%d", shop, round*minute, count))
		}
		f.alive.Store(1 + random.Int64N(20))
		filter := builtinStage("filter", fmt.Sprintf(`{"keep":"value.shop != 's0' and value.shop != 'x%d'"}`, round))
		f.apply(regroup("orders", "totals", 1, "value.shop", filter, builtinStage("aggregate", `{"by":"value.shop","size":"1m"}`)))
		f.expectWindows("totals", closed...)
		f.alive.Store(0)
	}
	topic := f.image.Load().Derivation("totals").Shuffle.Topic()
	for number := range 3 {
		f.await("the shuffle topic is trimmed", func() bool {
			bounds := f.at(topic, number).Bounds()
			return bounds.LogStart == bounds.HighWatermark
		})
	}
}

// testBacklogOfReplacedHead moves a filter from the tail to the head while the shuffle topic has records.
func testBacklogOfReplacedHead(t *testing.T, b *builtins) {
	f := b.newFlow(t, map[string]int{"orders": 2, "firsts": 1})
	unique, filter := builtinStage("unique", `{"by":"value.shop","within":"1d"}`), builtinStage("filter", `{"keep":"value.shop != 'secret'"}`)
	f.apply(regroup("orders", "firsts", 0, "", unique, filter))
	block := func(err error) {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.gone["firsts/0"] = err
	}
	f.order("orders", 0, "a", 0)
	f.await("the first record is derived", func() bool { return len(f.records("firsts", 0)) == 1 })
	block(errors.New("unreachable"))
	for _, shop := range []string{"b", "secret", "a"} {
		f.order("orders", 1, shop, 0)
	}
	f.awaitCaughtUp("firsts") // the head
	f.apply(regroup("orders", "firsts", 1, "", filter, unique))
	for _, shop := range []string{"secret", "b", "c"} {
		f.order("orders", 1, shop, 0)
	}
	f.awaitCaughtUp("firsts")
	block(nil)
	var got []string
	f.await("the last record is derived", func() bool {
		got = f.at("firsts", 0).values(t)
		return slices.Contains(got, `{"shop":"c"}`)
	})
	if want := []string{`{"shop":"a"}`, `{"shop":"b"}`, `{"shop":"c"}`}; !slices.Equal(got, want) {
		t.Errorf("the output is %q, want %q", got, want)
	}
}

// testAccountOfSplitRecords splits records in the head. The tail stops between two parts of the last one, and restarts.
func testAccountOfSplitRecords(t *testing.T, b *builtins) {
	f := b.newFlow(t, map[string]int{"orders": 2, "firsts": 1})
	halts := make(chan string, 8)
	f.options.Halt = func(_ context.Context, h metadata.HaltDerivation) error { halts <- h.Reason; return nil }
	f.restart()
	split, unique := builtinStage("split", `{}`), builtinStage("unique", `{"by":"value.n","within":"1d"}`)
	early, late := builtinStage("split", `{"field":"early","on_missing":"keep"}`), builtinStage("split", `{"field":"late","on_missing":"keep"}`)
	for _, value := range []string{
		`[{"n":1},{"n":1}]`,              // stored
		`[{"n":1},{"n":2}]`,              // stored
		`[{"n":1},{"n":2}]`,              // filtered
		`[{"n":3},{"early":0}]`,          // rejected
		`[{"n":4},{"late":0},{"n":1}]`,   // rejected
		`[{"early":0},{"late":0}]`,       // rejected
		`[{"late":0},{"late":0},{"":0}]`, // rejected
	} {
		f.at("orders", 0).produce(t, record.Record{Timestamp: epoch, Value: []byte(value)})
	}
	expect := func(want ...int64) {
		t.Helper()
		f.awaitCaughtUp("firsts") // the head counts its discards after it has written the parts
		a := f.awaitAccount("firsts", 3, want[0])
		if got := []int64{a.Records, a.Stored.Records, a.Filtered.Records, a.Rejected.Records, a.Discarded.Records}; !slices.Equal(got, want) {
			t.Fatalf("records, stored, filtered, rejected and discarded are %v, want %v", got, want)
		}
	}
	f.apply(regroup("orders", "firsts", 2, "", split, early, unique, late))
	expect(7, 2, 1, 4, 4)

	late.OnError = abi.OnErrorPause
	f.apply(regroup("orders", "firsts", 2, "", split, early, unique, late))
	f.at("orders", 0).produce(t, record.Record{Timestamp: epoch, Value: []byte(`[{"n":5},{"n":6,"late":0}]`)})
	f.await("the tail pauses", func() bool { return len(halts) > 0 })
	f.restart()
	f.apply(regroup("orders", "firsts", 2, "", split, early, unique, builtinStage("filter", `{"keep":"value.n != 6"}`)))
	expect(8, 3, 1, 4, 4)
}

// awaitAccount waits until all tasks of a repartitioned derivation together have counted some records.
func (f *flow) awaitAccount(name string, tasks int, records int64) (a *api.Account) {
	f.t.Helper()
	d := f.image.Load().Derivation(name)
	f.await("the records are counted", func() bool {
		head, tail := f.manager.Accounts(d.ID), f.manager.Accounts(d.Shuffle.ID)
		a = account.Sum(slices.AppendSeq(slices.Collect(maps.Values(head)), maps.Values(tail)))
		return len(head)+len(tail) == tasks && a.Records >= records
	})
	return a
}

// testPartsInSeveralPartitions ends with a record whose count shows that each partition has passed the split one.
func testPartsInSeveralPartitions(t *testing.T, b *builtins) {
	f := b.newFlow(t, map[string]int{"orders": 2, "sums": 1})
	f.apply(regroup("orders", "sums", 1, "value.shop", builtinStage("split", `{}`), builtinStage("aggregate", `{"by":"value.shop","fields":["n"]}`)))
	shops := map[int32]int{}
	for shop := 0; len(shops) < 2; shop++ {
		shops[record.PartitionForKey(fmt.Append(nil, shop), 2)] = shop
	}
	for _, value := range []string{
		fmt.Sprintf(`[{"shop":%d},{"shop":%d}]`, shops[0], shops[1]),
		fmt.Sprintf(`[{"shop":%d,"n":"x"},{"shop":%d}]`, shops[0], shops[1]),
		fmt.Sprintf(`[{"shop":%d},{"shop":%d,"n":"x"}]`, shops[0], shops[1]), // counted in both partitions
		fmt.Sprintf(`[{"shop":%d}]`, shops[0]), fmt.Sprintf(`[{"shop":%d}]`, shops[1]),
	} {
		f.at("orders", 0).produce(t, record.Record{Timestamp: epoch, Value: []byte(value)})
	}
	var a *api.Account
	f.await("the last records are counted", func() bool {
		a = f.awaitAccount("sums", 4, 5)
		return len(f.records("sums", 0)) == 6 && a.Records >= 6
	})
	if a.Stored.Records != 4 || a.Rejected.Records != 2 || a.Discarded.Records != 2 {
		t.Errorf("the account is %+v", a)
	}
}

// testWindowsAfterShuffle checks that records in the shuffle topic hold the watermark of the output.
func testWindowsAfterShuffle(t *testing.T, b *builtins) {
	f := b.newFlow(t, map[string]int{"orders": 2, "firsts": 1, "totals": 1})
	f.gone["firsts/0"] = errors.New("unreachable")
	for number := range 2 {
		for n := range int64(3) {
			f.order("orders", number, fmt.Sprint(number, "/", n), n*minute)
		}
	}
	f.timeouts["firsts"] = off
	f.apply(regroup("orders", "firsts", 0, "", builtinStage("unique", `{"by":"value.shop","within":"1d"}`)))
	f.derive("firsts", "totals", off, perMinute)
	f.awaitCaughtUp("firsts") // the head
	image := f.image.Load()
	totals, _ := f.manager.graph.Upstream(image.Derivation("totals").ID)
	if got := totals.Feeders; !slices.Equal(got, []uint64{image.Derivation("firsts").Shuffle.ID}) {
		t.Errorf("the windows wait for %v, not for the tail", got)
	}
	f.mu.Lock()
	clear(f.gone)
	f.mu.Unlock()
	f.expectWindows("totals", "@0=2", "@60000=2")
}

var largeOrder = fmt.Appendf(nil, `{"shop":"a","note":%q}`, strings.Repeat("x", step.SegmentBytes/2))

// The windows of a partition that runs ahead would all stay open.
func testLeadingPartitionWaits(t *testing.T, b *builtins) {
	const records = 24
	f := b.newFlow(t, map[string]int{"orders": 2, "totals": 1})
	for n := range int64(records) {
		f.at("orders", 0).produce(t, record.Record{Timestamp: epoch, Value: largeOrder})
		f.at("orders", 1).produce(t, record.Record{Timestamp: epoch + (n+1)*60_000, Value: largeOrder})
	}
	f.apply(regroup("orders", "totals", 0, "value.shop", builtinStage("aggregate", `{"by":"value.shop","size":"1m"}`)))
	f.awaitCaughtUp("totals")
	topic, seen, ahead := f.image.Load().Derivation("totals").Shuffle.Topic(), 0, 0
	for _, r := range slices.Concat(f.records(topic, 0), f.records(topic, 1)) {
		if len(r.Value) >= len(largeOrder) && r.Timestamp == epoch {
			seen++
		} else if len(r.Value) >= len(largeOrder) && seen < records {
			ahead++
		}
	}
	if seen != records || ahead > records/2 {
		t.Errorf("%d later records precede the last of %d in the first window", ahead, seen)
	}
}

func testHeadWaitsForTail(t *testing.T, b *builtins) {
	f := b.newFlow(t, map[string]int{"orders": 2, "totals": 1})
	f.manager.shuffleBytes = step.SegmentBytes
	f.expectHeadToWait(`{"by":"value.shop"}`, 12)
}

func testHeadOfWindowsWaitsSooner(t *testing.T, b *builtins) {
	b.newFlow(t, map[string]int{"orders": 2, "totals": 1}).expectHeadToWait(`{"by":"value.shop","size":"1m","emit":"updates"}`, 48)
}

// expectHeadToWait blocks the tail of an aggregate. The head must then hold back half of some large records.
func (f *flow) expectHeadToWait(config string, records int64) {
	f.gone["totals/0"] = errors.New("unreachable")
	for range records {
		f.at("orders", 0).produce(f.t, record.Record{Timestamp: epoch, Value: largeOrder})
	}
	f.apply(regroup("orders", "totals", 0, "value.shop", builtinStage("aggregate", config)))
	for n := range records { // the other partition's small records give the first one time to run ahead
		f.order("orders", 1, "a", 0)
		f.await("the record is forwarded", func() bool { return f.progress("totals")[1].NextOffset > n })
	}
	if next := f.progress("totals")[0].NextOffset; next > records/2 {
		f.t.Errorf("the head has forwarded %d records", next)
	}
	f.mu.Lock()
	clear(f.gone)
	f.mu.Unlock()
	f.await("all records are counted", func() bool { return len(f.records("totals", 0)) == int(2*records) })
}

// testGroupsOfThePlugin compares the host's groups with the keys that aggregate gives its results.
func testGroupsOfThePlugin(t *testing.T, b *builtins) {
	values := []string{
		`{"a":{"b":"x"}}`, ` { "a" : { "c":[1,{"b":"}"}], "b" : "x\u0079\n\"" } } `, `{"\u0061":{"b":1.50}}`, `{"a":{"b":null}}`, `{}`, `7`,
		`{"a":[{"c":1},{"b":true}]}`, `[{"a":{"b":-1}}]`, `{"a":{"b":{"c": [1, 2]}}}`, `{"a":{"b":["x"]}}`, `{"a":{"b":""}}`,
		`{"a":{"b":"first","b":"last"}}`, `{"a":{"b":"first"},"a":{"c":1}}`, `{"a":{"b":"\ud83d\ude00\ud83d"}}`, `{"a":"b","b":"a"}`,
		`{"a[*]":{"b":"literal"},"a":[{"b":"element"}]}`, `{"value":{"a":{"b":"inner"}},"a":{"b":"outer"}}`,
		`{"$":{"a":{"b":"inner"}},"a":{"b":"outer"}}`, `{"a.b":"dotted"}`,
		`{"a":{"b":{"z":1.0, "\u0079":[ {"b":"\b\u0001\/\ud83d","a":null} ],"z":true,"":{}}}}`,
		`{"a":{"b":{"c":` + strings.Repeat("[ ", 20) + strings.Repeat("] ", 20) + `}}}`,
	}
	for i, by := range []string{"value.a.b", "$.a.b", "value.a[*].b", "value['a.b']", `value.a\.b`, "value"} {
		f := b.newFlow(t, map[string]int{"in": 1, "out": 1})
		config, err := json.Marshal(map[string]string{"by": by})
		f.check(err)
		f.derive("in", "out", off, builtinStage("aggregate", string(config)))
		selector, err := shuffle.NewSelector(by)
		f.check(err)
		for _, value := range values {
			f.at("in", 0).produce(t, record.Record{Timestamp: epoch + int64(i), Value: []byte(value)})
		}
		f.await("each value has a result", func() bool { return len(f.records("out", 0)) == len(values) })
		for n, r := range f.records("out", 0) {
			if got := selector.Group(nil, []byte(values[n])); string(got) != string(r.Key) {
				t.Errorf("%s of %s is %q, but the plugin groups it under %q", by, values[n], got, r.Key)
			}
		}
	}
}

// testRekeyAcrossUpgrade sends one key through every partition. A running version keeps its partitioning.
func testRekeyAcrossUpgrade(t *testing.T, b *builtins) {
	f := b.newFlow(t, map[string]int{"orders": 4, "shops": 4})
	for number := range 4 { // release 0.4.0 has begun the first version
		position := partition.OffsetPosition(fmt.Sprint("derivation/1/", number), 0)
		position.Plan = transform.Plan{Version: 1, Sources: 4, Rekey: true}.Encode()
		_, err := f.at("orders", number).Append(t.Context(), partition.Append{Positions: []partition.Position{position}})
		f.check(err)
	}
	f.derive("orders", "shops", off, byShop)
	total := 0
	expect := func(when string, want map[int]int) {
		t.Helper()
		before, got := map[int]int{}, map[int]int{}
		for number := range 4 {
			before[number] = len(f.records("shops", number))
		}
		for number := range 4 {
			f.at("orders", number).produce(t, record.Record{Timestamp: epoch, Key: []byte("a"), Value: []byte(`{"shop":"a"}`)})
		}
		total += 4
		f.await("the records are derived", func() bool {
			sum := 0
			for number := range 4 {
				n := len(f.records("shops", number))
				if sum += n; n > before[number] {
					got[number] = n - before[number]
				}
			}
			return sum >= total
		})
		if !maps.Equal(got, want) {
			t.Errorf("%s: records by partition %v, want %v", when, got, want)
		}
	}
	spread := map[int]int{0: 1, 1: 1, 2: 1, 3: 1}
	expect("after the upgrade", spread)
	f.restart()
	expect("in the same version", spread)
	f.derive("orders", "shops", off, byShop, builtinStage("filter", `{"keep":"key == 'a'"}`))
	for _, when := range []string{"in a new version", "after a restart"} {
		expect(when, map[int]int{int(record.PartitionForKey([]byte("a"), 4)): 4})
		f.restart()
	}
}

// testKeysStayInPlace adds a repartitioning to a derivation whose producer does not use the broker's partitioner.
func testKeysStayInPlace(t *testing.T, b *builtins) {
	const partitions = 3
	f := b.newFlow(t, map[string]int{"orders": partitions, "firsts": partitions})
	key := []byte("ann")
	number := int(record.PartitionForKey(key, partitions)+1) % partitions
	expect := func(total int) {
		t.Helper()
		f.at("orders", number).produce(t, record.Record{Timestamp: epoch, Key: key, Value: fmt.Appendf(nil, `{"id":%d}`, total)})
		f.await("the record is derived", func() bool {
			return len(f.records("firsts", 0))+len(f.records("firsts", 1))+len(f.records("firsts", 2)) == total
		})
		if got := len(f.records("firsts", number)); got != total {
			t.Errorf("%d of the key's %d records are in its partition", got, total)
		}
	}
	f.derive("orders", "firsts", off, builtinStage("filter", `{"keep":"value.id > 0"}`))
	expect(1)
	f.apply(regroup("orders", "firsts", 0, "", builtinStage("unique", `{"by":"value.id","within":"1d"}`)))
	f.awaitCaughtUp("firsts")
	expect(2)
}
