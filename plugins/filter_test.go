//go:build !race

package plugins_test

import (
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
)

// sample is a record that conditions are tried on.
var sample = record.Record{
	Key: []byte("eu-17"),
	Value: []byte(`{"n":10,"big":9007199254740993,"s":"games","e":"a\u0062c\n","t":true,"z":null,"tags":["x","y",3],` +
		`"o":{"p":1.50},"items":[{"price":5},{"price":50}],"twice":1,"twice":2,"odd key":1,"content-type":"json"}`),
	Headers:   []record.RecordHeader{{Key: []byte("region"), Value: []byte("us")}, {Key: []byte("retries"), Value: []byte("12")}},
	Timestamp: 1767225600000, // 2026-01-01T00:00:00Z
}

func TestConditions(t *testing.T) {
	for holds, conditions := range map[bool][]string{
		true: {
			`value.n == 10`, `value.n == 1e1`, `value.n != 11`, `value.n < 10.5`, `value.n <= 10`, `value.n > -1`, `value.n >= 10`,
			`value.big > 9007199254740992`, `value.s == 'games'`, `value.s == "games"`, `value.s > 'game'`, `value.e == 'abc` + "\n'",
			`value.t == true`, `value.z == null`, `value.z exists`, `not value.nothing exists`, `value.nothing != 1`,
			`value.o.p == 1.5`, `value.o exists and value.o.p exists`, `value.items.price > 20`, `value.items.price < 20`,
			`value.tags contains 'x'`, `value.tags contains 3`, `value.s contains 'ame'`, `value contains '"games"'`, `value.s contains ''`,
			`value.s startsWith 'ga'`, `value.s endsWith 'es'`, `value.s matches '^g\w+s$'`, `value.s in ['a', 'games']`, `value.n in ['10', 10]`,
			`value['odd key'] == 1`, `value.content-type == 'json'`, `value.twice == 2`,
			`key startsWith 'eu-'`, `key exists`, `headers.region == 'us'`, `headers['region'] in ['us']`, `headers.retries > 3`, `headers.retries == 12.0`,
			`topic == 'test'`, `partition == 0`, `timestamp >= '2026-01-01'`, `timestamp < '2026-01-01T00:00:00.001Z'`, `timestamp == 1767225600000`,
			`value.n == 1 or value.n == 10 and value.t == true`, `(value.n == 1 or value.n == 10) and not value.t == false`, `not not value.t exists`,
		},
		false: {
			`value.n == '11'`, `value.big == 9007199254740992`, `value.n > '11'`, `value.twice == 1`, `value.nothing == null`,
			`value.tags == 'x'`, `value.tags contains 'z'`, `value.tags contains 'xy'`, `value.n contains '2'`, `value.o contains 'p'`,
			`value.s matches '^ame'`, `value.s in []`, `value.t == 'false'`, `headers.nothing exists`, `key == 'eu-1'`,
			`timestamp > '2026-02-28T23:59:59Z'`, `value.n == 10 and value.n == 11`, `not (value.n == 10 or value.n == 11)`, `value.price == 5`,
		},
	} {
		for _, condition := range conditions {
			want := "dropped"
			if holds {
				want = "kept"
			}
			if got := fates(load(t, "filter", `{"keep":`+quoted(condition)+`}`).Run(sample)); got[0] != want {
				t.Errorf("%s: %s", condition, got)
			}
		}
	}
}

func TestFilterWithoutJSON(t *testing.T) {
	tombstone := record.Record{Key: []byte("eu-1")}
	if got := fates(load(t, "filter", `{"keep":"value.a == 1"}`).Run(record.Record{Value: []byte(`{"a":1`)}, tombstone)); got[0] !=
		"rejected 1: the value is not valid JSON at byte 6" || got[1] != "kept" {
		t.Errorf("%s", got)
	}
	if got := fates(load(t, "filter", `{"keep":"key startsWith 'eu-'"}`).Run(record.Record{Key: []byte("eu-1"), Value: []byte(`{`)}, tombstone)); got[0] != "kept" || got[1] != "kept" {
		t.Errorf("a filter by key looks at values: %s", got)
	}
}

func TestFilterRefuses(t *testing.T) {
	wrong := map[string]string{`{}`: `there is no condition: "keep" needs one`}
	for condition, want := range map[string]string{
		``:                            `the end at character 1, where value, key, headers`,
		`size > 3`:                    `size at character 1, where value, key, headers, topic, partition or timestamp is expected; is value.size meant?`,
		`value.a = 3`:                 `= at character 9: values are compared with ==`,
		`value.a == 1 && value.b`:     `& at character 14: conditions are joined with and, or, not`,
		`value.a`:                     `the end at character 8, where ==, !=`,
		`value.a is 3`:                `is at character 9, where ==, !=`,
		`value.a == games`:            `games at character 12, where a string in quotes, a number`,
		`value.a == 'games`:           `the string at character 12 has no end`,
		`value.ä == 01`:               `the number at character 12 is none of JSON`,
		`value.a == 1 value.b == 2`:   `value at character 14, where and, or, or the end`,
		`(value.a == 1`:               `the end at character 14, where )`,
		`value.a in 3`:                `3 at character 12, where a list`,
		`value.a in [1 2]`:            `2 at character 15, where , or ]`,
		`value.a > null`:              `null at character 11, where a number or a string`,
		`value.a matches '('`:         `the regular expression at character 17: `,
		`headers exists`:              `exists at character 9, where one name`,
		`timestamp > 'yesterday'`:     `'yesterday' at character 13, where a time such as`,
		`value.a == 1 ;`:              `; at character 14 has no meaning`,
		`value. == 1`:                 `== at character 8, where a key`,
		strings.Repeat("(", 1000):     `more than 50 parentheses and nots are nested`,
		strings.Repeat("not ", 10000): `more than 50 parentheses and nots are nested`,
	} {
		wrong[`{"keep":`+quoted(condition)+`}`] = want
	}
	refusals(t, "filter", wrong)
}

func TestRoute(t *testing.T) {
	g := load(t, "route", `{"routes":[{"when":"value.n > 5","to":"large"},{"when":"value.n > 1","to":"small"}]}`)
	becomes(t, g, `{"n":6}`, "to large", `{"n":2}`, "to small", `{"n":1}`, "kept", `{"n":`, "rejected 1: the value is not valid JSON at byte 5")
	g = load(t, "route", `{"routes":[{"when":"value.n > 5","to":"large"},{"when":"value.n > 1","to":"test"}],"otherwise":"rest","copy":true}`)
	becomes(t, g, `{"n":6}`, "kept, to large", `{"n":2}`, "kept", `{}`, "kept, to rest")
}

func TestRouteRefuses(t *testing.T) {
	refusals(t, "route", map[string]string{
		`{}`:                               `there are no "routes"`,
		`{"routes":{"a":"b"}}`:             `"routes" must be an array`,
		`{"routes":[1]}`:                   `routes[0] must be a JSON object`,
		`{"routes":[{"to":"a"}]}`:          `"routes[0].when" is missing`,
		`{"routes":[{"when":"key == 1"}]}`: `"routes[0].to" is missing`,
		`{"routes":[{"when":"key == 1","to":"a"},{"when":"n > 1","to":"b"}]}`:        `"routes[1].when" n at character 1`,
		`{"routes":[{"when":"key == 1","to":"a","topic":"b"}]}`:                      `"routes[0].topic" is not known; there are "when", "to"`,
		`{"routes":[{"when":"key == 1","to":"a"}],"default":"b","otherwise":"rest"}`: `"default" is not known`,
	})
}
