//go:build linux

package postgres

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record/recordtest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// tableCase is a batch of records, and what it makes of a table.
type tableCase struct {
	name, cleanup, flags string
	setup                string // the table's columns, or statements; without it, the sink creates the table
	records              []string
	columns              string
	query                string // instead of all rows in order
	rows                 []string
	letters              []string // a part of the message of each dead letter
}

const unavailable = `"__debezium_unavailable_value"`

var longName = strings.Repeat("n", 70)

var createdTables = []tableCase{{
	name: "rows",
	records: []string{
		`a => {"n":1}`, `b => {"n":2,"old":true}`, `a =>`, `a => {"n":3}`, `c => {"n":4}`, `c =>`, `never =>`,
		`"b" => {"n":9223372036854775809,"s":"x"}`, ` => {"n":0.1000000000000000000000000000000000001,"o":{"p":[1.10,null]}}`,
		"\x00\x00\x00\x2a => {\"n\":1e3,\"later\":null}",
	},
	columns: "key text, n numeric, old boolean, s text, o jsonb",
	rows: []string{
		`|0.1000000000000000000000000000000000001|NULL|NULL|{"p": [1.10, null]}`, `\x0000002a|1000|NULL|NULL|NULL`,
		"a|3|NULL|NULL|NULL", "b|9223372036854775809|NULL|x|NULL",
	},
}, {
	name: "composite",
	records: []string{
		`{"tenant":"eu","id":1} =>`, `{"tenant":"eu","id":2} => {"id":2,"v":"a"}`, `{"id":"2","tenant":"eu"} => {"v":"b"}`,
		`{"schema":{},"payload":{"tenant":"us","id":2}} => {"v":"c"}`, `{"tenant":"us","id":3} => {"v":"d"}`, `{"tenant":"us","id":3.0} =>`,
		`{"tenant":"eu","id":4} => {"id":5}`, `{"tenant":"eu"} => {}`, `{"tenant":"eu","id":4,"v":"x"} => {}`, `7 => {}`,
	},
	columns: "tenant text, id numeric, v text", rows: []string{"eu|2|b", "us|2|c"},
	letters: []string{`two different values for column "id"`, "lacks a value", `the field "v", which is not in`, "lacks a value"},
}, {
	name: "only_keys", records: []string{`{"a":1,"b":2} => {"a":1,"b":2}`, `{"a":1,"b":2} => {"a":1,"b":2}`}, rows: []string{"1|2"},
}, {
	name: "events", cleanup: keep, records: []string{`a => {"n":1}`, `a => {"n":1}`, `a =>`, `7`},
	columns: "wasmill_key text, wasmill_timestamp timestamp with time zone, wasmill_partition integer, wasmill_offset bigint, n numeric, value numeric",
	rows: []string{
		"a|2024-02-29 12:00:00+00|0|0|1|NULL", "a|2024-02-29 12:00:00+00|0|1|1|NULL", "a|2024-02-29 12:00:00+00|0|2|NULL|NULL",
		"NULL|2024-02-29 12:00:00+00|0|3|NULL|7",
	},
}, {
	name: "names",
	records: []string{
		`'); DROP TABLE names; -- => {"a\" text); DROP TABLE names; --":"'; SELECT $1; \\","select":1,"Id":2,"id":3,"xmin":4,"":5,"` +
			longName + `1":6,"` + longName + `2":7}`,
	},
	rows: []string{`'); DROP TABLE names; --|'; SELECT $1; \|1|2|3|4|5|6|7`},
}, {
	name: "invalid",
	records: []string{
		`a => {"n":1,"s":"é😀","o":{}}`, `b => {"n":"many"}`, `c => {"s":"a\u0000b"}`, `d => {"o":{"s":"\u0000"}}`, `e => {"s":"\ud800"}`,
		"f => {\"s\":\"\xff\"}", `g => {"n":1`, `h => {"n":1-2}`, `i => {"n":"2","s":3}`, "j => {\"o\":[\"\xff\"]}",
	},
	rows: []string{"a|1|é😀|{}", "i|2|3|NULL"},
	letters: []string{
		`column "n" of type numeric cannot hold`, "NUL", "PostgreSQL error 22P05", "surrogate", "UTF-8", "nor JSON", "cannot hold", "error 22021",
	},
}}

