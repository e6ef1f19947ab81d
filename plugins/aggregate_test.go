//go:build !race

package plugins_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
)

// TestAggregateExamples runs each configuration in docs/aggregate.md with the table that follows it.
func TestAggregateExamples(t *testing.T) {
	page, err := os.ReadFile("../docs/aggregate.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, block := range strings.Split(string(page), "\n```json\n")[1:] {
		config, rest, _ := strings.Cut(block, "\n```\n\n| Time | Key | Value | Results |\n|---|---|---|---|\n")
		table, _, _ := strings.Cut(rest, "\n\n")
		steps := []string{inZone(config)}
		for row := range strings.SplitSeq(table, "\n") {
			cells := strings.Split(strings.ReplaceAll(strings.Trim(row, "| "), "`", ""), " | ")
			results := strings.ReplaceAll(strings.Join(cells[2:], " > "), "<br>", " > ")
			steps = append(steps, cells[0]+" "+cells[1]+" "+results)
		}
		newPartition(t, "aggregate").play(steps...)
	}
}

func TestAggregateUpdates(t *testing.T) {
	const top = `{"top_records":2,"rank_by":"value.p"}`
	for name, steps := range map[string][]string{
		"top records only when they change": {
			top, `1 a {"p":1} > a {"top":[{"p":1}]}`, `1 a {"p":3.0} > a {"top":[{"p":3.0},{"p":1}]}`, `1 a {"p":0}`,
			`2 a {"p":1,"n":2}`, `0 a {"p":1,"n":3} > a {"top":[{"p":3.0},{"p":1,"n":3}]}`, "1 a null",
		},
		"strings rank after numbers": {
			`{"top_records":3,"rank_by":"value.p desc"}`, `1 a {"p":"a"} > a {"top":[{"p":"a"}]}`,
			`1 a {"p":"a\u0000"} > a {"top":[{"p":"a\u0000"},{"p":"a"}]}`, `1 a {"p":-1} > a {"top":[{"p":-1},{"p":"a\u0000"},{"p":"a"}]}`,
		},
		"another ranking starts again": {
			top, `1 a {"p":9} > a {"top":[{"p":9}]}`, `{"top_records":2,"rank_by":"timestamp"}`, `1 a 7 > a {"top":[7],"partial":true}`,
		},
		"distinct values compare as groups do": {
			`{"distinct":["u"]}`, `1 a {"u":1} > a {"count":1,"distinct":{"u":1}}`, `1 a [{"u":1.0},{"u":"1"},{"u":""}] > a {"count":2,"distinct":{"u":2}}`,
			`1 b {"u":null} > b {"count":1,"distinct":{"u":0}}`,
		},
		"distinct values of another by do not count": {
			`{"distinct":["u"]}`, `1 a {"u":"a"} > a {"count":1,"distinct":{"u":1}}`,
			`{"distinct":["u"],"by":"value.u"}`, `1 a {"u":"a"} > a {"count":1,"distinct":{"u":1}}`,
		},
		"distinct is added to a released count, removed and added": {
			`0.3.0{}`, `1 a {"u":1} > a {"count":1}`, `{"distinct":["u"]}`, `1 a {"u":1} > a {"count":2,"distinct":{"u":1},"partial":true}`,
			`{}`, `1 a {} > a {"count":3,"partial":true}`,
			`{"distinct":["u"]}`, `1 a {"u":1} > a {"count":4,"distinct":{"u":1},"partial":true}`,
		},
		"subtotals compare as groups do": {
			`{"subtotals":{"by":"s","values":[1,"ok",true]}}`,
			`1 a {"s":1.0} > a {"count":1,"subtotals":{"1":{"count":1},"ok":{"count":0},"true":{"count":0}}}`,
			`1 a {"s":"\u006fk"} > a {"count":2,"subtotals":{"1":{"count":1},"ok":{"count":1},"true":{"count":0}}}`,
			`1 a {"s":"1"} > a {"count":3,"subtotals":{"1":{"count":2},"ok":{"count":1},"true":{"count":0}}}`,
			`1 a {"s":null} > a {"count":4,"subtotals":{"1":{"count":2},"ok":{"count":1},"true":{"count":0}}}`,
			`1 a {"s":[true]} > a {"count":5,"subtotals":{"1":{"count":2},"ok":{"count":1},"true":{"count":0}}}`,
		},
		"subtotals of fields with reserved names": {
			`{"subtotals":{"by":"value.key","values":[1],"distinct":["value.value"]}}`,
			`1 a {"key":1,"value":7} > a {"count":1,"subtotals":{"1":{"count":1,"distinct":{"value.value":1}}}}`,
		},
		"a subtotal reads only the fields of its own records": {
			`{"subtotals":{"by":"s","values":["x"],"fields":["n"]}}`,
			`1 a {"s":"y","n":"text"} > a {"count":1,"subtotals":{"x":{"count":0,"fields":{"n":{"count":0}}}}}`,
			`1 a {"s":"x","n":"text"} > rejected 2`,
		},
		"a subtotal continues until its field changes": {
			`{"subtotals":{"by":"s","values":[1,2]}}`, `1 a {"s":2} > a {"count":1,"subtotals":{"1":{"count":0},"2":{"count":1}}}`,
			`{"subtotals":{"by":"s","values":[2]}}`, `1 a {"s":2} > a {"count":2,"subtotals":{"2":{"count":2}}}`,
			`{"subtotals":{"by":"t","values":[2]}}`, `1 a {"t":2} > a {"count":3,"subtotals":{"2":{"count":1}},"partial":true}`,
		},
		"last by purchase time": {
			`{"last":["value"]}`, `5 a 1 > a {"count":1,"last":{"value":1}}`, `4 a 2 > a {"count":2,"last":{"value":1}}`,
			`6 a "x" > a {"count":3,"last":{"value":"x"}}`, "7 a x > rejected 1",
		},
		"an episode survives another threshold": {
			`{"sliding":"10ms","threshold":2}`, "1 a x", "2 a x", "3 a x" + window("a", -7, 3, 2), `{"sliding":"10ms","threshold":3}`,
			"4 a x", "20 a x", "21 a x", "22 a x", `{}`, `23 b x > b {"count":1}` + window("a", 13, 23, 3),
		},
		"late records": {
			`{"gap":"10ms","grace":"2ms","late":"route","late_topic":"late"}`, "5 a x", "3 a x", "2 a x > to late",
			"17 b x" + window("a", 3, 15, 2),
		},
	} {
		t.Run(name, func(t *testing.T) { newPartition(t, "aggregate").play(steps...) })
	}
}

