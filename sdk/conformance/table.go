package conformance

import (
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/validate"
)

// tables are the lookup tables of a Guest, in memory.
type tables struct {
	rows    map[string]map[string]string
	lookups int
	value   []byte
}

func (t *tables) Get(table string, key []byte) ([]byte, bool, error) {
	t.lookups++
	row, found := t.rows[table][string(key)]
	t.value = append(t.value[:0], row...)
	return t.value, found, nil
}

func (*tables) Close() {}

// SetTable sets the rows of a lookup table, by key. The guest may read the table that its configuration names as "table".
func (g *Guest) SetTable(name string, rows map[string]string) { g.tables.rows[name] = rows }

// Table tests an SDK's table read. The module user replaces each value with the row that the configured table has for
// the record's key, and drops other records. The module other reads no table, so it must not have the import, which
// older brokers and stages without the capability refuse.
func Table(t *testing.T, user, other []byte) {
	g, err := Load(t, user, `{"table":"users"}`)
	if err != nil {
		t.Fatal(err)
	}
	rows := map[string]string{"": "empty key", "\xff\x00": "\x00\xfe", "empty": "", strings.Repeat("k", 5000): "long key"}
	keys := []string{"", "\xff\x00", "empty", strings.Repeat("k", 5000)}
	for i, size := range []int{64, 65, 256, 257, 1, 1024, 1025, 300_000, 2} { // around the sizes of the SDKs' first buffers
		key := string(rune('a' + i))
		rows[key], keys = strings.Repeat(key, size), append(keys, key)
	}
	g.SetTable("users", rows)
	records, want := []record.Record{{Value: []byte("no key")}}, []string(nil)
	for _, key := range keys {
		records = append(records, record.Record{Key: []byte(key)}, record.Record{Key: []byte(key + "?")})
		want = append(want, rows[key])
	}
	var got []string
	for _, e := range g.Run(records...).Own {
		if got = append(got, string(e.Value)); e.Value == nil {
			t.Errorf("the row of %.20q became a tombstone", e.Key)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %.20q, want %.20q", got, want)
	}
	if g.tables.lookups != 2*len(keys) {
		t.Errorf("%d lookups for %d keys", g.tables.lookups, 2*len(keys))
	}
	if !abi.ReadsTables(importsOf(t, user)) || abi.ReadsTables(importsOf(t, other)) {
		t.Error("only the module that reads a table must import table_get")
	}
}

func importsOf(t *testing.T, wasm []byte) []string {
	_, info, err := validate.Check(wasm, validate.DefaultLimits())
	if err != nil {
		t.Fatal(err)
	}
	return info.Imports
}
