//go:build !race

package plugins_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
)

// ascendingNumbers lie on both sides of the limits of fixed-point decimals.
var ascendingNumbers = strings.Fields(`-1e400 -1e300 -2e20 -170141183460469231731.687303715884105726 -1.0000000000000000001 -1
	-1e-18 -1e-19 -1e-300 0 1e-300 9e-19 1e-18 1.1e-18 1 1.0000000000000000001 1.0000000000000000002
	170141183460469231731.687303715884105726 2e20 1234567890123456789012345678901234567890 1e300 1e99999999999999999999`)

func TestAggregateTakesEveryNumber(t *testing.T) {
	const cut = "1234567890123456789012345678901234567800"
	for numbers, totals := range map[string]string{
		"1e300 1 3e300":     `"sum":4e300,"min":1,"max":3e300,"avg":13333333333333333333333333333333333333e263`,
		"1e-300 3E-300 0.0": `"sum":4e-300,"min":0,"max":3e-300,"avg":1333333333333333e-315`,
		"1e999 -1e999 3":    `"sum":3,"min":-1e999,"max":1e999,"avg":1`,
		"1234567890123456789012345678901234567890 0 0e99999999999": `"sum":` + cut + `,"min":0,"max":` + cut +
			`,"avg":411522630041152263004115226300411522600`,
	} {
		want := `"count":3,"fields":{"n":{"count":3,` + totals + "}}"
		for _, window := range []string{``, `,"last":["x"]`, `,"size":"10ms"`, `,"gap":"10ms"`} {
			p := newPartition(t, "aggregate")
			p.configure(`{"fields":["n"]` + window + `}`)
			var results []string
			for n := range strings.FieldsSeq(numbers) {
				results = append(results, p.process(record.Record{Key: []byte("a"), Value: []byte(`{"n":` + n + `}`)})...)
			}
			results = append(results, p.process(record.Record{Timestamp: 9999999})...)
			if got := results[len(results)-1]; !strings.Contains(got, want) {
				t.Errorf("%s %s: got %s, want %s", window, numbers, got, want)
			}
		}
	}
	newPartition(t, "aggregate").play(`{"sliding":"10ms","fields":["n"],"threshold":3e30,"threshold_of":"sum(n)"}`,
		`1 a {"n":2e30}`, `2 a {"n":2e30}`, `3 b {} > a {"start":-7,"end":3,`+totalsOf("2e30", "2e30")+"}")
}

func TestAggregateRanksEveryNumber(t *testing.T) {
	for _, config := range []string{
		`"top_records":30,"rank_by":["value.n %s","value.id"]`, `"top_groups":30,"fields":["n"],"rank_by":"max(n) %s"`,
	} {
		for _, direction := range []string{"asc", "desc"} {
			p := newPartition(t, "aggregate")
			p.configure(`{"size":"10ms",` + fmt.Sprintf(config, direction) + `}`)
			for _, i := range rand.New(rand.NewPCG(1, 2)).Perm(len(ascendingNumbers)) {
				id, key := fmt.Sprintf("<%d>", i), "all"
				if strings.Contains(config, "top_groups") {
					key = id
				}
				p.process(record.Record{Key: []byte(key), Value: fmt.Appendf(nil, `{"n":%s,"id":"%s"}`, ascendingNumbers[i], id)})
			}
			got := strings.Join(p.process(record.Record{Timestamp: 9999999}), " ")
			for i := range len(ascendingNumbers) - 1 {
				lesser, greater := strings.Index(got, fmt.Sprintf("<%d>", i)), strings.Index(got, fmt.Sprintf("<%d>", i+1))
				if min(lesser, greater) < 0 || lesser < greater != (direction == "asc") {
					t.Fatalf("%s %s: %s is misplaced in %s", config, direction, ascendingNumbers[i], got)
				}
			}
		}
	}
}
