package e2e

import (
	"fmt"
	"strings"
	"testing"
)

func TestCompute(t *testing.T) {
	t.Parallel()
	b, c := startWithPlugins(t)
	f := &fieldFlow{b: b, c: c}
	for name, test := range map[string]func(*fieldFlow){
		"schemas": (*fieldFlow).computesWithSchemas, "renamed fields": (*fieldFlow).computesWithRenamedFields,
		"tombstones": (*fieldFlow).computedTombstones, "partitions": (*fieldFlow).computedKeysRepartition,
		"windows": (*fieldFlow).computedTimesMakeWindows,
	} {
		t.Run(name, func(t *testing.T) {
			f.T = t
			test(f)
		})
	}
}

func compute(options, config string) string { return "compute," + options + "config=" + config }

func (f *fieldFlow) computesWithSchemas() {
	for name, schema := range map[string]string{
		"avro-bids": avroRecord("Bid", "price", avroLong, "mail", avroString), "proto-bids": `message Bid { int64 price = 1; string mail = 2; }`,
	} {
		topic(f.T, f.c, name, 1)
		f.write(name, schema, `{"price":9007199254740993,"mail":"A"}`)
		f.want(name, `{"price":9007199254740994,"mail":"a"}`,
			compute("decode=true,", `{"set":{"price":"value.price + 1","mail":"lower(value.mail)"}}`), "pass,encode=json")
		f.want(name, `{"price":9007199254740993,"half":4503599627370496.5}`,
			compute("encode=json,", `{"set":{"half":"value.price / 2"},"remove":["mail"]}`))
		f.register(name+"-out", strings.ReplaceAll(schema, "mail", "text"))
		f.want(name, `{"price":3,"text":"AA"}`,
			compute("encode=subject:"+name+"-out,", `{"value":{"price":"value.price % 10","text":"concat(value.mail, value.mail)"}}`),
			"pass,encode=json")
		// The stage gets only the members that its condition names.
		f.want(name, `{"price":9007199254740993,"mail":"A"}`,
			`filter,decode=true,config={"keep":"-value.price < 1-length(value . mail)"}`, "pass,encode=json")
	}
}

func (f *fieldFlow) computesWithRenamedFields() {
	topic(f.T, f.c, "users", 1)
	f.write("users", avroRecord("R", "mail", avroString, "home", avroRecord("H", "city", avroString)), `{"mail":"a","home":{"city":"x"}}`)
	f.write("users", avroRecord("R", "em<mail", avroString, "home", avroRecord("H", "town<city", avroString)), `{"em":"b","home":{"town":"y"}}`)
	const asJSON, maskCity = "encode=json,", `redact,config={"mask":["h.city"]}`
	f.want("users", `{"m":"A"} {"m":"B"}`, compute(asJSON, `{"value":{"m":"upper(value.mail)"}}`))
	f.want("users", `{"m":"B"}`, compute(asJSON, `{"value":{"m":"upper(value.mail)"}}`), `filter,config={"keep":"value.m == 'B'"}`)
	f.want("users", `{} {}`, compute(asJSON, `{"remove":["mail","home"]}`))
	f.want("users", `{} {}`, "pass,encode=json", compute("", `{"remove":["mail","home"]}`))
	f.want("users", `{"mail":"-"} {"em":"-"}`, compute(asJSON, `{"set":{"mail":"'-'"},"remove":["home"]}`))
	for _, expression := range []string{"value.home", "coalesce(value.home, 1)"} {
		f.want("users", `{"h":{"city":"[redacted]"}} {"h":{"city":"[redacted]"}}`, compute(asJSON, `{"value":{"h":"`+expression+`"}}`), maskCity)
	}
}