func TestAggregateRejectsOnlyTheBadRecord(t *testing.T) {
	const top, secret = `{"top_records":1000,"rank_by":"value.p","size":"1s"}`, "s3cret"
	for _, c := range []struct {
		config, key, value string
		at                 int64
		want               string
	}{
		{top, "k", `{"q":"s3cret"}`, 0, "value.p is missing or null"},
		{top, "k", `{"p":{"s3cret":1}}`, 0, "neither a number nor a string"},
		{top, "k", `[{"p":"s3cret"},{"p":1}]`, 0, "matches several fields"},
		{top, "k", `{"p":"` + strings.Repeat(secret, 50) + `"}`, 0, "longer than 524 bytes"},
		{top, "k", `s3cret`, 0, "the value is not"},
		{`{"first":["p"]}`, "k", `{"p":"` + strings.Repeat(secret, 50_000) + `"}`, 0, "p is longer than 262144 bytes"},
		{`{"by":"value.a.g","last":["a.p"]}`, "k", `{"a":[{"g":1},{"p":"s3cret"}]}`, 0, "another array element"},
		{`{"subtotals":{"by":"s","values":[1]}}`, "k", `[{"s":"s3cret"},{"s":1}]`, 0, "matches several fields"},
		{`{"subtotals":{"by":"a.s","values":[1],"fields":["a.n"]}}`, "k", `{"a":[{"s":1},{"n":2}]}`, 0, "another array element"},
		{`{"subtotals":{"by":"s","values":[1],"fields":["n"]}}`, "k", `{"s":1,"n":"s3cret"}`, 0, "n is not a number"},
		{`{"gap":"1s"}`, "k", `{}`, 1<<62 + 1, "timestamp is out of range"},
		{`{"sliding":"1s"}`, strings.Repeat(secret, 650), `{}`, 0, "the group is longer"},
		{`{}`, "\xff\x00agg\xffh", `{}`, 0, "reserved"},
	} {
		p := newPartition(t, "aggregate")
		p.configure(c.config)
		v := p.step(record.Record{Key: []byte(c.key), Value: []byte(c.value), Timestamp: c.at}).Verdicts[0]
		if !v.Discarded || v.Failed || !strings.Contains(v.Message, c.want) || strings.Contains(v.Message, secret) {
			t.Errorf("%s: %.200v, want %s", c.config, v, c.want)
		}
		if v := p.step(record.Record{Value: []byte(`{"p":1}`)}).Verdicts[0]; v.Discarded {
			t.Errorf("%s: the next record: %+v", c.config, v)
		}
	}
}

func TestAggregateRejectsTheTieThatDoesNotFit(t *testing.T) {
	large := `1 a {"p":1,"text":"` + strings.Repeat("x", 200<<10) + `"}`
	newPartition(t, "aggregate").play(`{"top_records":1,"rank_by":"value.p","ties":true,"size":"10ms","on_invalid":"drop"}`,
		large, large, large+" > rejected 5", `2 a {"p":2}`, `10 a {"p":0} > a {"start":0,"end":10,"top":[{"p":2}]}`)
}

func TestAggregateTakesAnArrayWholeIfAPathLeadsIntoIt(t *testing.T) {
	newPartition(t, "aggregate").play(`{"distinct":["a","a.q"],"last":["a"]}`,
		`1 k {"a":[{"q":1},{"q":2}]} > k {"count":1,"distinct":{"a":1,"a.q":2},"last":{"a":[{"q":1},{"q":2}]}}`)
}

