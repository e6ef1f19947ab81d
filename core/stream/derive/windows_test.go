package derive

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
)

// noon is the start of a window of perThreeMinutes, relative to epoch.
const noon = (3*minute - epoch%(3*minute)) % (3 * minute)

var (
	perThreeMinutes = builtinStage("aggregate", `{"size":"3m"}`)
	onlyA           = builtinStage("filter", `{"keep":"key == 'a'"}`)
)

func TestWindowAfterWindow(t *testing.T) {
	tests := map[string]func(*testing.T, *builtins){
		"kinds of windows":     testFirstWindowKinds,
		"on a watermark":       testSecondWindowOnWatermark,
		"two derivations":      testSecondWindowDownstream,
		"a future timestamp":   testFutureTimeStaysUpstream,
		"a lowered grace":      testSecondWindowAfterLoweredGrace,
		"results out of order": testSecondWindowAfterChangedGrace,
		"a result overtakes":   testOvertakingResultStaysUpstream,
		"idle input":           testSecondWindowOnIdleInput,
		"released state":       testSecondWindowOfReleasedState,
	}
	for seed := range uint64(3) {
		tests[fmt.Sprint("kills, seed ", seed)] = func(t *testing.T, b *builtins) { testSecondWindowThroughKills(t, b, seed) }
	}
	runFlowTests(t, tests)
}

// deriveWindows is derive as a broker of this release does it, without an idle timeout and without repartitioning.
func (f *flow) deriveWindows(source, output string, stages ...metadata.Stage) {
	f.t.Helper()
	put := regroup(source, output, 0, metadata.GroupByKey, stages...)
	put.Grouping.Regroups, f.timeouts[output] = false, off
	f.apply(put)
}

// sale returns a record at a time after noon.
func sale(key string, at int64) record.Record {
	return record.Record{Timestamp: epoch + noon + at, Key: []byte(key), Value: []byte(`{"shop":"` + key + `"}`)}
}

func (f *flow) sell(sales ...record.Record) {
	f.t.Helper()
	f.at("orders", 0).produce(f.t, sales...)
}

// expectExactly is expectWindows for a derivation that needs no tick, so that its results are complete when it has caught up.
func (f *flow) expectExactly(name string, want ...string) {
	f.t.Helper()
	f.awaitCaughtUp(name)
	if got := f.windows(name); !slices.Equal(got, want) {
		f.t.Fatalf("%s has %q, want %q", name, got, want)
	}
}

func afterNoon(key string, start int64, count int) string {
	return fmt.Sprintf("%s@%d=%d", key, noon+start, count)
}

// testFirstWindowKinds closes the second window by a record that gives it no input, and not a millisecond earlier.
func testFirstWindowKinds(t *testing.T, b *builtins) {
	first := func(config string) metadata.Stage { return builtinStage("aggregate", `{"grace":"1m",`+config+`}`) }
	for name, c := range map[string]struct {
		stages  []metadata.Stage
		results int
	}{
		"tumbling": {[]metadata.Stage{first(`"size":"1m"`)}, 2},
		"hopping":  {[]metadata.Stage{first(`"size":"2m","advance":"1m"`)}, 3},
		"sessions": {[]metadata.Stage{first(`"gap":"1ms"`), onlyA}, 2},
		"sliding":  {[]metadata.Stage{first(`"sliding":"1m"`), onlyA}, 2},
		"ranking":  {[]metadata.Stage{first(`"size":"1m","top_groups":1`)}, 2},
		"split": {[]metadata.Stage{
			first(`"size":"1m","top_records":1,"rank_by":"timestamp"`), builtinStage("split", `{"field":"top"}`), builtinStage("compute", `{"set":{"n":"1"}}`),
		}, 2},
		"unique and totals": {[]metadata.Stage{first(`"size":"1m"`), builtinStage("unique", `{"within":"1ms"}`), builtinStage("aggregate", `{}`)}, 2},
		"three windows":     {[]metadata.Stage{first(`"size":"1m"`), builtinStage("aggregate", `{"size":"90s"}`)}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			f := b.newFlow(t, map[string]int{"orders": 1, "totals": 1})
			f.deriveWindows("orders", "totals", append(c.stages, perThreeMinutes)...)
			f.sell(sale("a", 0), sale("b", 4*minute-1), sale("a", 3*minute-1))
			f.expectExactly("totals")
			f.sell(sale("b", 4*minute))
			f.expectExactly("totals", afterNoon("a", 0, c.results))
		})
	}
}

