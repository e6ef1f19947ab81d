package derive

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/wasmill/wasmill/core/metadata"
)

const off = -1

var (
	byShop    = builtinStage("rekey", `{"fields":["shop"]}`)
	perMinute = builtinStage("aggregate", `{"size":"1m"}`)
)

func TestStreamTime(t *testing.T) {
	tests := map[string]func(*testing.T, *builtins){
		"quiet topic":                    testQuietTopic,
		"quiet topic without a timeout":  testQuietTopicWithoutTimeout,
		"idle upstream partition":        testIdleUpstreamPartition,
		"stalled upstream":               testStalledUpstream,
		"two feeders, one of them late":  testTwoFeeders,
		"filtered and routed records":    testFilteredAndRouted,
		"expiry":                         testExpiry,
		"windows of windows":             testWindowsOfWindows,
		"watermark survives the restart": testWatermarkSurvivesRestart,
		"kill after a checkpoint":        testKillAfterCheckpoint,
	}
	for seed := range uint64(4) {
		tests[fmt.Sprint("kills, seed ", seed)] = func(t *testing.T, b *builtins) { testKills(t, b, seed) }
	}
	runFlowTests(t, tests)
}

// testKillAfterCheckpoint kills a stateful upstream derivation at each append for a record that closes a window. After
// the checkpoint it does not read the record again, so the checkpoint must have the record's time.
func testKillAfterCheckpoint(t *testing.T, b *builtins) {
	f := b.newFlow(t, map[string]int{"orders": 1, "firsts": 1, "totals": 1})
	f.derive("orders", "firsts", off, builtinStage("unique", `{"by":"value.shop","within":"36500d"}`))
	f.derive("firsts", "totals", off, builtinStage("aggregate", `{"by":"value.shop","size":"1m"}`))
	var closed []string
	f.order("orders", 0, "s0", 0)
	for appends := range int64(5) {
		f.awaitCaughtUp("firsts", "totals")
		f.restart() // it saves the positions
		f.alive.Store(1 + appends)
		f.order("orders", 0, fmt.Sprint("s", appends+1), (appends+1)*minute)
		closed = append(closed, fmt.Sprintf("s%d@%d=1", appends, appends*minute))
		f.expectWindows("totals", closed...)
		f.alive.Store(0)
	}
}

// testKills lets the partitions of a source advance at different speeds through a chain of derivations that is killed at
// random appends. Exactly the windows before the slowest partition close, with all their records, also in a replay.
func testKills(t *testing.T, b *builtins, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 1))
	reached := make([]int64, 2+random.IntN(3))
	f := b.newFlow(t, map[string]int{"orders": len(reached), "copies": 1 + random.IntN(4), "shops": 1 + random.IntN(4), "totals": 1})
	creations := []func(){
		func() { f.derive("orders", "copies", off, builtinStage("filter", `{"keep":"value.shop != 's0'"}`)) },
		func() { f.derive("copies", "shops", off, byShop) },
		func() { f.derive("shops", "totals", off, perMinute) },
	}
	type window struct {
		shop  string
		start int64
	}
	counts := map[window]int{}
	var closed []string
	for round := range 4 {
		for number := range reached {
			for range 10 + random.IntN(30) {
				reached[number] += random.Int64N(minute / 4)
				w := window{fmt.Sprint("s", random.IntN(5)), reached[number] / minute * minute}
				f.order("orders", number, w.shop, reached[number])
				counts[w]++
			}
		}
		if round == 0 {
			for _, n := range random.Perm(len(creations)) {
				creations[n]()
			}
		}
		f.alive.Store(1 + random.Int64N(25))
		closed = nil
		for w, count := range counts {
			if w.shop != "s0" && w.start+minute <= slices.Min(reached) {
				closed = append(closed, fmt.Sprintf("%s@%d=%d", w.shop, w.start, count))
			}
		}
		f.expectWindows("totals", closed...)
		f.alive.Store(0)
		f.awaitCaughtUp("copies", "shops", "totals")
	}
	var first window // a late record for it must also be late in the replay
	_, err := fmt.Sscanf(f.windows("totals")[0], "%2s@%d", &first.shop, &first.start)
	f.check(err)
	f.order("orders", 0, first.shop, first.start)
	f.awaitCaughtUp("copies", "shops", "totals")
	for range 2 {
		before := f.windows("totals")
		f.apply(metadata.AlterDerivation{Name: "totals", StartFrom: metadata.StartEarliest})
		f.expectWindows("totals", slices.Concat(before, closed)...)
	}
}

