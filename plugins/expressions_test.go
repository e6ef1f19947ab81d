//go:build !race

package plugins_test

import (
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
)

// evaluate returns the JSON of an expression's result for a record, or the fault.
func evaluate(t *testing.T, expression string, r record.Record) string {
	t.Helper()
	got := fates(load(t, "compute", `{"value":{"x":`+quoted(expression)+`}}`).Run(r))[0]
	if result, ok := strings.CutPrefix(got, `{"x":`); ok {
		return strings.TrimSuffix(result, "}")
	}
	return strings.TrimPrefix(got, "rejected 2: value.x: ")
}

const (
	notANumber = "an operand is not a number; convert text with number()"
	notATime   = "a time is neither Unix milliseconds nor RFC 3339 text in the years 1 to 9999"
	notAnIndex = "an index, length or number of places is not a whole number from 0 on"
)

func expectResults(t *testing.T, results map[string]string) {
	t.Helper()
	for expression, want := range results {
		if got := evaluate(t, expression, sample); got != want {
			t.Errorf("%s is %s, want %s", expression, got, want)
		}
	}
}

func TestArithmetic(t *testing.T) {
	expectResults(t, map[string]string{
		`0.1 + 0.2`: "0.3", `1 + 2 * 3 - 4 / 8`: "6.5", `(1 + 2) * -3`: "-9", `10 - 2 - 3`: "5", `10 -2`: "8", `1-value.n`: "-9",
		`- -value.n`: "10", `2 / 3`: "0.666666666666666667", `-7 % 3`: "-1", `7.5 % 2`: "1.5", `0 * -1`: "0", `1e-2+1e+2`: "100.01",
		`value.big + 2`: "9007199254740995", `18446744073709551615 - 1`: "18446744073709551614", `-9223372036854775808 % -1`: "0",
		`value.o.p`: "1.50", `value.o.p + 0`: "1.5", `headers.retries + 1`: "13", `90s + 1ms`: "90001", `1d - 2h - 1m`: "79140000",
		`value.z + 1`: "null", `1 / value.nothing`: "null", `1 / 0`: "division by zero", `1 % 0.0`: "division by zero",
		`99999999999999999999 + 1`: "100000000000000000000", `1e20 * 0`: "0", `1e99999999999999999999 + 0 > 1e400`: "true",
		`1e300 * 1e300`: "1e600", `1e300 + 1`: "1e300", `1e300 % 7`: "1", `1e-300 / 3`: "3333333333333333e-316",
		`1e-10 * 1e-10`: "0.00000000000000000001", `1 / 30000`: "0.00003333333333333333", `ceil(1e-300)`: "1",
		`substring('abc', 1, 1e30)`: `"bc"`, `year(1e30)`: notATime, `year(1e-30)`: "1970",
		`1e-99999999999999999999 + 0`: "0", `'1' + 1`: notANumber, `key + 1`: notANumber, `value.t + 1`: notANumber,
		`round(2.5)`: "3", `round(-2.5)`: "-3", `round(1.005, 2)`: "1.01", `round(7, 99)`: "7", `round(1, -1)`: notAnIndex,
		`floor(-0.1)`: "-1", `ceil(-0.1)`: "0", `ceil(1.231, 2)`: "1.24", `ceil(99999999999999999999.5)`: "100000000000000000000",
		`abs(-1.50)`: "1.5", `min(3, value.o.p, 2)`: "1.5", `max(3, value.n)`: "10", `max(1, value.z)`: "null",
		`number(' +007.50 ')`: "7.5", `number('-1e2')`: "-100", `number(value.t)`: "1", `number(value.tags)`: notANumber,
		`number('')`: "the argument of number is not a number", `number('--1')`: "the argument of number is not a number",
		`1` + strings.Repeat(` + 1`, 5000): "5001",
	})
}

