//go:build !race

package plugins_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
)

// computed describes the output of compute for a record, or says why there is none.
func computed(t *testing.T, config string, r record.Record) string {
	t.Helper()
	result := load(t, "compute", config).Run(r)
	if len(result.Own) != 1 {
		return fates(result)[0]
	}
	out := result.Own[0]
	text := fmt.Sprintf("%s=%s @%d", out.Key, out.Value, out.Timestamp)
	for _, h := range out.Headers {
		text += fmt.Sprintf(" %s:%s", h.Key, h.Value)
	}
	return text
}

func TestComputeEditsMembers(t *testing.T) {
	becomes(t, load(t, "compute", `{"set":{"a":"value.b","b":"value.a","v":2},"remove":["x","y"]}`),
		`{"a":1.0,"b":"\u0041"}`, `{"a":"\u0041","b":1.0,"v":2}`,
		` { "x" : 1 , "k" : [ 1 ] , "a" : 1 , "y" : { } } `, ` { "k" : [ 1 ] , "a" : null ,"b":1,"v":2 } `,
		`{"x":1,"y":2}`, `{"a":null,"b":null,"v":2}`,
		`{ }`, `{"a":null,"b":null,"v":2 }`,
		`{"x":1,"a":1,"\u0078":2,"b":2,"a":3,"v":0,"x":3}`, `{"a":2,"b":3,"a":2,"v":2}`,
		`{"k":{"x":1},"v":1,"a":1,"b":1}`, `{"k":{"x":1},"v":2,"a":1,"b":1}`,
		`[{"x":1}]`, "rejected 2: the value is not a JSON object",
		`{"x":1`, "rejected 1: the value is not valid JSON at byte 6")
	becomes(t, load(t, "compute", `{"set":{"u":"value.u.n"},"remove":["l"],"headers":{"h":"value.l.n"}}`),
		`{"u":{"n":1},"l":[{"n":2}]}`, `{"u":1}`, `{"l":[{"n":1},{"n":2}]}`,
		"rejected 2: headers.h: a path matches several fields; split the array first")
	becomes(t, load(t, "compute", `{"value":{"all":"value.l","n":"value.l.n"}}`), `{"l":[{"n":2},{}]}`, `{"all":[{"n":2},{}],"n":2}`)
	becomes(t, load(t, "compute", `{"remove":["x"]}`), `{"x":1}`, `{}`, `{"a":1, "x":1}`, `{"a":1}`)
}

func TestComputeReplacesTheValue(t *testing.T) {
	becomes(t, load(t, "compute", `{"value":"value.orders"}`),
		`{"orders":{"id": 1}}`, `{"id": 1}`, `{"orders":null}`, "rejected 3: value: the result is null, or a field is missing")
	becomes(t, load(t, "compute", `{"value":"value.orders","on_missing":"drop"}`), `{}`, "dropped")
	becomes(t, load(t, "compute", `{"value":{"a\".b":"json(value)","text":"value"}}`), `[1]`, `{"a\".b":[1],"text":"[1]"}`)
	becomes(t, load(t, "compute", `{"value":{"level":"extract(value, '^(\\w+):')"}}`), `WARN: no JSON`, `{"level":"WARN"}`)
	becomes(t, load(t, "compute", `{"value":{}}`), `x`, `{}`)
}

func TestComputeSetsKeysHeadersAndTimestamps(t *testing.T) {
	const value = `{"id":1.50,"s":"a:b\\","at":"1970-01-01T01:00:02+01:00","secret":"hush"}`
	headers := []record.RecordHeader{{Key: []byte("a"), Value: []byte("1")}, {Key: []byte("b"), Value: []byte("2")}, {Key: []byte("a")}}
	for config, want := range map[string]string{
		`{"key":"value.id","timestamp":"value.at"}`:                  "1.5=V @2000 a:1 b:2 a:",
		`{"key":["value.s","key","''"],"timestamp":"timestamp + 1"}`: `a\:b\\:old:=V @8 a:1 b:2 a:`,
		`{"key":["value.s"],"timestamp":"value.id"}`:                 `a:b\=V @1 a:1 b:2 a:`,
		`{"headers":{"a":"headers.b * 2","b":null,"c":"key"}}`:       "old=V @7 a:4 c:old",
		`{"key":["key","value.none"]}`:                               "rejected 3: key[1]: the result is null, or a field is missing",
		`{"key":"json(value)"}`:                                      "rejected 2: key: an object or array is not text; convert it with string()",
		`{"timestamp":"value.none"}`:                                 "rejected 3: timestamp: the result is null, or a field is missing",
		`{"timestamp":"value.secret"}`:                               "rejected 2: timestamp: " + notATime,
		`{"timestamp":"value.secret","on_invalid":"drop"}`:           "dropped",
		`{"timestamp":3600008}`:                                      `rejected 2: timestamp: the time is more than "max_ahead" after the record's timestamp`,
		`{"timestamp":1007,"max_ahead":"1s"}`:                        "old=V @1007 a:1 b:2 a:",
		`{"timestamp":1008,"max_ahead":"1s"}`:                        `rejected 2: timestamp: the time is more than "max_ahead" after the record's timestamp`,
		`{"timestamp":-1}`:                                           "rejected 2: timestamp: the time is before 1970",
	} {
		got := computed(t, config, record.Record{Key: []byte("old"), Value: []byte(value), Timestamp: 7, Headers: headers})
		if got = strings.Replace(got, value, "V", 1); got != want {
			t.Errorf("%s: got %s, want %s", config, got, want)
		}
	}
}

