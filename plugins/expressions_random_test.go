//go:build !race

package plugins_test

import (
	"encoding/json"
	"fmt"
	"math/big"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/record"
)

func anyText(rng *rand.Rand, choices ...string) string { return choices[rng.IntN(len(choices))] }

// randomDecimal favors the lengths and digits at which the arithmetic changes its method, carries or overflows.
func randomDecimal(rng *rand.Rand) string {
	digits := func() string {
		alphabet, text := anyText(rng, "0123456789", "0123456789", "9", "05", "0"), ""
		for range 1 + rng.IntN([]int{3, 10, 21}[rng.IntN(3)]) {
			text += string(alphabet[rng.IntN(len(alphabet))])
		}
		return text
	}
	text := strings.TrimLeft(digits(), "0")
	if text == "" {
		text = "0"
	}
	return anyText(rng, "", "-") + text + anyText(rng, "", "."+digits()) + anyText(rng, "", "", "", fmt.Sprint("e", rng.IntN(50)-30))
}

func rational(text string) *big.Rat {
	r, _ := new(big.Rat).SetString(text)
	return r
}

// isNear reports whether a number differs from the exact one by at most a fraction of the greatest of some sizes.
func isNear(got, exact *big.Rat, fraction string, sizes ...*big.Rat) bool {
	difference := new(big.Rat).Sub(got, exact)
	return slices.ContainsFunc(sizes, func(size *big.Rat) bool {
		limit := new(big.Rat).Mul(size, rational(fraction))
		return difference.Abs(difference).Cmp(limit.Abs(limit)) <= 0
	})
}

// isFixed reports whether a number has at most 20 digits before its point and 18 after it.
func isFixed(r *big.Rat) bool {
	return new(big.Rat).Mul(r, rational("1e18")).IsInt() && new(big.Rat).Abs(r).Cmp(rational("1e20")) < 0
}

// isRightResult requires a result of fixed-point operands to be rounded to 18 places, if that leaves 16 digits. Any
// other has the precision of a double.
func isRightResult(got, exact, a, b *big.Rat) bool {
	rounded := rational(exact.FloatString(18))
	if isFixed(a) && isFixed(b) && isFixed(rounded) && (isFixed(exact) || new(big.Rat).Abs(exact).Cmp(rational("0.001")) >= 0) {
		return got.Cmp(rounded) == 0
	}
	return isNear(got, exact, "5e-16", exact)
}

func TestArithmeticAgreesWithBigRationals(t *testing.T) {
	quotient := func(a, b *big.Rat) *big.Rat { return new(big.Rat).Quo(a, b) }
	for expression, model := range map[string]func(a, b *big.Rat) *big.Rat{
		"value.a + value.b": new(big.Rat).Add, "value.a - value.b": new(big.Rat).Sub, "value.a * value.b": new(big.Rat).Mul,
		"value.a / value.b": quotient,
		"value.a % value.b": func(a, b *big.Rat) *big.Rat {
			q := quotient(a, b)
			q.SetInt(new(big.Int).Quo(q.Num(), q.Denom()))
			return q.Sub(a, q.Mul(q, b))
		},
		"round(max(value.a, value.b), 2)": func(a, b *big.Rat) *big.Rat {
			if a.Cmp(b) < 0 {
				a = b
			}
			return rational(a.FloatString(2))
		},
		"floor(value.a + 0 * value.b)": func(a, _ *big.Rat) *big.Rat { return new(big.Rat).SetInt(new(big.Int).Div(a.Num(), a.Denom())) },
	} {
		rng := rand.New(rand.NewPCG(1, 2))
		g := load(t, "compute", `{"value":`+quoted(expression)+`}`)
		for range 5000 {
			x, y := randomDecimal(rng), randomDecimal(rng)
			if max(len(x), len(y)) > 38 && strings.Contains(expression, "%") {
				continue // a remainder depends on the digits that an operand loses
			}
			a, b, value := rational(x), rational(y), `{"a":`+x+`,"b":`+y+`}`
			if b.Sign() == 0 && strings.ContainsAny(expression, "/%") {
				becomes(t, g, value, "rejected 2: value: division by zero")
				continue
			}
			got := g.Run(record.Record{Value: []byte(value)})
			if len(got.Own) != 1 || !isRightResult(rational(string(got.Own[0].Value)), model(a, b), a, b) {
				t.Fatalf("%s of %s: %q, want %s", expression, value, fates(got), model(a, b).FloatString(60))
			}
		}
	}
}

