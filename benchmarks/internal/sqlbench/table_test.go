package sqlbench

import (
	"context"
	"strings"
	"testing"
	"time"
)

func TestTable(t *testing.T) {
	fast := &sample{cpu: time.Second, peakBytes: 1 << 20, Work: Work{Records: 1000, Rows: 7}}
	slow := &sample{cpu: 5 * time.Second, compiler: time.Second, peakBytes: 16 << 20, Work: Work{Records: 1000, Rows: 7}}
	for want, rows := range map[string][]row{
		"| q0 | 7 | 1000 | 250 | 4.00 | 1 | 16 | 0.06 | 20% |":         {{"q0", fast, slow}},
		"| **Geometric mean** | | 1000 | 500 | 2.00 | 1 | 4 | 0.25 |":  {{"q0", fast, slow}, {"q1", fast, fast}},
		"| **Geometric mean** | | - | 250 | - | - | 16 | - |":          {{"q0", fast, slow}, {"q1", nil, slow}},
		"| **Geometric mean** | | 1000 | 250 | 4.00 | 1 | 16 | 0.06 |": {{"q0", fast, slow}, {"q1", slow, nil}},
		"| **Geometric mean** | | 500 | - | - | 4 | - | - |":           {{"q0", fast, nil}, {"q1", slow, nil}},
	} {
		if got := table(rows, "events"); !strings.Contains(got, want) {
			t.Errorf("the table lacks %s:\n%s", want, got)
		}
	}
}

func TestMedianOmitsTheCompilers(t *testing.T) {
	samples := []sample{{cpu: 9, compiler: 8}, {cpu: 5}, {cpu: 4, compiler: 1}}
	if got := median(samples); got.cpu != 4 {
		t.Errorf("the median is %+v", got)
	}
}

func TestOnlyAQueryThatFlinkCannotFinishIsAResult(t *testing.T) {
	for _, c := range []struct {
		side    string
		err     error
		queries int
		fails   bool
	}{
		{"Flink", errUnfinished, 2, false},
		{"Flink", errUnfinished, 1, true},
		{"Flink", context.DeadlineExceeded, 2, true}, // while rows are missing
		{"Wasmill", errUnfinished, 2, true},
	} {
		var f failures
		if f.add(c.side, "q0", c.err); (f.check(c.queries) != nil) != c.fails {
			t.Errorf("%+v: %v", c, f.check(c.queries))
		}
	}
}