func (f *fieldFlow) computedTombstones() {
	const row, fails = `{"id":1,"customer":{"id":2}}`, ""
	for i, c := range []struct {
		configs       []string
		key, deletion string // of the row in the source, and of its tombstone in the output
	}{
		{[]string{`{"key":["'u'","value.id * 2"],"set":{"c":"value.customer.id"}}`}, `{"id":1}`, "u:2"},
		{[]string{`{"value":{"n":"value.id"}}`, `{"key":"value.n"}`}, `{"id":1}`, "1"},
		{[]string{`{"key":"concat('k', key)"}`}, `{"id":1}`, "k1"},
		{[]string{`{"key":"value.customer.id"}`}, `{"id":1}`, fails},
		{[]string{`{"key":["key","value.id"]}`}, `{"id":1}`, fails},
		{[]string{`{"key":"coalesce(headers.h, 'x')"}`}, "a", fails},
		{[]string{`{"set":{"id":"value.id + 1"}}`, `{"key":"value.id"}`}, `{"id":1}`, fails},
	} {
		source, name := fmt.Sprint("deletes-", i), fmt.Sprint("deleted-", i)
		topic(f.T, f.c, source, 1)
		f.send(source, 0, 0, c.key, row)
		f.send(source, 0, 1, c.key, "")
		var stages []string
		for _, config := range c.configs {
			stages = append(stages, compute("", config))
		}
		f.derive(name, source, droppingFlags(stages)...)
		a := f.counted(name, 2)
		awaitEnd(f.T, f.c, name, 0, a.Stored.Records)
		got := rows(f.T, f.c, name, 0)
		if c.deletion == fails && (len(got) != 1 || !strings.Contains(a.Discarded.LastReason, "tombstone")) ||
			c.deletion != fails && (len(got) != 2 || got[0].Key != c.deletion || got[1].Key != c.deletion) {
			f.Errorf("%s writes %+v, and has the account %+v", c.configs, got, a)
		}
	}
}

func (f *fieldFlow) computedKeysRepartition() {
	topic(f.T, f.c, "visits", 4)
	for partition := range int32(4) {
		f.send("visits", partition, 0, fmt.Sprint(partition), `{"page":"Home"}`)
	}
	f.derive("by-page", "visits", compute("", `{"key":"lower(value.page)"}`), "aggregate")
	f.wantRows("by-page", `home={"count":1}`, `home={"count":2}`, `home={"count":3}`, `home={"count":4}`)
	topic(f.T, f.c, "idle", 4)
	f.derive("by-key", "idle", compute("", `{"set":{"a":1}}`), "aggregate")
	if text := f.cli("derive", "get", "by-key"); strings.Contains(text, "before stage") {
		f.Errorf("a stage that keeps keys is repartitioned:\n%s", text)
	}
	wantText(f.T, f.cli("derive", "get", "by-page"), "before stage 1")
}

// The records arrive long after their events.
func (f *fieldFlow) computedTimesMakeWindows() {
	const manifest = `
topics: [{name: bids, partitions: %d}, {name: totals}]
derivations:
  - name: totals
    topic: bids
    output: totals
    stages:
      - {module: compute, on_error: drop, config: {timestamp: value.at, key: lower(value.item), set: {cents: value.price * 100}}}
      - {module: aggregate, on_error: pause, config: {size: 1m, grace: 0s, fields: [cents]}}
tests:
  - name: windows follow the computed time
    input:
      - topic: bids
        records:
          - {key: a, timestamp: 9000000, value: {item: X, price: 0.1, at: "1970-01-01T00:00:01Z"}}
          - {key: b, timestamp: 9000000, value: {item: x, price: 1, at: soon}}
          - {key: c, timestamp: 9000000, value: {item: x, price: 0.2, at: 59999}}
          - {key: a, timestamp: 9000000, value: {item: x, price: 0.3, at: 60000}}
      - advance: 2m
    expect:
      - topic: totals
        records:
          - {key: x, value: {start: 0, end: 60000, count: 2, fields: {cents: {count: 2, sum: 30, min: 10, max: 20, avg: 15}}}}
          - {key: x, value: {start: 60000, end: 120000, count: 1, fields: {cents: {count: 1, sum: 30, min: 30, max: 30, avg: 30}}}}
`
	for _, partitions := range []int{1, 4} {
		f.cli("test", "-f", inputFile(f.T, fmt.Sprintf(manifest, partitions)))
	}
}
