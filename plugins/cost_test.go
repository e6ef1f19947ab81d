//go:build !race

package plugins_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/state"
)

// readings returns records of several keys in turn, with timestamps a step apart.
func readings(count, keys int, first, step int64) []record.Record {
	records := make([]record.Record, count)
	for i := range records {
		records[i] = record.Record{Key: fmt.Append(nil, i%keys), Timestamp: first + int64(i)*step, Value: fmt.Appendf(nil, `{"watts":%d}`, i)}
	}
	return records
}

func TestAggregateFuelGrowsWithTheOverlappingWindows(t *testing.T) {
	t.Parallel()
	fuel := func(advance string, keys int) int64 {
		w := newTwins(t, false)
		w.configure(fmt.Sprintf(`{"size":"1h","advance":%q,"fields":["watts"]}`, advance))
		w.run(0, 0, readings(1000, keys, 36_000_000, 1))
		return w.stages[0].Stats()[0].Fuel
	}
	for _, keys := range []int{1, 4} {
		few, many := fuel("60s", keys), fuel("6s", keys)
		if many > 11*few {
			t.Errorf("%d keys take %d units of fuel in 60 windows, and %d in 600", keys, few, many)
		}
	}
}

// The cache of a call holds thousands of windows, unless their groups are long.
func TestManyOverlappingWindowsDoNotDependOnBatches(t *testing.T) {
	t.Parallel()
	for _, width := range []int{1, 2000} {
		w, records := newTwins(t, false), readings(12, 8, 36_000_000, 500)
		for i := range records {
			records[i].Key = fmt.Appendf(nil, "k%*s", width, records[i].Key)
		}
		w.configure(`{"size":"1h","advance":"6s","fields":["watts"]}`)
		w.send(records)
	}
}

func TestJoinFuelDoesNotGrowWithTheGracePeriod(t *testing.T) {
	t.Parallel()
	const count, batch = 2000, 10
	fuel := func(grace int64) int64 {
		w := newTwins(t, true)
		w.join(joining{"inner", 50, 50, grace, -1, ""})
		for i := range int64(2 * count / batch) {
			w.topic = []string{"a", "b"}[i%2]
			w.run(0, i*batch, readings(batch, 1, 1000+i/2*batch*100+i%2*5, 100))
		}
		if w.results != count {
			t.Fatalf("got %d pairs, want %d", w.results, count)
		}
		return w.stages[0].Stats()[0].Fuel
	}
	if short, long := fuel(1000), fuel(3_600_000); long > 2*short {
		t.Errorf("the pairs take %d units of fuel with a grace period of a second, and %d with an hour", short, long)
	}
}

// A size that is no multiple of the advance gives the records of one advance different windows.
func TestPanesDoNotChangeOverlappingWindows(t *testing.T) {
	t.Parallel()
	for seed := range uint64(8) {
		rng := rand.New(rand.NewPCG(seed, 3))
		w, s := newTwins(t, seed%2 == 0), traffic{rng, 100, 3, 100}
		size, advance := 41+rng.IntN(60), 7+rng.IntN(30)
		w.configure(fmt.Sprintf(`{"size":"%dms","advance":"%dms","grace":"3ms","late":"drop","fields":["price"]}`, size, advance))
		for range 3 {
			w.send(s.batch(300))
			w.tick(state.Tick{Watermark: s.at - 5})
		}
		if w.tick(lastTick); w.results == 0 {
			t.Errorf("seed %d has no results", seed)
		}
	}
}