func TestTextFunctions(t *testing.T) {
	expectResults(t, map[string]string{
		`concat(value.s, '-', value.o.p, upper(concat('a', value.t)), 1 + 1)`: `"games-1.5ATRUE2"`, `concat('a', value.z)`: "null",
		`concat('a', coalesce(concat('b', value.z), 'c'))`: `"ac"`, `concat(value.e, '"\\')`: `"abc\n\"\\"`, `value.e`: `"a\u0062c\n"`,
		`lower('ÄB')`: `"äb"`, `upper('straße')`: `"STRASSE"`, `trim(value.e)`: `"abc"`, `length('né😀')`: "3", `length(value.e)`: "4",
		`length(value.tags)`: "3", `substring('né😀x', 1, 2)`: `"é😀"`, `substring(value.s, 3)`: `"es"`, `substring(value.s, 9e18)`: `""`,
		`substring(value.s, 0.5)`: notAnIndex, `splitPart('a--b--', '--', 1)`: `"b"`, `splitPart('a--b--', '--', 2)`: `""`,
		`splitPart('a', ',', 1)`: "null", `splitPart('a', '', 1)`: "the text to search for is empty", `replace('aaa', 'aa', 'b')`: `"ba"`,
		`count('banana', 'an')`: "2", `count('', 'a')`: "0", `string(value.o.p)`: `"1.5"`, `string(value.o)`: `"{\"p\":1.50}"`,
		`lower(value.o)`: "an object or array is not text; convert it with string()", `json(' [1] ')`: "[1]", `json('null')`: "null",
		`json('7') + 1`: "8", `json(key)`: "the argument of json is not valid JSON", `json('')`: "the argument of json is not valid JSON",
		`extract(key, '\d+')`: `"17"`, `extract(key, '(\w+)-(\d+)')`: `"eu"`, `extract(key, '(\w+)-(\d+)', 2)`: `"17"`,
		`extract(key, 'ex+*u')`: `"eu"`,
		`extract(key, 'x')`:     "null", `extract(key, '(x)?e')`: "null", `replaceRegex(key, '(\w+)-(\d+)', '$2$$$1x')`: `"17$eux"`,
	})
	if got := evaluate(t, `concat(key, 'a')`, record.Record{Key: []byte{0xff}, Value: []byte("{")}); got != "a text is not UTF-8" {
		t.Errorf("a binary key becomes %q", got)
	}
}

func TestTimeFunctions(t *testing.T) {
	const badFormat = "a text is not a valid time in the format of parseTime"
	expectResults(t, map[string]string{
		`formatTime(timestamp + 90m)`: `"2026-01-01T01:30:00.000Z"`, `formatTime(-0.5)`: `"1969-12-31T23:59:59.999Z"`,
		`formatTime(timestamp, '%d %b %Y %z 100%%')`: `"01 Jan 2026 +0000 100%"`, `formatTime(timestamp * 1000)`: notATime,
		`parseTime('1970-01-01T02:00:00.123456789+02:00')`: "123", `parseTime('1970-01-01 00:00:01.5')`: "1500",
		`parseTime('1970-01-02')`: "86400000", `parseTime('2025-02-29')`: notATime, `parseTime('2024-04-31')`: notATime,
		`parseTime('0000-01-01')`: notATime, `parseTime('1970-01-01T24:00:00Z')`: notATime, `parseTime('1970-01-01T00:00:00Zx')`: notATime,
		`parseTime('')`: notATime, `parseTime('1000')`: notATime, `hour(value.t)`: notATime, `hour(value.z)`: "null",
		`parseTime('2/JAN/1970:00:00:00 -0130', '%d/%b/%Y:%H:%M:%S %z')`: "91800000", `parseTime(19700102, '%Y%m%d')`: "86400000",
		`parseTime('1970-13', '%Y-%m')`: badFormat, `parseTime('1970 J', '%Y %b')`: badFormat,
		`formatTime(truncateTime('2024-02-29T13:47:00Z', 15m))`: `"2024-02-29T13:45:00.000Z"`, `truncateTime(-1, 1d)`: "-86400000",
	})
}

func TestChoicesAndComparisons(t *testing.T) {
	expectResults(t, map[string]string{
		`if(value.n > 20, 'a', value.n > 5, 'b', 'c')`: `"b"`, `if(value.n > 20, 'a')`: "null", `if(value.z > 1, 1, value.o)`: `{"p":1.50}`,
		`if(value.n == 10, 1, 1 / 0)`: "1", `coalesce(value.z, value.nothing, value.tags, 1 / 0)`: `["x","y",3]`,
		`coalesce(1 / 0, 1)`: "division by zero", `value.n > 5 and not value.t == false`: "true", `value.twice`: "2",
		`value.items.price`: "a path matches several fields; split the array first", `value.items.price > 20`: "true",
		`concat(topic, partition, headers.region, value['content-type'])`: `"test0usjson"`,
	})
	for want, conditions := range map[string][]string{
		"kept": {
			`value.n % 5 == 0`, `value.n > value.o.p`, `5 < value.n`, `40 < value.items.price`, `'2025-01-01' < timestamp`, `1 == 1.0`,
			`value.n * 1 < 1e30`, `value.big + 0 > 9007199254740992`, `1 / 3 < 0.33333333333333333333`, `headers.retries == value.n + 2`,
			`value.n == string(value.n)`, `value.z != value.z`, `lower(value.nothing) == null`, `value.n + 1 != null`, `value.n - 1 in [9, -9]`,
			`value.e == concat('abc', '` + "\n" + `')`, `value.tags contains value.n - 7`, `value.s contains substring(value.s, 2)`,
			`upper(key) startsWith 'EU'`, `key endsWith string(value.n + 7)`, `upper(key) matches '^EU'`, `value.o == json('{ "p":1.5}')`,
			`timestamp + 1d == '2026-01-02'`, `(value.n > 1) == value.t`, `value.n == 10 or 1 / 0 > 1`, `value.n == -1 or value.n > -1`,
		},
		"dropped": {
			`value.z == value.z`, `value.nothing + 1 < 1`, `value.tags == value.o`,
			`coalesce(value.n, 0) contains '2'`,
		},
		"rejected 2: the condition failed: division by zero": {`value.n / 0 > 1`, `not value.n / 0 > 1`},
		notComparable: {`value.s != value.n`, `value.s > value.n`, `value.s == 10`, `headers.region > 3`, `key == 1`},
	} {
		for _, condition := range conditions {
			expectFates(t, "filter", `{"keep":`+quoted(condition)+`}`, want, sample)
		}
	}
}

