package conformance

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/engine"
	"github.com/wasmill/wasmill/wasm/pipeline"
	"github.com/wasmill/wasmill/wasm/state"
)

// LoadStateful makes a module the stage of a derivation. Its runs share a temporary store.
func LoadStateful(t testing.TB, e *engine.Engine, wasm []byte, config string) (*Guest, error) {
	t.Helper()
	g, err := loadAt(t, e, abi.PlaceDerivation, wasm, config)
	if err != nil {
		return nil, err
	}
	g.state = &pipeline.State{Table: state.NewTable(nil, state.Usage{}), Begin: math.MinInt64, End: math.MaxInt64}
	return g, nil
}

type stateVector struct {
	Name  string
	Steps [][]any // timestamp, key, value, and the values of the outputs
}

func stateVectors(t *testing.T, file string) (vectors []stateVector) {
	text, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(text, &vectors)
	}
	if err != nil {
		t.Fatal(err)
	}
	return vectors
}

// State runs the vectors in a file, spec/state-vectors.json, through an SDK's example "state". The module other does not
// use state, so it must still run in a write pipeline.
func State(t *testing.T, file string, user, other []byte) {
	e, err := engine.New(engine.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = e.Close(context.Background()) })
	long := strings.Repeat("v", 5000)
	vectors := append(stateVectors(t, file), stateVector{"sizes", [][]any{
		{1.0, "a", "put " + long}, {1.0, "a", "get", long}, {1.0, "", "range ", "a=" + long}, {1.0, long, "get"},
	}})
	for _, v := range vectors {
		for _, size := range []int{1, len(v.Steps)} {
			g, err := LoadStateful(t, e, user, `{}`)
			if err != nil {
				t.Fatal(err)
			}
			for steps := range slices.Chunk(v.Steps, size) {
				if got, want := runSteps(g, steps); !slices.Equal(got, want) {
					t.Errorf("%s, in batches of %d: got %.40q, want %.40q", v.Name, size, got, want)
				}
			}
		}
	}
	if _, err := LoadInto(t, e, user, `{}`); !errors.Is(err, pipeline.ErrStatePlace) {
		t.Errorf("a stateful module in a write pipeline: %v", err)
	}
	if _, err := LoadInto(t, e, other, `{}`); err != nil {
		t.Errorf("a module that does not use state: %v", err)
	}
}

func runSteps(g *Guest, steps [][]any) (got, want []string) {
	var records []record.Record
	for _, s := range steps {
		records = append(records, record.Record{Timestamp: int64(s[0].(float64)), Key: []byte(s[1].(string)), Value: []byte(s[2].(string))})
		for _, output := range s[3:] {
			want = append(want, output.(string))
		}
	}
	for _, e := range g.Run(records...).Own {
		got = append(got, string(e.Value))
	}
	return got, want
}
