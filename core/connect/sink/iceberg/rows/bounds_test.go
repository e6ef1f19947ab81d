package rows

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
)

func TestBounds(t *testing.T) {
	const decimal = `{"type":"bytes","logicalType":"decimal","precision":%d,"scale":2}`
	long := strings.Repeat("é", boundRunes-1)
	type test struct {
		typ          string
		values       []string
		lower, upper string
	}
	tests := []test{
		{`"string"`, []string{`""`, `"b"`, `null`, `"a"`}, "", "b"},
		{`"string"`, []string{`"` + long + `bz"`, `"` + long + `az"`}, long + "a", long + "c"},
		{`"string"`, []string{`"z"`, `"` + long + "\U0010ffffz\""}, "z", long[2:] + "ê"},
	}
	for _, precision := range []int{9, 18, 20, 38} {
		tests = append(tests, test{fmt.Sprintf(decimal, precision), []string{"0", "-1.28", "1.28", "-0.01"}, "\x80", "\x00\x80"})
	}
	for _, tt := range tests {
		for _, pageEach := range []bool{false, true} {
			values := avroRecord(t, `{"name":"c","type":`+tt.typ+`}`)
			tb := newTable(t, values)
			file := tb.layout.NewFile()
			leaf := slices.IndexFunc(tb.layout.leaves, func(c *column) bool { return c.name == "c" })
			for _, v := range tt.values {
				check(t, tb.batch.Add(Row{Record: &record.Record{}, JSON: []byte(`{"c":` + v + `}`), Plan: tb.layout.Plan(values)}))
				check(t, file.Take(tb.batch))
				if pageEach {
					check(t, file.writer.ColumnWriters()[leaf].Flush())
				}
			}
			done, err := file.Finish()
			check(t, err)
			if id := tb.layout.leaves[leaf].id; string(done.Lower[id]) != tt.lower || string(done.Upper[id]) != tt.upper {
				t.Errorf("%+v, a page each %v: the bounds are %q and %q", tt, pageEach, done.Lower[id], done.Upper[id])
			}
		}
	}
}