var existingTables = []tableCase{{
	name: "uuids", setup: "id uuid PRIMARY KEY, userId int, mood text CHECK (mood <> 'sad')",
	records: []string{
		`00000000-0000-0000-0000-00000000000a => {"userId":1}`, `{"id":"00000000-0000-0000-0000-00000000000b"} => {"userId":2}`,
		`00000000-0000-0000-0000-00000000000B => {"userId":3.0}`, `00000000-0000-0000-0000-00000000000c => {"mood":"sad"}`,
		`00000000-0000-0000-0000-00000000000d => {"typo":1}`, `nonsense => {}`, `{"id":"00000000-0000-0000-0000-00000000000a"} =>`,
	},
	rows: []string{"00000000-0000-0000-0000-00000000000b|3|NULL"}, letters: []string{"uuids_mood_check", `no column "typo"`, "22P02"},
}, {
	name: "exact",
	setup: `CREATE DOMAIN code AS varchar(3); CREATE DOMAIN price AS numeric(6,2);
		CREATE TABLE exact (id bigint PRIMARY KEY, c code, ch char(3), p price, hundreds numeric(4,-2), d float8, i int, gap interval)`,
	records: []string{
		`9223372036854775807 => {"c":"abc","ch":"abc","p":1.500,"hundreds":300,"d":0.1,"i":1e2,"gap":"P1D"}`, `1 => {"d":"NaN","hundreds":0}`,
		`2 => {"c":"abcd"}`, `2 => {"ch":"abcd"}`, `2 => {"p":1.005}`, `2 => {"p":"1e-3"}`, `2 => {"hundreds":350}`, `2 => {"d":9007199254740993}`,
		`2 => {"i":1.5}`, `2 => {"i":2147483648}`, `2 => {"gap":5}`,
	},
	rows:    []string{"1|NULL|NULL|NULL|0|NaN|NULL|NULL", "9223372036854775807|abc|abc|1.50|300|0.1|100|1 day"},
	letters: []string{"22001", "22001", "round", "round", "round", "round", "round", "22003", "cannot hold"},
}, {
	name: "times", setup: "id int PRIMARY KEY, z timestamptz, l timestamp, d date, t time",
	records: []string{
		`1 => {"z":"2024-01-02T03:04:05.123456789+01:00","l":"2024-01-02T03:04:05+01:00","d":"2024-01-02","t":"03:04:05.5"}`,
		`2 => {"z":1709208000001,"l":"2024-01-02 03:04:05","d":"infinity"}`,
		`3 => {"z":1709208000}`, `3 => {"z":1709208000000000}`, `3 => {"z":"now"}`, `3 => {"z":"2024-01-02T03:04:05"}`,
		`3 => {"d":"01/02/2024"}`, `3 => {"d":19724}`, `3 => {"d":"2024-01-02T03:04:05Z"}`, `3 => {"t":1709208000001}`,
	},
	rows: []string{
		"1|2024-01-02 02:04:05.123456+00|2024-01-02 02:04:05|2024-01-02|03:04:05.5", "2|2024-02-29 12:00:00.001+00|2024-01-02 03:04:05|infinity|NULL",
	},
	letters: slices.Repeat([]string{"RFC 3339"}, 8),
}, {
	name: "types",
	setup: `CREATE TYPE "Mood" AS ENUM ('ok'); CREATE TABLE types (id text PRIMARY KEY, m "Mood", tags varchar(9)[], grid int[], doc jsonb,
		b bytea, yes boolean)`,
	records: []string{
		`a => {"m":"ok","tags":["a,\"b\\","NULL",null,"{"],"grid":[[1,2],[3,4]],"doc":"{\"a\":1}","b":"AP8=","yes":1}`,
		`b => {"tags":[],"doc":"[not JSON","yes":false}`, `c => {"tags":["longer than nine"]}`,
	},
	rows: []string{
		`a|ok|{"a,\"b\\","NULL",NULL,"{"}|{{1,2},{3,4}}|{"a": 1}|\x00ff|t`, `b|NULL|{}|NULL|"[not JSON"|NULL|f`,
	},
	letters: []string{"22001"},
}, {
	name: "defaults", flags: "--new-fields ignore",
	setup: `CREATE TABLE defaults (id int PRIMARY KEY, number int GENERATED ALWAYS AS IDENTITY (START 7), status text DEFAULT 'new', note text,
		twice int GENERATED ALWAYS AS (2 * id) STORED); INSERT INTO defaults VALUES (1, DEFAULT, 'paid', 'old')`,
	records: []string{`1 => {"other":1}`, `2 => {"status":null,"twice":0}`, `3 => {"status":"paid"}`},
	query:   "SELECT id, number = 7, status, note, twice FROM defaults ORDER BY id",
	rows:    []string{"1|t|new|NULL|2", "2|f|NULL|NULL|4", "3|f|paid|NULL|6"},
}, {
	name: "nested", flags: "--new-fields ignore", setup: "country text PRIMARY KEY, fields_amount_sum numeric",
	records: []string{`NO => {"count":2,"fields":{"amount":{"sum":0.3,"min":0.1}}}`, ` => {"fields":null}`}, rows: []string{"|NULL", "NO|0.3"},
}, {
	name:    "swap",
	setup:   "CREATE TABLE swap (id int PRIMARY KEY, mail text UNIQUE); INSERT INTO swap VALUES (1, 'a'), (2, 'b'), (3, 'c')",
	records: []string{`1 => {"mail":"x"}`, `2 => {"mail":"a"}`, `1 => {"mail":"b"}`, `4 => {"mail":"c2"}`, `3 =>`, `4 => {"mail":"c"}`},
	rows:    []string{"1|b", "2|a", "4|c"},
}, {
	name:  "toast",
	setup: "CREATE TABLE toast (id int PRIMARY KEY, n int, doc jsonb NOT NULL); INSERT INTO toast VALUES (1, 0, '[1]')",
	records: []string{
		`1 => {"n":1,"doc":` + unavailable + `}`, `2 => {"n":1,"doc":[2]}`, `2 => {"n":2,"doc":` + unavailable + `}`, `3 => {"n":1,"doc":` + unavailable + `}`,
	},
	rows: []string{"1|1|[1]", "2|2|[2]"}, letters: []string{"REPLICA IDENTITY FULL"},
}, {
	name: "deferred", cleanup: keep,
	setup: `CREATE TABLE deferred (n int UNIQUE DEFERRABLE INITIALLY DEFERRED) PARTITION BY RANGE (n);
		CREATE TABLE low PARTITION OF deferred FOR VALUES FROM (0) TO (10)`,
	records: []string{`{"n":1}`, `{"n":1}`, `{"n":10}`, `a =>`, `{}`, `{"n":2}`},
	rows:    []string{"1", "2"}, letters: []string{"set reads to rows", "23514", "tombstone", "none of the table's columns"},
}, {
	name: "keyless", cleanup: keep, flags: "--reads rows --new-fields add", setup: "id int PRIMARY KEY",
	records: []string{`1 => {"n":1}`, `{"n":2}`, `1 => {"n":3}`}, rows: []string{"1|3"}, letters: []string{"no key"},
}}

