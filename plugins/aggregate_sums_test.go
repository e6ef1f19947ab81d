//go:build !race

package plugins_test

import (
	"cmp"
	"fmt"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
)

// totalsOf is the part of a result from its count on, for the field n with numbers whose sum is exact.
func totalsOf(numbers ...string) string {
	text := func(r *big.Rat) string { return strings.TrimSuffix(strings.TrimRight(r.FloatString(64), "0"), ".") }
	sum, all := new(big.Rat), make([]*big.Rat, len(numbers))
	for i, n := range numbers {
		all[i] = rational(n)
		sum.Add(sum, all[i])
	}
	digits, unit := new(big.Int), big.NewInt(1e17)
	for digits.CmpAbs(big.NewInt(1e15)) < 0 && sum.Sign() != 0 { // 18 places, or 16 digits
		unit.Mul(unit, big.NewInt(10))
		digits.Quo(digits.Mul(sum.Num(), unit), new(big.Int).Mul(sum.Denom(), big.NewInt(int64(len(all)))))
	}
	avg := new(big.Rat).SetFrac(digits, unit)
	return fmt.Sprintf(`"count":%d,"fields":{"n":{"count":%[1]d,"sum":%s,"min":%s,"max":%s,"avg":%s}}`,
		len(all), text(sum), text(slices.MinFunc(all, (*big.Rat).Cmp)), text(slices.MaxFunc(all, (*big.Rat).Cmp)), text(avg))
}

// wholeNumber has 1 to most digits. Many of them are zeros or nines, which cause carries and padding.
func wholeNumber(rng *rand.Rand, most int) string {
	digits, common := make([]byte, 1+rng.IntN(most)), "09"[rng.IntN(2)]
	for i := range digits {
		if digits[i] = common; rng.IntN(3) == 0 {
			digits[i] = '0' + byte(rng.IntN(10))
		}
	}
	return cmp.Or(strings.TrimLeft(string(digits), "0"), "0")
}

func TestAggregateStoresTotalsOfEveryLength(t *testing.T) {
	rng, p := rand.New(rand.NewPCG(3, 4)), newPartition(t, "aggregate")
	p.configure(`{"fields":["n"]}`)
	for group := range 400 {
		var numbers []string
		for range 12 {
			n := wholeNumber(rng, 1+group%19)
			if group%7 == 0 {
				n = anyText(rng, n, "-"+n, n+".5", n+"e-3")
			}
			numbers = append(numbers, n)
			value := fmt.Sprintf(anyText(rng, `{"n":%s}`, `{"n":%s,"more":12345678}`), n)
			p.play(fmt.Sprintf("0 %d %s > %[1]d {%[3]s}", group, value, totalsOf(numbers...)))
		}
	}
}

func TestAggregateContinuesSumsOfAnySize(t *testing.T) {
	const half = "-85070591730234615865.843651857942052864" // -2^126 in units of the last place
	for _, numbers := range [][]string{
		slices.Repeat([]string{"1767225600000000001"}, 200), // Unix nanoseconds
		{"1e20", "1e20", "0.5", "-1.5e20", "-1.5e20", "-1.5e20", "-0.25", "1e20", "1e20"},
		{half, half, "1", half, "-1", half},
		{"1e30", "5e30", "-3e30", "1e30"}, {"1e-30", "2e-30", "-1e-25"}, {"1.5", "0.0012345678901234567", "-2"},
		{"0.000000000000000001", "0", "0"}, append(slices.Repeat([]string{"0"}, 1100), "1", "0"),
	} {
		p := newPartition(t, "aggregate")
		p.configure(`{"fields":["n"]}`)
		for i, n := range numbers {
			p.play(fmt.Sprintf(`0 a {"n":%s} > a {%s}`, n, totalsOf(numbers[:i+1]...)))
		}
		for _, window := range []string{`"size":"10ms"`, `"gap":"10ms"`} {
			p = newPartition(t, "aggregate")
			p.configure(`{` + window + `,"fields":["n"]}`)
			for _, n := range numbers {
				p.play(`0 a {"n":` + n + `}`)
			}
			p.play(`9999999 b {} > a {"start":0,"end":10,` + totalsOf(numbers...) + "}")
		}
	}
}

