//go:build !race

package plugins_test

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/wasmill/wasmill/sdk/conformance"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/engine"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// The fast paths change no result, so only their fuel shows that they are taken, and that the differential tests compare
// two different implementations.

type fuelAccount struct{ total atomic.Int64 }

func (a *fuelAccount) Add(fuel int64) { a.total.Add(fuel) }

type moduleSource []byte

func (s moduleSource) Get(context.Context, string) ([]byte, error) { return s, nil }

// fuel returns what a batch costs an instance that has processed it before.
func fuel(t *testing.T, name, config string, values []string) int64 {
	t.Helper()
	wasm := moduleOf(t, name)
	stage := pipeline.StageSpec{Module: name, Version: 1, Hash: conformance.Hash(wasm), Config: json.RawMessage(config)}
	spec := pipeline.Spec{Name: "test", Topic: "test", Place: abi.PlaceWrite, Stages: []pipeline.StageSpec{stage}}
	p, err := pipeline.Compile(t.Context(), shared, moduleSource(wasm), spec)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	var account fuelAccount
	for _, ctx := range []context.Context{t.Context(), engine.WithAccount(t.Context(), &account)} {
		if err := p.Run(ctx, pipeline.Input{Topic: "test", BaseOffset: -1, Records: valueRecords(values)}, &pipeline.Result{}); err != nil {
			t.Fatal(err)
		}
	}
	return account.total.Load()
}

func TestValidateRulesSaveFuel(t *testing.T) {
	s := schema{"items": schema{"required": []string{"id"}, "properties": schema{"id": schema{"type": "integer"}}}}
	values := []string{"[" + strings.Repeat(`{"id": 1, "name": "é\n", "tags": [true, 1.5]}, `, 200) + `{"id":2}]`}
	rules := fuel(t, "validate", validateConfig(t, s, false), values)
	library := fuel(t, "validate", validateConfig(t, libraryOnly(s), false), values)
	if rules == 0 || rules*2 > library {
		t.Errorf("the rules take %d units of fuel and the library %d", rules, library)
	}
}

func TestKnownShapesSaveFuel(t *testing.T) {
	const config = `{"keep":"value.type == 'a'"}`
	var values []string
	for i := range 500 {
		values = append(values, fmt.Sprintf(`{"%03d":1,"type":"a","items":[%s{}]}`, i, strings.Repeat(`{"sku":"x","n":1},`, 8)))
	}
	known, unknown := fuel(t, "filter", config, slices.Repeat(values[:1], 500)), fuel(t, "filter", config, values)
	if known == 0 || known*2 > unknown {
		t.Errorf("one shape takes %d units of fuel and different shapes %d", known, unknown)
	}
}

func TestValidateDecodesLargeInvalidValuesOnce(t *testing.T) {
	s := schema{"required": []string{"id"}, "properties": schema{"a": schema{"maxProperties": 1}}}
	values := []string{`{"a":[` + strings.Repeat(`{"b":1},`, 5000) + `1]}`}
	rules := fuel(t, "validate", validateConfig(t, s, false), values)
	library := fuel(t, "validate", validateConfig(t, libraryOnly(s), false), values)
	if rules > library*7/4 { // decoding twice would more than double it
		t.Errorf("the rules and the library take %d units of fuel, the library alone %d", rules, library)
	}
}

func TestAnAnchoredPatternIsTriedOnce(t *testing.T) {
	values := slices.Repeat([]string{`{"a":"x` + strings.Repeat("y", 500) + `"}`}, 100)
	found := fuel(t, "filter", `{"keep":"value.a matches '^[a-x]+'"}`, values)
	if absent := fuel(t, "filter", `{"keep":"value.a matches '^[a-x]+$'"}`, values); found == 0 || absent > 2*found {
		t.Errorf("a failed search takes %d units of fuel, and a match at the start %d", absent, found)
	}
}