func testTables(f *fixture) {
	f.run(harness.Options{})
	for _, c := range slices.Concat(createdTables, existingTables) {
		f.t.(*testing.T).Run(c.name, func(t *testing.T) {
			f := *f
			f.t = t
			f.check(c)
		})
	}
}

func (f *fixture) check(c tableCase) {
	f.topic(c.name, cmp.Or(c.cleanup, compact), 1)
	f.topic(c.name+"-failed", keep, 1)
	if strings.HasPrefix(c.setup, "CREATE") {
		f.sql(c.setup)
	} else if c.setup != "" {
		f.sql("CREATE TABLE " + c.name + " (" + c.setup + ")")
	}
	f.write(c.name, c.records...)
	f.sink(c.name, c.flags+" --dead-letter-topic "+c.name+"-failed")
	counts := f.drain(c.name)
	f.expect(cmp.Or(c.query, "SELECT * FROM "+c.name+" t ORDER BY t"), c.rows...)
	if c.columns != "" {
		f.expectColumns(c.name, c.columns)
	}
	letters := f.letters(c.name + "-failed")
	if !slices.EqualFunc(letters, c.letters, strings.Contains) {
		f.t.Errorf("the dead letters say\n%s\nwant %q", strings.Join(letters, "\n"), c.letters)
	}
	if counts.DeadLettered != int64(len(c.letters)) || counts.Delivered != int64(len(c.records)-len(c.letters)) {
		f.t.Errorf("the counts are %+v", counts)
	}
}

// letters returns the headers of each dead letter.
func (f *fixture) letters(topic string) (messages []string) {
	fetched := must(f.client.FetchPartition(f.t.Context(), client.PartitionFetch{Topic: topic, Offset: "0"}))(f.t)
	for _, r := range recordtest.Read(f.t, fetched.Partitions[0].Batches) {
		messages = append(messages, fmt.Sprintf("%s", r.Headers))
	}
	return messages
}

func testLargeRecords(f *fixture) {
	f.run(harness.Options{})
	f.wasmill("topic create large --cleanup compact --config max.message.bytes=8000000")
	f.write("large", `a => {"s":"x"}`, `b => {"s":"`+strings.Repeat("x", 3<<20)+`"}`, `c => {"s":"x"}`)
	wide := []byte(`d => {"s":"x"`)
	for n := range 1000 {
		wide = fmt.Appendf(wide, `,"f%d":1`, n)
	}
	f.write("large", string(wide)+"}")
	f.sink("large", "")
	f.awaitState("large", "halted", "partition 0, offset 3: the record's fields would give the table more than 1000 columns")
	f.expect("SELECT key, length(s) FROM large ORDER BY 1", "a|1", "b|3145728", "c|1")
}