func TestTimesAgreeWithGo(t *testing.T) {
	g := load(t, "compute", `{"value":"concat(formatTime(value.ms), ' ', parseTime(value.text), ' ', year(value.ms), ' ', `+
		`month(value.ms), ' ', day(value.ms), ' ', hour(value.ms), ' ', minute(value.ms), ' ', second(value.ms), ' ', weekday(value.ms), ' ', `+
		`truncateTime(value.ms, 'year'), ' ', truncateTime(value.ms, 'month'), ' ', truncateTime(value.ms, 'week'))"}`)
	rng := rand.New(rand.NewPCG(3, 4))
	var pairs []string
	for range 5000 {
		at := time.Date(2+rng.IntN(9997), time.Month(1+rng.IntN(12)), 1, 0, 0, 0, 0, time.UTC)
		if rng.IntN(2) == 0 { // around the leap day
			at = time.Date(at.Year()/100*100+4*rng.IntN(2), 3, 1, 0, 0, 0, 0, time.UTC).AddDate(100*max(0, 1-at.Year()/100), 0, 0)
		}
		at = at.Add(time.Duration(rng.Int64N(6*86_400_000)-3*86_400_000) * time.Millisecond)
		year, month, day := at.Date()
		weekday := (int(at.Weekday())+6)%7 + 1
		start := func(month time.Month, day int) int64 {
			return time.Date(year, month, day, 0, 0, 0, 0, time.UTC).UnixMilli()
		}
		text := at.In(time.FixedZone("", (rng.IntN(97)-48)*900)).Format(time.RFC3339Nano)
		pairs = append(pairs, fmt.Sprintf(`{"ms":%d,"text":%q}`, at.UnixMilli(), text), quoted(strings.TrimSpace(fmt.Sprintln(
			at.Format("2006-01-02T15:04:05.000Z"), at.UnixMilli(), year, int(month), day, at.Hour(), at.Minute(), at.Second(), weekday,
			start(1, 1), start(month, 1), start(month, day-weekday+1)))))
	}
	becomes(t, g, pairs...)
}

// A search skips to a literal of its pattern, which must not change the matches.
func TestRegularExpressionsAgreeWithGo(t *testing.T) {
	rng := rand.New(rand.NewPCG(5, 6))
	for range 300 {
		pattern := anyText(rng, "", "", "(a|^)", "(?:ab|=)", "(b)", "(b)?", "(?i)", "^", "(é|a)")
		for range 1 + rng.IntN(4) {
			pattern += anyText(rng, "a", "b", "=", "ab", "a?", "b*", "a+", "b{0,2}", "[^=]", "|", `\b`, "é", "$")
		}
		model := regexp.MustCompile(pattern)
		var pairs []string
		for range 30 {
			text := ""
			for range rng.IntN(9) {
				text += anyText(rng, "a", "b", "=", "é", "A")
			}
			pairs = append(pairs, `{"s":"`+text+`"}`, fmt.Sprintf(`"%s %t"`, model.ReplaceAllString(text, "[$0]"), model.MatchString(text)))
		}
		expression := fmt.Sprintf(`concat(replaceRegex(value.s, '%s', '[$0]'), ' ', value.s matches '%[1]s')`, pattern)
		if becomes(t, load(t, "compute", `{"value":`+quoted(expression)+`}`), pairs...); t.Failed() {
			t.Fatal(pattern)
		}
	}
}

// randomPattern returns a regular expression with at most three groups.
func randomPattern(rng *rand.Rand, groups *int) (pattern string) {
	for range rng.IntN(4) {
		switch choice := rng.IntN(10); {
		case choice == 0:
			pattern += anyText(rng, "^", "$", "|", "|")
		case choice <= 2 && *groups < 3:
			*groups++
			pattern += anyText(rng, "(", "(", "(?:") + randomPattern(rng, groups) + ")" + anyText(rng, "", "", "", "", "?")
		default:
			pattern += anyText(rng, "a", "a", "b", "1", "-", " ", ".", `\.`, `\d`, `\W`, `\w`, `\s`, `\S`, "[a]", "[^a]", "[a-b1]", `[^\d.]`, "[.-]", "[ -1]") +
				anyText(rng, "", "", "", "", "*", "+", "?", "{2}", "{1,2}", "{2,}", "*?")
		}
	}
	return pattern
}

// The pattern decides which engine finds the groups.
func TestGroupsOfRegularExpressionsAgreeWithGo(t *testing.T) {
	rng := rand.New(rand.NewPCG(7, 8))
	for range 600 {
		pattern := randomPattern(rng, new(int)) + randomPattern(rng, new(int))
		model := regexp.MustCompile(pattern)
		own, models := "<$0", "<${0}"
		for group := 1; group <= model.NumSubexp(); group++ {
			own, models = fmt.Sprint(own, ",$", group), fmt.Sprint(models, ",${", group, "}")
		}
		var pairs []string
		for n := range 20 {
			text := ""
			for range rng.IntN(10) {
				text += anyText(rng, "a", "a", "a", "b", "b", "1", "1", "-", ".", " ", "\n", "é")
			}
			if n == 0 {
				text = strings.Repeat(anyText(rng, "a", "b", "1"), 100+rng.IntN(20)) + text
			}
			want := fmt.Sprint(model.ReplaceAllString(text, models+">"), " ", model.MatchString(text))
			pairs = append(pairs, `{"s":`+strconv.Quote(text)+`}`, strconv.Quote(want))
		}
		expression := fmt.Sprintf(`concat(replaceRegex(value.s, '%s', '%s>'), ' ', value.s matches '%[1]s')`, pattern, own)
		if becomes(t, load(t, "compute", `{"value":`+quoted(expression)+`}`), pairs...); t.Failed() {
			t.Fatal(pattern)
		}
	}
}

