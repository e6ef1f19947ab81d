package engine

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

type tablesFunc func(table string, key []byte) ([]byte, bool, error)

func (f tablesFunc) Get(table string, key []byte) ([]byte, bool, error) { return f(table, key) }

func lookupBatch(tables tablesFunc, keys ...string) *abi.Input {
	in := batch(keys...)
	for i, key := range keys {
		in.Records[i].Key = []byte(key)
	}
	in.Tables = tables
	return in
}

// The rows change with every Get, so a second Get for a larger buffer would show in the output.
func TestTableGetReadsEachRowOnce(t *testing.T) {
	e, _ := newEngine(t, Options{})
	p := newPool(t, e, wasmtest.Lookup("users"), PoolOptions{})
	gets := 0
	in := lookupBatch(func(table string, key []byte) ([]byte, bool, error) {
		switch gets++; string(key) {
		case "none":
			return nil, false, nil
		case "empty":
			return nil, true, nil
		case "s":
			return fmt.Append(nil, gets), true, nil
		}
		return fmt.Appendf(nil, "%s/%s/%d", table, key, gets), true, nil
	}, "long", "long", "none", "s", "empty", "other")
	actions, err := p.Process(t.Context(), in, new(Usage), &abi.Arena{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, a := range actions {
		if a.Kind == abi.Keep {
			got = append(got, "kept")
		} else {
			got = append(got, string(a.Record.Value))
		}
	}
	if want := []string{"users/long/1", "users/long/2", "kept", "4", "", "users/other/6"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// tableCalls returns a module that makes these calls of table_get per batch. Each has the offset of a one-byte table
// name and of a one-byte key in "ab", and the size of the buffer.
func tableCalls(calls ...[3]int32) wasmtest.Parts {
	return wasmtest.Parts{
		Imports: [][4]string{{abi.ImportModule, abi.ImportTableGet, strings.Repeat(wasmtest.I32, 6), wasmtest.I32}},
		Data:    "ab",
		Process: func(c *wasmtest.Code) {
			for _, call := range calls {
				c.I32(wasmtest.DataAt + call[0]).I32(1).I32(wasmtest.DataAt + call[1]).I32(1).I32(8192).I32(call[2]).Call(0).Drop()
			}
			c.I64(wasmtest.NoActions)
		},
	}
}

func TestUnreadRowServesOnlyTheNextCallForIt(t *testing.T) {
	e, _ := newEngine(t, Options{})
	for name, c := range map[string]struct {
		calls [][3]int32
		gets  int // per batch
	}{
		"same row":        {[][3]int32{{0, 0, 0}, {0, 0, 8}}, 1},
		"another key":     {[][3]int32{{0, 0, 0}, {0, 1, 8}}, 2},
		"another table":   {[][3]int32{{0, 0, 0}, {1, 0, 8}}, 2},
		"still too small": {[][3]int32{{0, 0, 0}, {0, 0, 0}}, 2},
		"after another":   {[][3]int32{{0, 0, 0}, {0, 1, 8}, {0, 0, 8}}, 3},
		"next batch":      {[][3]int32{{0, 0, 8}, {0, 0, 0}}, 2},
	} {
		p, gets := newPool(t, e, wasmtest.With(tableCalls(c.calls...)), PoolOptions{}), 0
		in := lookupBatch(func(string, []byte) ([]byte, bool, error) { gets++; return []byte("row"), true, nil }, "k")
		for range 2 {
			if _, err := process(p, in); err != nil {
				t.Fatal(err)
			}
		}
		if gets != 2*c.gets {
			t.Errorf("%s: %d lookups in two batches, want %d", name, gets, 2*c.gets)
		}
	}
}

func TestTableErrors(t *testing.T) {
	e, _ := newEngine(t, Options{})
	p := newPool(t, e, wasmtest.Lookup("users"), PoolOptions{})
	for cause, moduleFailed := range map[error]bool{
		errors.New("the table is loading"):             false,
		fmt.Errorf("%w: no such table", abi.ErrLookup): true,
	} {
		_, err := process(p, lookupBatch(func(string, []byte) ([]byte, bool, error) { return nil, false, cause }, "k"))
		if !errors.Is(err, cause) || errors.As(err, new(*GuestError)) != moduleFailed {
			t.Errorf("%v: got %#v", cause, err)
		}
	}
	if _, err := process(p, batch("v")); !errors.Is(err, errNoTables) {
		t.Errorf("without tables: %v", err)
	}
	parts := tableCalls([3]int32{})
	parts.Init = func(c *wasmtest.Code) { c.I32(0).I32(0).I32(0).I32(0).I32(0).I32(0).Call(0) }
	if _, err := openPool(e, wasmtest.With(parts), PoolOptions{}); !errors.Is(err, errTablesOutsideBatch) {
		t.Errorf("during init: %v", err)
	}
	long := newPool(t, e, wasmtest.Lookup(strings.Repeat("n", abi.MaxNameBytes+1)), PoolOptions{})
	_, err := process(long, lookupBatch(func(string, []byte) ([]byte, bool, error) { return nil, false, nil }, "k"))
	if err == nil || !strings.Contains(err.Error(), "a table name has 250 bytes") {
		t.Errorf("a long name: %v", err)
	}
}