func testQuietTopic(t *testing.T, b *builtins) {
	f := b.newFlow(t, map[string]int{"orders": 1, "totals": 1})
	windows := builtinStage("aggregate", `{"size":"100ms"}`)
	f.derive("orders", "totals", 1, windows)
	f.order("orders", 0, "a", 0)
	f.expectWindows("totals", "@0=1")
	f.awaitCaughtUp("totals")
	f.order("orders", 0, "a", 1)         // late
	f.order("orders", 0, "a", 60*minute) // not late, unless stream time has jumped to the present
	first := []string{"@0=1", "@3600000=1"}
	f.expectWindows("totals", first...)
	f.apply(metadata.AlterDerivation{Name: "totals", StartFrom: metadata.StartEarliest})
	f.expectWindows("totals", slices.Concat(first, first)...)

	f.apply(metadata.DeleteDerivation{Name: "totals"})
	f.derive("orders", "totals", off, windows) // a new derivation ignores the ticks of the old one
	f.expectWindows("totals", slices.Concat(first, first, []string{"@0=2"})...)
}

func testQuietTopicWithoutTimeout(t *testing.T, b *builtins) {
	f := b.newFlow(t, map[string]int{"orders": 1, "legacy": 1, "off": 1, "on": 1})
	for name, timeout := range map[string]int64{"legacy": 0, "off": off, "on": 1} {
		f.derive("orders", name, timeout, builtinStage("aggregate", `{"size":"100ms"}`))
	}
	f.order("orders", 0, "a", 0)
	f.expectWindows("on", "@0=1")
	f.order("orders", 0, "a", 1)
	f.order("orders", 0, "a", 100)
	for _, name := range []string{"legacy", "off"} {
		f.expectWindows(name, "@0=2")
		f.awaitReason(name, "a later record")
	}
}

func testIdleUpstreamPartition(t *testing.T, b *builtins) {
	f := b.newFlow(t, map[string]int{"orders": 2, "shops": 1, "totals": 1, "held": 1})
	f.order("orders", 0, "a", 0)
	f.order("orders", 0, "a", 60*minute)
	f.derive("orders", "shops", off, byShop)
	f.derive("shops", "totals", 50, builtinStage("aggregate", `{"size":"1m","grace":"30m"}`))
	f.derive("shops", "held", off, perMinute)
	f.expectWindows("totals", "a@0=1")
	f.awaitReason("totals", "the wall clock, because the source is idle")
	f.awaitReason("held", "derivation shops, partition 1")
	f.expectWindows("held")
	f.await("the task reports the tick that closed the window", func() bool { return f.progress("totals")[0].StreamTime != 0 })
	if at := f.progress("totals")[0].StreamTime - epoch; at < 60*minute || at > 90*minute {
		t.Errorf("the stream time is %d", at)
	}
}

// testStalledUpstream stalls the first of three derivations. The second is caught up and quiet meanwhile.
func testStalledUpstream(t *testing.T, b *builtins) {
	f := b.newFlow(t, map[string]int{"orders": 2, "copies": 2, "shops": 1, "totals": 1})
	broken := f.at("copies", 1)
	f.lose(broken.name, errors.New("broken"))
	f.order("orders", 0, "a", 0)
	f.order("orders", 0, "a", 10*minute)
	f.order("orders", 1, "a", 1)
	f.derive("orders", "copies", off, builtinStage("filter", `{"keep":"value.shop == 'a'"}`))
	f.derive("copies", "shops", off, byShop)
	f.derive("shops", "totals", 1, builtinStage("aggregate", `{"size":"1m","grace":"5m"}`))
	f.at("shops", 0).await(t, 2)
	f.awaitReason("totals", "derivation copies, partition 1 (failing)")
	f.pause("copies", true)
	f.awaitReason("totals", "derivation copies, partition 1 (paused)")
	f.expectWindows("totals")
	f.lose(broken.name, nil)
	f.pause("copies", false)
	f.expectWindows("totals", "a@0=2")
}