// testSecondWindowOnWatermark has no timer of the first window at the time that closes the second.
func testSecondWindowOnWatermark(t *testing.T, b *builtins) {
	f := b.newFlow(t, map[string]int{"orders": 1, "shops": 1, "totals": 1})
	f.derive("orders", "shops", off, byShop)
	f.deriveWindows("shops", "totals", builtinStage("aggregate", `{"size":"1m","grace":"5m"}`), perThreeMinutes)
	f.sell(sale("a", 0), sale("b", 7*minute))
	f.await("the first window has closed", func() bool { return f.progress("totals")[0].StreamTime >= epoch+noon+minute-1 })
	f.sell(sale("b", 8*minute))
	f.expectWindows("totals", afterNoon("a", 0, 1))
}

func testSecondWindowDownstream(t *testing.T, b *builtins) {
	f := b.newFlow(t, map[string]int{"orders": 1, "minutes": 1, "totals": 1})
	f.deriveWindows("orders", "minutes", builtinStage("aggregate", `{"size":"1m","grace":"1m"}`))
	f.deriveWindows("minutes", "totals", perThreeMinutes)
	f.sell(sale("a", 0), sale("b", 4*minute-1))
	f.awaitCaughtUp("minutes")
	f.expectOutputTime("minutes", 3*minute-1)
	f.sell(sale("a", 3*minute-1), sale("b", 4*minute))
	f.expectWindows("totals", afterNoon("a", 0, 2))
}

// expectOutputTime compares the time after noon that a derivation reports to those downstream, once it has caught up.
func (f *flow) expectOutputTime(name string, want int64) {
	f.t.Helper()
	var got int64
	f.await(name+" reports its position", func() bool {
		reports := f.manager.Reports(f.image.Load().Derivation(name).ID)
		if len(reports) == 0 {
			return false
		}
		got = reports[0].Lane.Output - epoch - noon
		return reports[0].Next == reports[0].Inflow.End
	})
	if got != want {
		f.t.Errorf("%s reports the time %d, want %d", name, got, want)
	}
}

func testFutureTimeStaysUpstream(t *testing.T, b *builtins) {
	f := b.newFlow(t, map[string]int{"orders": 1, "minutes": 1})
	f.deriveWindows("orders", "minutes", perMinute)
	f.sell(sale("a", 0), sale("b", 1e13))
	f.sell(sale("a", 1), sale("a", minute))
	f.expectWindows("minutes", fmt.Sprintf("a@%d=2", noon))
	f.expectOutputTime("minutes", minute)
}

// testSecondWindowAfterLoweredGrace leaves a timer of the longer grace period pending across a restart. The shorter period
// applies once that timer has fired.
func testSecondWindowAfterLoweredGrace(t *testing.T, b *builtins) {
	f := b.newFlow(t, map[string]int{"orders": 1, "totals": 1})
	set := func(grace string) {
		f.deriveWindows("orders", "totals", minutesWithGrace(grace), onlyA, perThreeMinutes)
	}
	set("10m")
	f.sell(sale("a", 0))
	f.expectExactly("totals")
	set("1s")
	f.restart()
	f.sell(sale("b", 5*minute), sale("b", 11*minute-1))
	f.expectExactly("totals")
	f.restart()
	f.sell(sale("a", 11*minute))
	f.expectExactly("totals", afterNoon("a", 0, 1))
	f.sell(sale("b", 12*minute+1000))
	f.expectExactly("totals", afterNoon("a", 0, 1), afterNoon("a", 9*minute, 1))
}

func minutesWithGrace(grace string) metadata.Stage {
	return builtinStage("aggregate", `{"size":"1m","grace":"`+grace+`"}`)
}

// testSecondWindowAfterChangedGrace has timers of two grace periods, so the result of b precedes the older one of a.
func testSecondWindowAfterChangedGrace(t *testing.T, b *builtins) {
	for name, c := range map[string]struct {
		from, to      string
		before, after record.Record
	}{
		"raised":  {"2m", "10m", sale("b", 4*minute), sale("a", 2*minute)},
		"lowered": {"10m", "1s", sale("a", 2*minute), sale("b", 4*minute)},
	} {
		t.Run(name, func(t *testing.T) {
			f := b.newFlow(t, map[string]int{"orders": 1, "totals": 1})
			f.deriveWindows("orders", "totals", minutesWithGrace(c.from), perThreeMinutes)
			f.sell(c.before)
			f.expectExactly("totals")
			f.deriveWindows("orders", "totals", minutesWithGrace(c.to), perThreeMinutes)
			f.sell(c.after, sale("c", 30*minute))
			f.expectExactly("totals", afterNoon("a", 0, 1), afterNoon("b", 3*minute, 1))
		})
	}
}