const summedSessions = `{"gap":"10ms","fields":["n"]}`

func TestAggregateMergesSumsBeyondTheLimit(t *testing.T) {
	const half = "-85070591730234615865.843651857942052864" // -2^126 in units of the last place
	sessions := [][]string{{half, half, "1"}, {half, half, half, half}, {"1e20", "1e20", "-1e20"}}
	rng := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		numbers, negative := make([]string, 2+rng.IntN(12)), rng.Float64()
		for i := range numbers {
			numbers[i] = fmt.Sprintf("%d%019d.%018d", 1+rng.IntN(16), rng.Uint64N(1e19), rng.Int64N(1e18))
			if rng.Float64() < negative {
				numbers[i] = "-" + numbers[i]
			}
		}
		sessions = append(sessions, numbers)
	}
	p := newPartition(t, "aggregate")
	p.configure(`{"gap":"100ms","fields":["n"]}`)
	for i, numbers := range sessions {
		start := 10_000*i + 99
		for cell, n := range numbers { // each record has a cell of its own
			p.play(fmt.Sprintf(`%d a {"n":%s}`, start+99*cell, n))
		}
		end := start + 99*(len(numbers)-1) + 100
		result := fmt.Sprintf(`a {"start":%d,"end":%d,%s}`, start, end, totalsOf(numbers...))
		if got := p.process(record.Record{Timestamp: int64(end + 100)}); !slices.Equal(got, []string{result}) {
			t.Errorf("%q: got %q, want %q", numbers, got, result)
		}
	}
}

func TestAggregateComparesSumsBeyondTheLimit(t *testing.T) {
	newPartition(t, "aggregate").play(
		`{"sliding":"10ms","fields":["n"],"threshold":1.5e20,"threshold_of":"sum(n)"}`, `1 a {"n":1e20}`, `2 a {"n":1e20}`,
		`3 b {} > a {"start":-7,"end":3,`+totalsOf("1e20", "1e20")+"}")

	ranked := func(rank int, group string, numbers ...string) string {
		return fmt.Sprintf(` > %s {"start":0,"end":20,%s,"rank":%d}`, group, totalsOf(numbers...), rank)
	}
	const config = `{"size":"20ms","advance":"10ms","fields":["n"],"top_groups":2,"rank_by":%q}`
	for rankBy, results := range map[string]string{
		"sum(n)":     ranked(1, "d", "1e20", "1.2e20") + ranked(2, "c", "1e20", "1.1e20"),
		"sum(n) asc": ranked(1, "b", "-1e20", "-1e20") + ranked(2, "a", "1"),
	} {
		p := newPartition(t, "aggregate")
		p.play(fmt.Sprintf(config, rankBy), `1 a {"n":1}`, `1 b {"n":-1e20}`, `1 c {"n":1e20}`, `1 d {"n":1e20}`)
		p.process(record.Record{Timestamp: 10}) // closes the window before
		p.play(`11 b {"n":-1e20}`, `11 c {"n":1.1e20}`, `11 d {"n":1.2e20}`, `11 none {}`, "20 z {}"+results)
	}
}

// The states are those of the plugin at commit 4e8880e0, whose sums had 128 bits.
func TestAggregateContinuesNarrowSums(t *testing.T) {
	p := newPartition(t, "aggregate")
	p.restore("testdata/aggregate-narrow.json", "overflowed")
	p.play(summedSessions, `22 a {"n":1}`, `99 b {} > a {"start":9,"end":32,"count":5,`+
		`"fields":{"n":{"count":5,"sum":null,"min":1,"max":100000000000000000000,"avg":null}}}`)

	p = newPartition(t, "aggregate")
	p.restore("testdata/aggregate-narrow.json", "closing") // g491 has not been compared yet
	ranked := func(rank int, group, n string) string {
		return fmt.Sprintf(` > %s {"start":0,"end":10,%s,"rank":%d}`, group, totalsOf(n), rank)
	}
	p.play(`{"size":"10ms","fields":["n"],"top_groups":3,"rank_by":"sum(n)"}`,
		"11 z {}"+ranked(1, "g000", "30")+ranked(2, "g491", "20")+ranked(3, "g001", "10"))
}