func TestComputeAndTombstones(t *testing.T) {
	const object = `{"id":4,"name":"Ann"}`
	for _, c := range []struct{ config, key, want string }{
		{`{"set":{"a":1},"headers":{"h":1}}`, "k", "k= @7"},
		{`{"key":"upper(key)"}`, "k", "K= @7"},
		{`{"key":"number(key)"}`, "k", "rejected 2: key: the argument of number is not a number"},
		{`{"key":["lower(value.name)","value.id + 1"],"set":{"a":"value.other"}}`, object, "ann:5= @7"},
		{`{"key":"value.id"}`, `{"schema":null,"payload":{"id":4}}`, "4= @7"},
		// The row can have had another key than the old key gives, so the broker decides.
		{`{"key":"coalesce(value.other, value.id)"}`, object, object + "= @7"},
		{`{"key":["value.id","key"]}`, object, object + "= @7"},
		{`{"key":["value.id","length(value) > 0 or 1 == 1"]}`, object, object + "= @7"},
		{`{"key":["value.id","coalesce(headers.h, 1)"]}`, object, object + "= @7"},
		{`{"key":"partition"}`, object, object + "= @7"},
		{`{"key":"value.id"}`, "k", "k= @7"},
		{`{"key":"value.id","tombstones":"keep"}`, object, object + "= @7"},
		{`{"key":"value.id","tombstones":"drop"}`, object, "dropped"},
		{`{"timestamp":"value.at","on_invalid":"drop"}`, "k", "rejected 2: a tombstone gets no computed timestamp"},
		{`{"timestamp":"value.at","key":"value.id","tombstones":"rekey"}`, object, "4= @7"},
	} {
		if got := computed(t, c.config, record.Record{Key: []byte(c.key), Timestamp: 7}); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s with the key %s: got %s, want %s", c.config, c.key, got, c.want)
		}
	}
}

func TestComputeLimitsItsOutput(t *testing.T) {
	large, twelve := `{"s":"`+strings.Repeat("a", 1<<20)+`"}`, func(format, separator string) string {
		var all []string
		for i := range 12 {
			all = append(all, strings.ReplaceAll(format, "#", fmt.Sprint(i)))
		}
		return strings.Join(all, separator)
	}
	for _, config := range []string{
		`{"value":"replace(value.s, 'a', value.s)"}`,
		`{"value":"replaceRegex(substring(value.s, 0, 5000), '.+', '` + strings.Repeat("$0", 2000) + `')"}`,
		`{"value":"` + twelve("length(upper(value.s))", " + ") + `"}`,
		`{"value":{` + twelve(`"m#":"value.s"`, ",") + `}}`,
		`{"headers":{` + twelve(`"m#":"value.s"`, ",") + `}}`,
		`{"key":[` + twelve(`"value.s"`, ",") + `]}`,
	} {
		got := fates(load(t, "compute", config).Run(valueRecords([]string{large, `{"s":"a"}`})...))
		if !strings.HasSuffix(got[0], "the result exceeds 8 MiB") || strings.HasPrefix(got[1], "rejected") {
			t.Errorf("%.60s: %.100q", config, got)
		}
	}
}

func TestComputeRefuses(t *testing.T) {
	refusals(t, "compute", map[string]string{
		`{}`: `give "set"`, `{"set":{"a":1},"value":"1"}`: `omit "set"`, `{"set":{"a":1},"remove":["a"]}`: "in both",
		`{"remove":["user.password"]}`: "not paths", `{"set":{"a.b":1}}`: "not paths", `{"set":{"a":{}}}`: `"set.a" must be an expression`,
		`{"key":[]}`: "at least one", `{"key":"key","on_invalid":"keep"}`: `it can be "reject", "drop"`, `{"headers":{"h":"x"}}`: `"headers.h": x at`,
		`{"key":"key","tombstones":"x"}`: `it can be "rekey"`, `{"key":"key","fields":[]}`: "is not known",
		`{"key":null}`: "cannot be null", `{"value":null}`: "cannot be null", `{"key":"key","max_ahead":"1h"}`: `needs "timestamp"`,
	})
}