func testOvertakingResultStaysUpstream(t *testing.T, b *builtins) {
	f := b.newFlow(t, map[string]int{"orders": 1, "minutes": 1})
	f.deriveWindows("orders", "minutes", minutesWithGrace("10m"))
	f.sell(sale("a", 2*minute))
	f.expectExactly("minutes")
	f.deriveWindows("orders", "minutes", minutesWithGrace("1s"))
	f.sell(sale("b", 4*minute), sale("c", 11*minute))
	f.expectExactly("minutes", afterNoon("b", 4*minute, 1))
	f.expectOutputTime("minutes", minute)
}

// testSecondWindowOnIdleInput raises the grace period when the second window is 1 ms from its end. The wall clock must not close
// that window before the first has written its last result for it.
func testSecondWindowOnIdleInput(t *testing.T, b *builtins) {
	f := b.newFlow(t, map[string]int{"orders": 1, "totals": 1})
	f.deriveWindows("orders", "totals", perMinute, perThreeMinutes)
	f.sell(sale("a", 0), sale("a", 3*minute-1))
	f.expectExactly("totals")
	put := regroup("orders", "totals", 0, metadata.GroupByKey, minutesWithGrace("1s"), perThreeMinutes)
	put.Grouping.Regroups, f.timeouts["totals"] = false, 1
	f.apply(put)
	f.expectWindows("totals", afterNoon("a", 0, 2))
}

// testSecondWindowOfReleasedState expects each result at the source offset at which an earlier release writes it. After a
// crash, the output would otherwise skip it or get it twice.
func testSecondWindowOfReleasedState(t *testing.T, b *builtins) {
	f := b.newFlow(t, map[string]int{"orders": 1, "totals": 1})
	f.derive("orders", "totals", off, perMinute, perThreeMinutes)
	f.sell(sale("a", 0), sale("b", 3*minute))
	f.expectExactly("totals")
	f.sell(sale("b", 4*minute))
	f.expectExactly("totals", afterNoon("a", 0, 1))
}

// testSecondWindowThroughKills sends records that are out of order within the grace period, in batches of any size.
func testSecondWindowThroughKills(t *testing.T, b *builtins, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 2))
	f := b.newFlow(t, map[string]int{"orders": 1, "shops": 1, "minutes": 1, "direct": 1, "held": 1, "chained": 1})
	minutes := builtinStage("aggregate", `{"size":"1m","grace":"2m"}`)
	f.derive("orders", "shops", off, byShop)
	f.deriveWindows("orders", "direct", minutes, onlyA, perThreeMinutes)
	f.deriveWindows("shops", "held", minutes, onlyA, perThreeMinutes)
	f.deriveWindows("shops", "minutes", minutes, onlyA)
	f.deriveWindows("minutes", "chained", perThreeMinutes)
	active, reached := map[int64]bool{}, 3*minute // the minutes in which a has sales
	var closed []string
	for range 3 {
		f.alive.Store(0)
		f.awaitCaughtUp("shops", "minutes", "direct", "held", "chained")
		for range 8 {
			var batch []record.Record
			for range 1 + random.IntN(4) {
				reached += random.Int64N(minute)
				at := reached - random.Int64N(2*minute)
				batch, active[at/minute] = append(batch, sale("b", reached), sale("a", at)), true
			}
			f.sell(batch...)
		}
		reached += 5*minute - reached%minute // a timer of b is due then, so the watermark arrives at once
		f.sell(sale("b", reached-3*minute), sale("b", reached))
		f.alive.Store(1 + random.Int64N(25))
		closed = nil
		for start := int64(0); (start+5)*minute <= reached; start += 3 {
			if n := len(slices.DeleteFunc([]int64{start, start + 1, start + 2}, func(m int64) bool { return !active[m] })); n > 0 {
				closed = append(closed, afterNoon("a", start*minute, n))
			}
		}
		for _, name := range []string{"direct", "held", "chained"} {
			f.expectWindows(name, closed...)
		}
	}
	f.alive.Store(0)
	f.awaitCaughtUp("direct")
	f.apply(metadata.AlterDerivation{Name: "direct", StartFrom: metadata.StartEarliest})
	f.expectWindows("direct", slices.Concat(closed, closed)...)
}
