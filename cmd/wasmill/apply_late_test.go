package main

import "testing"

func TestTestsFindRecordsLateAsABrokerDoes(t *testing.T) {
	t.Parallel()
	const manifest = `
topics: [{name: orders}, {name: payments}, {name: matched}, {name: late}, {name: views}, {name: counts}]
derivations:
  - name: match
    inputs: [{topic: orders, key: value.id}, {topic: payments, key: value.id}]
    output: matched
    stages: [{module: join, dead_letter_topic: late, on_error: pause, config: {type: left, within: 1m}}]
  - {name: counts, topic: views, output: counts, stages: [{module: aggregate, config: {size: 1h}}]}
tests:
  - name: a payment after both inputs have passed its order
    input:
      - {topic: orders, records: [{timestamp: 1000, value: {id: 1}}, {timestamp: 3600000, value: {id: 2}}]}
      - {topic: payments, records: [{timestamp: 3600000, value: {id: 2}}, {timestamp: 1005, value: {id: 1}}]}
    expect:
      - {topic: matched, records: [{value: {orders: {id: 2}, payments: {id: 2}}}, {value: {orders: {id: 1}, payments: null}}]}
      - {topic: late, records: [{value: {id: 1}}]}
  - name: records without timestamps
    input:
      - {topic: views, records: [{key: a, value: {}}]}
      - advance: 59m
      - {topic: views, records: [{key: a, value: {}}]}
      - advance: 2m
    expect: [{topic: counts, records: [{value: {start: 4102444800000, end: 4102448400000, count: 2}}]}]
`
	session{TB: t}.want(0, manifest, "test -f -", "2 of 2 tests passed")
}