func TestAFaultFailsOnlyItsRecord(t *testing.T) {
	const failed = "rejected 2: the condition failed: division by zero"
	becomes(t, load(t, "route", `{"routes":[{"when":"value.a / value.b > 1","to":"x"}]}`),
		`{"a":4,"b":0}`, failed, `{"a":4,"b":2}`, "to x", `{"b":2}`, "kept")
	becomes(t, load(t, "filter", `{"keep":"1 / value.b > 1","on_invalid":"keep"}`), `{"b":0}`, "kept", `{"b":1}`, "dropped")
}

func TestComputedConditionsOnTombstones(t *testing.T) {
	for want, conditions := range map[string][]string{
		"kept":    {`value.a % 2 == 0`, `1 / coalesce(value.a, 0) > 1`, `lower(headers.h) == 'x'`, `value.a > 1 and number(key) > 1`},
		"dropped": {`value.a > 1 and upper(key) == 'US-1'`, `1 / coalesce(value.a, 0) > 1 and length(key) > 9`},
	} {
		for _, condition := range conditions {
			expectFates(t, "filter", `{"keep":`+quoted(condition)+`}`, want, deletion)
		}
	}
	expectFates(t, "route", `{"routes":[{"when":"value.a > value.b","to":"a"}],"otherwise":"b"}`, "kept, to a, to b", deletion)
}

func TestWrongExpressionsAreRefused(t *testing.T) {
	wrong := map[string]string{}
	for expression, want := range map[string]string{
		`paid`: `is value.paid meant? The string is written 'paid'`, `1 +`: "the end at character 4", `1 2`: "where an operator or the end",
		`now()`: "now at character 1 is not a function", `lower()`: "takes 1 argument", `round(1, 2, 3)`: "takes 1 or 2 arguments",
		`concat(1)`: "at least 2", `lower(1`: "where , or )", `if(value.a, 1)`: "needs a condition as argument 1", `1 and 2`: "where ==, !=",
		`value.end-value.start`: "put spaces around a minus", `value.a-1 > value.b`: "['a-1']", `timestamp-1h`: "a minus needs spaces",
		`lower(key) exists`: "exists at character 12", `hour(timestamp) == 'noon'`: "where a time such as", `1.5h`: "none of JSON",
		`extract(key, key)`: "needs a regular expression in quotes", `extract(key, '(')`: "wrong regular expression",
		`extract(key, '(a)', 2)`: "from 0 to 1", `replaceRegex(key, 'a', '$1')`: "from 0 to 0", `replaceRegex(key, 'a', '$')`: "write $$",
		`formatTime(1, 'yyyy')`: "needs directives", `formatTime(1, '%q')`: "can have only", `formatTime(1, '%Y%')`: "can have only",
		`parseTime(key, '%H')`: "needs the year", `truncateTime(1, 0)`: "needs a duration",
		strings.Repeat("abs(", 51) + "1": "more than 50", strings.Repeat("- ", 10000): "more than 50",
	} {
		wrong[`{"key":`+quoted(expression)+`}`] = want
	}
	refusals(t, "compute", wrong)
}

// The guest's stack must hold the deepest expressions while they are read and evaluated.
func TestDeepestExpressions(t *testing.T) {
	for _, c := range []struct{ open, close, want string }{
		{"(1 + 1 * ", ")", "50"}, {"concat('', ", ")", `"0"`}, {"replaceRegex(", ", 'x', '')", `"0"`}, {"substring('0', ", ")", notANumber},
		{"if(key == 'x' or key exists and 1 > 1 + 0 * ", ", 1, 0)", "0"}, {"hour(0 + 1 * ", ")", "0"},
	} {
		const depth = 50
		if got := evaluate(t, strings.Repeat(c.open, depth)+"0"+strings.Repeat(c.close, depth), sample); got != c.want {
			t.Errorf("%s: got %s, want %s", c.open, got, c.want)
		}
	}
}