func TestAggregateTakesTheLongestGroups(t *testing.T) {
	e := purchase{group: strings.Repeat("g", 3840), at: -1 << 62}
	ranked := computing{topGroups: 1, stats: true, distinct: true, ofAmount: true}
	for _, a := range []aggregation{{tumbling, allTotals}, {sessions, allTotals}, {sliding, allTotals}, {tumbling, ranked}} {
		h := newAggregateRun(t)
		h.use(a)
		for i := range 600 { // more than one step
			e.user = fmt.Sprintf("%040d", i)
			h.send(e)
		}
		h.send(purchase{group: "other"})
		if got := h.finish(); len(got) != 2 || !strings.Contains(got[0], `"user":600`) {
			t.Errorf("%s: %d results", a.config(), len(got))
		}
	}
}

func TestAggregateRefusesMistakes(t *testing.T) {
	refusals(t, "aggregate", map[string]string{
		`{"size":"1s","gap":"1s"}`:                                       "only one of",
		`{"gap":"2d"}`:                                                   `at most "max_length"`,
		`{"gap":"0s"}`:                                                   "above zero",
		`{"sliding":"0s"}`:                                               "above zero",
		`{"max_length":"1s"}`:                                            `needs "gap"`,
		`{"gap":"1s","advance":"1s"}`:                                    `need "size"`,
		`{"gap":"1s","emit":"updates"}`:                                  `it can be "final"`,
		`{"size":"1s","top_groups":1,"emit":"updates"}`:                  `it can be "final"`,
		`{"size":"1s","threshold":5}`:                                    `needs "sliding"`,
		`{"sliding":"1s","threshold":"5"}`:                               "must be a number",
		`{"sliding":"1s","threshold_of":"count"}`:                        `needs "threshold"`,
		`{"sliding":"1s","threshold":5,"threshold_of":"sum(n)"}`:         `"n" is not in "fields"`,
		`{"top_groups":1}`:                                               `needs "size"`,
		`{"size":"1s","top_groups":0}`:                                   "1 to 1000",
		`{"size":"1s","top_groups":1,"rank_by":"value.n"}`:               `use "count"`,
		`{"size":"5s","advance":"2s","top_groups":1}`:                    "multiple",
		`{"size":"4s","advance":"2s","top_groups":1,"distinct":["u"]}`:   "second derivation",
		`{"size":"1s","top_groups":1,"top_records":1}`:                   "only one of",
		`{"top_records":1}`:                                              `"rank_by" needs`,
		`{"top_records":1,"rank_by":"price"}`:                            `"value.price"`,
		`{"top_records":1,"rank_by":[1]}`:                                "list of strings",
		`{"top_records":1,"rank_by":"timestamp","fields":["n"]}`:         "does not work with",
		`{"top_records":1,"rank_by":"timestamp","ties":true,"gap":"1s"}`: `"ties" does not work`,
		`{"ties":true}`:                                                  `need "top_records"`,
		`{"distinct":["u","u"]}`:                                         "cannot have both",
	})
}

func TestAggregateRefusesMistakesInSubtotals(t *testing.T) {
	refusals(t, "aggregate", map[string]string{
		`{"subtotals":["s"]}`:                                                                                "an object",
		`{"subtotals":{"values":[1]}}`:                                                                       `needs "by"`,
		`{"subtotals":{"by":"key","values":[1]}}`:                                                            `write "value.key"`,
		`{"subtotals":{"by":"s","values":[1],"distinct":["value"]}}`:                                         `write "value.value"`,
		`{"subtotals":{"by":"s"}}`:                                                                           `1 to 32 "values"`,
		`{"subtotals":{"by":"s","values":[1,"1"]}}`:                                                          "twice",
		`{"subtotals":{"by":"s","values":[null]}}`:                                                           "in place of a string",
		`{"subtotals":{"by":"s","values":[1],"last":["u"]}}`:                                                 "subtotals.last",
		`{"subtotals":{"by":"s","values":[1],"distinct":["u","u"]}}`:                                         "twice",
		`{"subtotals":{"by":"s","values":[1]},"top_records":1,"rank_by":"timestamp"}`:                        "does not work with",
		`{"subtotals":{"by":"s","values":[1,2,3,4,5,6,7,8,9],"distinct":["a","b","c","d","e","f","g","h"]}}`: "64 fields",
	})
}

func TestAggregateContinuesALargeSubtotal(t *testing.T) {
	const stats = `{"count":1,"sum":100000000000000000000,"min":100000000000000000000,"max":100000000000000000000,"avg":100000000000000000000}`
	const twice = `{"count":2,"sum":200000000000000000000,"min":100000000000000000000,"max":100000000000000000000,"avg":100000000000000000000}`
	newPartition(t, "aggregate").play(`{"subtotals":{"by":"s","values":[1],"fields":["n"]}}`,
		`1 a {"s":1,"n":1e20} > a {"count":1,"subtotals":{"1":{"count":1,"fields":{"n":`+stats+`}}}}`,
		`1 a {"s":1,"n":1e20} > a {"count":2,"subtotals":{"1":{"count":2,"fields":{"n":`+twice+`}}}}`)
}
