package derive

import (
	"fmt"
	"testing"
	"time"

	"github.com/wasmill/wasmill/wasm/state"
)

func TestCheckpointsAreRarerWhileManyKeysChange(t *testing.T) {
	for keys, want := range map[int]time.Duration{0: time.Second, 1999: time.Second, 2000: 2 * time.Second, 50_000: 5 * time.Second} {
		table := state.NewTable(nil, state.Usage{})
		for n := range keys {
			table.Stage("s").Put(fmt.Append(nil, n), nil, 0)
		}
		if got := saveInterval(table); got != want {
			t.Errorf("%d keys: %v, want %v", keys, got, want)
		}
	}
}
