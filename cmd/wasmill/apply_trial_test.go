package main

import (
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// The keys a, c and d belong to different partitions of four.
const timedFlows = `
topics:
  - {name: clicks, partitions: 4}
  - {name: minutes, partitions: 2}
  - {name: hours}
  - {name: strict, partitions: 4}
  - {name: strict-minutes}
modules: [{builtin: aggregate}]
derivations:
  - {name: minutes, topic: clicks, output: minutes, idle_timeout_ms: 1, stages: [{module: aggregate, config: {by: key, size: 1m, grace: 0s}}]}
  - {name: hours, topic: minutes, output: hours, stages: [{module: aggregate, config: {by: key, size: 1h, grace: 0s, fields: [count]}}]}
  - {name: strict, topic: strict, output: strict-minutes, idle_timeout_ms: -1, stages: [{module: aggregate, config: {by: key, size: 1m, grace: 0s}}]}
tests:
  - name: a later record closes the windows of all partitions
    input:
      - topic: clicks
        records: [{key: a, timestamp: 1000, value: {}}, {key: c, timestamp: 2000, value: {}}, {key: d, timestamp: 300000, value: {}}]
    expect:
      - topic: minutes
        records: [{key: c, value: {start: 0, end: 60000, count: 1}}, {key: a, value: {start: 0, end: 60000, count: 1}}]
  - name: steps add up
    input:
      - {topic: clicks, records: [{key: a, timestamp: 1000, value: {}}]}
      - advance: 30s
      - advance: 29s
    expect: [{topic: minutes, records: [{key: a}]}, {topic: hours, records: []}]
  - name: a window stays open until its end
    input:
      - {topic: clicks, records: [{key: a, timestamp: 1000, value: {}}]}
      - advance: 58s
    expect: [{topic: minutes, records: []}]
  - name: time crosses a chain
    input:
      - {topic: clicks, records: [{key: a, timestamp: 1000, value: {}}, {key: a, timestamp: 2000, value: {}}, {key: a, timestamp: 61000, value: {}}]}
      - advance: 1d
    expect:
      - topic: hours
        records: [{key: a, value: {start: 0, end: 3600000, count: 2, fields: {count: {count: 2, sum: 3, min: 1, max: 2, avg: 1.5}}}}]
  - name: time stops at the last timer
    input:
      - {topic: clicks, records: [{key: a, timestamp: 1000, value: {}}]}
      - advance: 1h
      - {topic: clicks, records: [{key: a, timestamp: 2000, value: {}}, {key: a, timestamp: 600000, value: {}}]}
      - advance: 1m
    expect:
      - topic: minutes
        records: [{key: a, value: {start: 0, end: 60000, count: 1}}, {key: a, value: {start: 600000, end: 660000, count: 1}}]
  - name: records without a timestamp follow the steps
    input:
      - {topic: clicks, records: [{key: a, value: {}}, {key: a, value: {}}]}
      - advance: 5m
      - {topic: clicks, records: [{key: a, value: {}}]}
      - advance: 5m
    expect: [{topic: minutes, records: [{key: a}, {key: a}]}]
  - name: without an idle timeout only records of the partition count
    input:
      - topic: strict
        records: [{key: a, timestamp: 1000, value: {}}, {key: c, timestamp: 2000, value: {}}, {key: c, timestamp: 300000, value: {}}]
      - advance: 1d
    expect: [{topic: strict-minutes, records: [{key: c}]}]
`

func TestTestsAdvanceTime(t *testing.T) {
	t.Parallel()
	s := session{TB: t}
	s.want(0, timedFlows, "test -f -", "7 of 7 tests passed")
	s.want(2, `tests: [{name: x, input: [{advance: soon}, {advance: 1m, raw: true}, {records: []}], expect: [{records: []}]}]`, "test -f -",
		"advance is a step of its own", "advance must be a duration", `the key "topic" is missing`)
}

func TestOnlyATestAdvancesTime(t *testing.T) {
	t.Parallel()
	c, err := client.New(client.Options{Server: newSession(t, "off").server})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := (client.StreamTime{Client: c}).Advance(t.Context(), time.Hour); !client.IsCode(err, errcode.InvalidRequest) {
		t.Errorf("got %v, want INVALID_REQUEST", err)
	}
}

func TestTestsDemandOnlyTheOrderThatTheClusterKeeps(t *testing.T) {
	t.Parallel()
	const manifest = `
topics: [{name: wide, partitions: 4}, {name: narrow}, {name: one}, {name: two}, {name: merged}, {name: rows, config: {cleanup.policy: compact}}, {name: joined}]
modules: [{builtin: pass}, {builtin: lookup}]
derivations:
  - {name: narrow, topic: wide, output: narrow, stages: [{module: pass}]}
  - {name: one, topic: one, output: merged, stages: [{module: pass}]}
  - {name: two, topic: two, output: merged, stages: [{module: pass}]}
  - {name: join, topic: two, output: joined, stages: [{module: lookup, config: {table: rows, key: value.boss, into: row}}]}
  - {name: rows, topic: two, output: rows, stages: [{module: pass}]}
tests:
  - name: keys in any order
    input: [{topic: wide, records: [{key: a, value: 1}, {key: c, value: 2}, {key: a, value: 3}, {value: 4, partition: 3}]}]
    expect:
      - {topic: narrow, records: [{value: 4}, {key: c}, {key: a, value: 1}, {key: a, value: 3}]}
      - {topic: wide, records: [{key: a}, {value: 1}, {key: c}, {value: 4, partition: 3}]}
  - name: one key out of order
    input: [{topic: wide, records: [{key: a, value: 1}, {key: a, value: 3}]}]
    expect: [{topic: narrow, records: [{key: a, value: 3}, {key: a, value: 1}]}]
  - name: one partition out of order
    input: [{topic: one, records: [{key: a, value: 1}, {key: c, value: 2}]}]
    expect: [{topic: one, records: [{key: c}, {key: a}]}]
  - name: merged paths in any order
    input: [{topic: two, records: [{key: a, value: {n: 2}}]}, {topic: one, records: [{key: a, value: {n: 1}}]}]
    expect: [{topic: merged, records: [{key: a, value: {n: 1}}, {key: a, value: {n: 2}}]}]
  - name: a table has only the earlier rows of its own source
    input: [{topic: two, records: [{key: a, value: {boss: c}}, {key: c, value: {}}, {key: b, value: {boss: c}}]}]
    expect: [{topic: joined, records: [{value: {boss: c}}, {value: {}}, {value: {boss: c, row: {}}}]}]
`
	session{TB: t}.want(1, manifest, "test -f -", "ok   keys in any", "FAIL one key", "FAIL one partition", "ok   merged", "ok   a table",
		`narrow has the record "a" = 1, but before an earlier expected record with the same key`)
}

func TestTestsFillTablesFirstBetweenSteps(t *testing.T) {
	t.Parallel()
	const manifest = `
topics: [{name: changes, partitions: 2}, {name: rows, config: {cleanup.policy: compact}}, {name: orders}, {name: joined}]
modules: [{builtin: pass}, {builtin: lookup}]
pipelines: [{topic: orders, stages: [{module: lookup, config: {table: rows, key: value.id, into: first}}]}]
derivations:
  - {name: rows, topic: changes, output: rows, stages: [{module: pass}]}
  - {name: join, topic: orders, output: joined, stages: [{module: lookup, config: {table: rows, key: value.id, into: second}}]}
tests:
  - name: a changing table
    input:
      - {topic: orders, records: [{value: {id: a}}]}
      - {topic: changes, records: [{key: a, value: {v: 1}}]}
      - advance: 0s
      - {topic: orders, records: [{value: {id: a}}]}
      - {topic: changes, records: [{key: a, value: {v: 2}}]}
    expect:
      - {topic: joined, records: [{value: {id: a, first: {v: 1}, second: {v: 1}}}, {value: {id: a, first: {v: 2}, second: {v: 2}}}]}
`
	session{TB: t}.want(0, manifest, "test -f -", "1 of 1 test passed")
}

func TestTestsExplainMissingRecords(t *testing.T) {
	t.Parallel()
	const manifest = `
topics: [{name: in}, {name: out}, {name: dead}, {name: vip}, {name: apart}]
modules: [{builtin: filter}, {builtin: validate}, {builtin: route}, {builtin: aggregate}]
pipelines:
  - {topic: in, stages: [{module: validate, config: {schema: {required: [kind]}}}]}
views:
  - {name: few, topic: in, stages: [{module: filter, config: {keep: 'value.kind == "none"'}}]}
derivations:
  - name: totals
    topic: in
    output: out
    stages:
      - {module: filter, config: {keep: 'value.kind != "noise"'}}
      - {module: validate, on_error: dead_letter, dead_letter_topic: dead, config: {schema: {required: [n]}}}
      - {module: route, config: {routes: [{when: 'value.kind == "vip"', to: vip}]}}
      - {module: aggregate, on_error: drop, config: {by: key, size: 1m, grace: 0s, fields: [n], late: drop}}
tests:
  - name: stages
    input:
      - topic: in
        rejected: 1
        records:
          - {value: {}}
          - {value: {kind: noise}}
          - {value: {kind: a}}
          - {value: {kind: vip, n: 1}}
          - {value: {kind: a, n: text}}
    expect: [{topic: out, records: [{key: a}]}]
  - name: windows
    input:
      - topic: in
        records:
          - {key: a, timestamp: 600000, value: {kind: a, n: 1}}
          - {key: a, timestamp: 1000, value: {kind: a, n: 1}}
    expect: [{topic: out, records: [{key: a}]}, {topic: few, records: [{key: a}]}, {topic: apart, records: [{key: a}]}]
`
	output := session{TB: t}.want(1, manifest, "test -f -",
		`out lacks the record "a"`,
		":23: this record was rejected by stage 0 (validate@1) of pipeline in: ",
		":24: this record was filtered by stage 0 (filter@1) of derivation totals",
		":25: this record was dead-lettered by stage 1 (validate@1) of derivation totals: ",
		":26: this record was routed to vip by stage 2 (route@1) of derivation totals",
		":27: this record was rejected by stage 3 (aggregate@1) of derivation totals: ",
		":33: this record was held in the state of stage 3 (aggregate@1) of derivation totals",
		":34: this record was late, and was dropped by stage 3 (aggregate@1) of derivation totals",
		"derivation totals has an open window or a pending timer in partition 0 at stream time 1970-01-01T00:10:00Z",
		"a record was filtered by stage 0 (filter@1) of view few",
		"no declared output or route leads from an input of the test to apart")
	if got := strings.Count(output, "this record"); got != 7 {
		t.Errorf("%d explanations, want 7:\n%s", got, output)
	}
}

func TestTestsFollowARepartitioning(t *testing.T) {
	t.Parallel()
	const manifest = `
topics: [{name: logins, partitions: 4}, {name: alerts}, {name: sums}]
modules: [{builtin: filter}, {builtin: aggregate}]
derivations:
  - name: alerts
    topic: logins
    output: alerts
    stages:
      - {module: filter, config: {keep: 'value.n > 0'}}
      - {module: aggregate, config: {by: value.user, size: 10m, grace: 0s}}
      - {module: filter, config: {keep: 'value.count == 3'}}
  - {name: sums, topic: logins, output: sums, stages: [{module: aggregate, config: {by: value.user, fields: [n]}}]}
tests:
  - name: one user on three devices
    input:
      - topic: logins
        records:
          - {key: d, timestamp: 1000, value: {user: ann, n: 1}}
          - {key: c, timestamp: 2000, value: {user: ann, n: 3}}
          - {key: a, timestamp: 3000, value: {user: ann, n: 8}}
      - advance: 10m
    expect:
      - {topic: alerts, records: [{key: ann}]}
      - topic: sums
        records:
          - {key: ann, value: {count: 1, fields: {n: {count: 1, sum: 1, min: 1, max: 1, avg: 1}}}}
          - {key: ann, value: {count: 2, fields: {n: {count: 2, sum: 4, min: 1, max: 3, avg: 2}}}}
          - {key: ann, value: {count: 3, fields: {n: {count: 3, sum: 12, min: 1, max: 8, avg: 4}}}}
  - name: too few
    input:
      - topic: logins
        records:
          - {key: d, timestamp: 1000, value: {user: ann, n: 0}}
          - {key: c, timestamp: 2000, value: {user: ann, n: 1}}
      - advance: 10m
    expect: [{topic: alerts, records: [{key: ann}]}]
`
	session{TB: t}.want(1, manifest, "test -f -", "ok   one user", "FAIL too few",
		":33: this record was filtered by stage 0 (filter@1) of derivation alerts",
		":34: this record was held in the state of stage 1 (aggregate@1) of derivation alerts",
		":35: an output of a timer was filtered by stage 2 (filter@1) of derivation alerts")
}