func randomExpression(rng *rand.Rand, depth int) string {
	if depth == 0 {
		return anyText(rng, "value.n", "value.s", "value.e", "value.o", "value.z", "value.tags", "value.items.price", "value", "key", "timestamp",
			"headers.retries", "0", "-1", "2.5", "1e19", "1h", "''", "'é'", "'%Y'", "'(a)'", "true", "null")
	}
	inner := func() string { return randomExpression(rng, rng.IntN(depth)) }
	switch rng.IntN(4) {
	case 0:
		return "(" + inner() + anyText(rng, " + ", " - ", " * ", " / ", " % ", " == ", " < ", " contains ", " endsWith ") + inner() + ")"
	case 1:
		return anyText(rng, "lower", "length", "string", "json", "number", "round", "year", "formatTime", "trim", "-") + "(" + inner() + ")"
	case 2:
		return anyText(rng, "coalesce", "concat", "count", "min", "round", "substring", "extract", "parseTime") + "(" + inner() + "," + inner() + ")"
	}
	return anyText(rng, "replace(", "splitPart(", "substring(", "if(key exists and 1 != ") + inner() + "," + inner() + "," + inner() + ")"
}

// Any text is either refused with a reason, or gives valid JSON or a rejection. It never traps.
func TestRandomExpressions(t *testing.T) {
	rng, accepted := rand.New(rand.NewPCG(7, 8)), 0
	for range 1500 {
		text := []rune(randomExpression(rng, 4))
		if at := rng.IntN(len(text)); rng.IntN(2) == 0 {
			damage := anyText(rng, "", "(", ")", "[", "]", "'", `\`, ".", "-", ",", "é", "1e", " not ", " in ", " or ", "[*]")
			text = []rune(string(text[:at]) + damage + string(text[min(len(text), at+rng.IntN(9)):]))
		}
		t.Run("", func(t *testing.T) { // frees the instance
			g, err := start(t, "compute", `{"value":`+quoted(string(text))+`}`)
			if err != nil {
				if !strings.Contains(err.Error(), "at character") {
					t.Errorf("%s: %v", string(text), err)
				}
				return
			}
			accepted++
			result := g.Run(sample)
			if v := result.Verdicts[0]; v.Failed || len(result.Own) == 1 && !json.Valid(result.Own[0].Value) {
				t.Errorf("%s: %q, %+v", string(text), fates(result), v)
			}
		})
	}
	if accepted < 300 {
		t.Errorf("only %d expressions are valid", accepted)
	}
}

func TestRandomComparisonsWithANumber(t *testing.T) {
	rng := rand.New(rand.NewPCG(9, 10))
	orders := map[string][]int{"<": {-1}, "<=": {-1, 0}, "==": {0}, ">=": {0, 1}, ">": {1}}
	for range 120 {
		limit, operator := anyText(rng, "0", wholeNumber(rng, 4), wholeNumber(rng, 10), wholeNumber(rng, 20)), anyText(rng, "<", "<=", "==", ">=", ">")
		t.Run(operator+limit, func(t *testing.T) {
			g := load(t, "filter", fmt.Sprintf(`{"keep":"value.n %s %s"}`, operator, limit))
			for _, other := range []string{"[]", "{}", "true", "null"} {
				becomes(t, g, `{"n":`+other+`}`, "dropped")
			}
			for range 50 {
				near := []byte(limit)
				near[rng.IntN(len(near))] = '1' + byte(rng.IntN(9))
				n := anyText(rng, "", "", "", "-") + anyText(rng, limit, string(near), wholeNumber(rng, 20)) + anyText(rng, "", "", "", ".0", "e1")
				want := "kept"
				if !slices.Contains(orders[operator], rational(n).Cmp(rational(limit))) {
					want = "dropped"
				}
				becomes(t, g, `{"n":`+n+`}`, want, `{"n":"`+n+`"}`, want)
			}
		})
	}
}

func TestSeparatorsAgreeWithGo(t *testing.T) {
	rng := rand.New(rand.NewPCG(11, 12))
	g := load(t, "compute", `{"value":{"n":"count(value.t, value.s)","p":"splitPart(value.t, value.s, value.i)","r":"replace(value.t, value.s, '+')"}}`)
	for range 2000 {
		var built strings.Builder
		for range rng.IntN(40) {
			built.WriteString(anyText(rng, "a", "a", "b", "é", "cccccccccc"))
		}
		text, separator := built.String(), anyText(rng, "a", "b", "aa", "ab", "aba", "é")
		pieces := strings.Split(text, separator)
		index, piece := rng.IntN(len(pieces)+1), "null"
		if index < len(pieces) {
			piece = fmt.Sprintf("%q", pieces[index])
		}
		becomes(t, g, fmt.Sprintf(`{"t":%q,"s":%q,"i":%d}`, text, separator, index),
			fmt.Sprintf(`{"n":%d,"p":%s,"r":%q}`, len(pieces)-1, piece, strings.Join(pieces, "+")))
	}
}