// testTwoFeeders also replays and deletes a feeder.
func testTwoFeeders(t *testing.T, b *builtins) {
	f := b.newFlow(t, map[string]int{"east": 1, "west": 1, "shops": 1, "totals": 1})
	for _, source := range []string{"east", "west"} {
		f.order(source, 0, "a", 0)
		f.order(source, 0, "a", minute)
		f.apply(metadata.PutDerivation{Name: source, Topic: source, Output: "shops", Stages: []metadata.Stage{byShop}})
		f.awaitCaughtUp(source)
	}
	f.derive("shops", "totals", off, perMinute)
	f.expectWindows("totals", "a@0=2")
	f.apply(metadata.AlterDerivation{Name: "west", StartFrom: metadata.StartEarliest})
	f.order("west", 0, "a", 2*minute)
	f.order("east", 0, "a", 3*minute)
	f.expectWindows("totals", "a@0=2", "a@60000=3")
	f.awaitReason("totals", "derivation west, partition 0")
	f.apply(metadata.DeleteDerivation{Name: "west"})
	f.expectWindows("totals", "a@0=2", "a@60000=3", "a@120000=1")
}

// testFilteredAndRouted advances time with records that never reach the topic, but not with one from the future.
func testFilteredAndRouted(t *testing.T, b *builtins) {
	f := b.newFlow(t, map[string]int{"orders": 2, "rest": 1, "shops": 1, "totals": 1})
	f.order("orders", 0, "a", 0)
	f.order("orders", 0, "a", 5*minute)
	f.order("orders", 1, "dropped", 1e13)
	f.derive("orders", "rest", off, builtinStage("filter", `{"keep":"value.shop != 'dropped'"}`), byShop,
		builtinStage("route", `{"routes":[{"when":"value.shop == 'a'","to":"shops"}]}`))
	f.awaitCaughtUp("rest")
	f.derive("shops", "totals", off, perMinute)
	f.awaitReason("totals", "derivation rest, partition 1")
	f.order("orders", 1, "a", 1)
	f.order("orders", 1, "dropped", minute)
	f.expectWindows("totals", "a@0=2")
}

// testExpiry reads a backlog in which one upstream partition follows the other.
func testExpiry(t *testing.T, b *builtins) {
	f := b.newFlow(t, map[string]int{"orders": 2, "shops": 1, "unique": 1})
	f.derive("orders", "shops", off, byShop)
	f.order("orders", 0, "a", 0)
	f.order("orders", 0, "b", 0)
	f.order("orders", 0, "b", 1)        // a duplicate
	f.order("orders", 0, "b", 5*minute) // not one
	f.awaitCaughtUp("shops")
	f.order("orders", 1, "a", 1) // a duplicate, although the other partition is five minutes ahead
	f.order("orders", 1, "c", 2)
	f.order("orders", 1, "c", 2*minute) // not one
	f.derive("shops", "unique", off, builtinStage("unique", `{"within":"1m"}`))
	f.awaitCaughtUp("shops", "unique")
	wantValues(t, "unique", f.at("unique", 0).values(t), `{"shop":"a"}`, `{"shop":"b"}`, `{"shop":"b"}`, `{"shop":"c"}`, `{"shop":"c"}`)
}

// testWindowsOfWindows counts results that lag behind stream time by a grace period, in one derivation and in two.
func testWindowsOfWindows(t *testing.T, b *builtins) {
	f := b.newFlow(t, map[string]int{"orders": 1, "shops": 1, "minutes": 1, "one": 1, "two": 1})
	minutes, pairs := builtinStage("aggregate", `{"size":"1m","grace":"5m"}`), builtinStage("aggregate", `{"size":"3m"}`)
	const start = (3*minute - epoch%(3*minute)) % (3 * minute)
	f.derive("orders", "shops", off, byShop)
	f.derive("shops", "one", off, minutes, pairs)
	f.derive("shops", "minutes", off, minutes)
	f.derive("minutes", "two", off, pairs)
	for _, at := range []int64{0, 1, 2, 3, 7} {
		f.order("orders", 0, "a", start+at*minute)
	}
	f.at("minutes", 0).await(t, 2)
	f.awaitReason("two", "derivation minutes, partition 0")
	f.await("a tick of one", func() bool { return f.progress("one")[0].StreamTime > 0 })
	f.order("orders", 0, "a", start+9*minute)
	for _, name := range []string{"one", "two"} {
		f.expectWindows(name, fmt.Sprintf("a@%d=3", start))
	}
}

func testWatermarkSurvivesRestart(t *testing.T, b *builtins) {
	f := b.newFlow(t, map[string]int{"orders": 1, "shops": 1, "totals": 1})
	f.order("orders", 0, "a", 0)
	f.order("orders", 0, "a", minute)
	f.derive("orders", "shops", off, byShop)
	f.awaitCaughtUp("shops")
	f.restart()
	f.derive("shops", "totals", off, perMinute)
	f.expectWindows("totals", "a@0=1")
}
