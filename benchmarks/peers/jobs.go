package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"hash/maphash"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/record"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// job is a workload that is measured from a producer to a consumer, which checks every record.
type job struct {
	name, what string
	partitions int
	codec      record.Codec
	logic
}

// logic is the processing between the producer and the consumer.
type logic struct {
	// streams names the topology in Jobs.java. It is empty if the consumer reads the input topic.
	streams string
	python  bool // jobs.py runs instead of Kafka Streams
	// guest is the module's name in guests. It is empty if the stages are built-in plugins.
	guest string
	// stages are Wasmill's equivalent, given the names of the output topics.
	stages  func(outputs []string) []client.Stage
	derived bool // the stages run in a derivation instead of a write pipeline
	synced  bool // Kafka syncs each write, as Wasmill does by default
	outputs int
	// output is the index of the topic that receives an event's result, or dropped.
	output func(s *shape) int
	// result appends the expected result of event n.
	result func(dst []byte, n int, s *shape) []byte
	// tableRows is the size of the table that events are joined with, or of each table of a query. It is 0 without tables.
	tableRows int
	// query is set if the input is a table instead of events. It replaces output and result.
	query *query
	// regroups moves an event's key into the field account, and gives the record the key of the next event.
	regroups bool
	// encoding replaces uniformJSON, unless it is nil.
	encoding encoding
	// schema is that of the events. It is nil for JSON.
	schema *eventSchema
}

const dropped = -1

var jobs = append([]job{
	{"pipeline", "filter, redact and route JSON, 4 partitions", 4, record.CodecNone, cleaning},
	{"pipeline-varied", "pipeline, with varied field order, optional fields and escapes", 4, record.CodecNone, cleaningVaried()},
	{"pipeline-avro", "pipeline, with Avro records", 4, record.CodecNone, cleaningDecoded("pipeline-avro", avroOrders)},
	{"pipeline-protobuf", "pipeline, with Protobuf records", 4, record.CodecNone, cleaningDecoded("pipeline-protobuf", protobufOrders)},
	{"count", "exactly-once count per key, 4 partitions", 4, record.CodecNone, counting},
	{"regroup", "exactly-once count by a field, with repartitioning, 4 partitions", 4, record.CodecNone, regrouping()},
	{"lookup", "left join with a table, 4 partitions", 4, record.CodecNone, joining("lookup", false)},
	{"lookup-memory", "lookup, with the table of Streams in memory", 4, record.CodecNone, joining("lookup-memory", false)},
	{"lookup-derived", "exactly-once left join with a table, 4 partitions", 4, record.CodecNone, joining("lookup-once", true)},
	{"rows-filter", "exactly-once filter of a changing table, 4 partitions", 4, record.CodecNone, filteringRows},
	{"rows-sum", "exactly-once sum of a changing table in 1,000 groups, 4 partitions", 4, record.CodecNone, summingRows},
	{"rows-join", "exactly-once foreign-key join of two changing tables, 4 partitions", 4, record.CodecNone, joiningRows},
	{"keyed", "keyed records, 100 partitions", 100, record.CodecNone, relaying},
	{"keyed-synced", "keyed records, 100 partitions, and Kafka syncs too", 100, record.CodecNone, relayingSynced()},
	{"keyed-zstd", "keyed records, 100 partitions, compressed by the producer", 100, record.CodecZstd, relaying},
}, guestJobs()...)

var relaying = logic{
	outputs: 1,
	output:  func(*shape) int { return 0 },
	result:  func(dst []byte, n int, s *shape) []byte { return appendEvent(dst, n, s.plain) },
}

func relayingSynced() logic {
	l := relaying
	l.synced = true
	return l
}

var cleaning = logic{
	streams: "pipeline",
	stages: func(outputs []string) []client.Stage {
		return []client.Stage{
			{Module: "filter", Config: json.RawMessage(`{"keep": "value.type != 'heartbeat'"}`)},
			{Module: "redact", Config: json.RawMessage(`{"mask": ["user.email", "card"]}`)},
			{Module: "route", Config: fmt.Appendf(nil, `{"routes": [{"when": "value.region == 'eu'", "to": %q}]}`, outputs[1])},
		}
	},
	outputs: 2,
	output: func(s *shape) int {
		switch {
		case s.heartbeat:
			return dropped
		case s.eu:
			return 1
		}
		return 0
	},
	result: func(dst []byte, n int, s *shape) []byte { return appendEvent(dst, n, s.redacted) },
}

func cleaningVaried() logic {
	l := cleaning
	l.encoding = variedJSON
	return l
}

func cleaningDecoded(streams string, schema *eventSchema) logic {
	l := cleaning
	l.streams, l.encoding, l.schema = streams, schema.encoding, schema
	l.stages = func(outputs []string) []client.Stage {
		stages := cleaning.stages(outputs)
		for i := range stages {
			stages[i].Decode = true
		}
		return stages
	}
	l.result = func(dst []byte, n int, s *shape) []byte { return schema.appendEvent(dst, n, s.redacted) }
	return l
}

var counting = logic{
	streams: "count",
	stages:  func([]string) []client.Stage { return []client.Stage{{Module: "aggregate"}} },
	derived: true,
	outputs: 1,
	output:  func(*shape) int { return 0 },
	result: func(dst []byte, n int, _ *shape) []byte {
		return append(strconv.AppendInt(append(dst, `{"count":`...), int64(n/keyCount+1), 10), '}')
	},
}

func regrouping() logic {
	l := counting
	l.streams, l.regroups = "regroup", true
	l.stages = func([]string) []client.Stage {
		return []client.Stage{{Module: "aggregate", Config: json.RawMessage(`{"by": "value.account"}`)}}
	}
	return l
}

func (c *checker) record(dst []byte, b *burst, i int) (to int, key, value []byte) {
	e, n := c.events, b.first+i
	if !c.regroups {
		return toInput, e.key(n), c.appendInput(dst, n, e.shape(n))
	}
	dst = append(append(append(appendEvent(dst, n, nil), `,"account":"`...), e.key(n)...), '"')
	return toInput, e.key(n + 1), append(dst, e.shape(n).plain...)
}

// selectedJobs returns the jobs that match a comma-separated list of patterns. The jobs of a group differ only in
// Wasmill's module, so one run of Kafka's side serves them all.
func selectedJobs(patterns string) (groups [][]job, _ error) {
	for pattern := range strings.SplitSeq(patterns, ",") {
		matching := slices.DeleteFunc(slices.Clone(jobs), func(j job) bool {
			match, _ := path.Match(pattern, j.name) // an invalid pattern matches nothing
			return !match
		})
		if len(matching) == 0 {
			return nil, fmt.Errorf("unknown job %q; see -list", pattern)
		}
		for _, j := range matching {
			if i := slices.IndexFunc(groups, func(g []job) bool { return j.sharesPeer(g[0]) }); i >= 0 {
				groups[i] = append(groups[i], j)
			} else {
				groups = append(groups, []job{j})
			}
		}
	}
	return groups, nil
}

func (j job) sharesPeer(other job) bool {
	return j.guest != "" && j.streams == other.streams && j.python == other.python
}

// checker is the script of a job on events. It compares the results with the expected bytes, topic and order per key.
// Calls for different output topics may be concurrent, because each key belongs to one topic.
type checker struct {
	logic
	events  *events
	fates   []fate // per shape
	seed    maphash.Seed
	seen    []int32  // results so far, per key
	scratch [][]byte // per output topic
}

// fate is what becomes of the events of a shape. Reading the shapes instead would slow the consumer with cache misses.
type fate struct {
	output int
	tail   uint64 // hash of the result after its head
}

// appendHead appends the part of a result that depends on the event's number. The rest depends only on its shape.
func (l *logic) appendHead(dst []byte, n int, s *shape) []byte {
	if l.tableRows == 0 {
		s = &noShape
	}
	return l.result(dst, n, s)
}

var noShape shape

func newChecker(l logic, e *events) *checker {
	if l.encoding != nil {
		e = e.encodedBy(l.encoding)
	}
	c := &checker{logic: l, events: e, seed: maphash.MakeSeed(), seen: make([]int32, keyCount), scratch: make([][]byte, l.outputs)}
	for n := range e.shapes {
		s := e.shape(n)
		c.fates = append(c.fates, fate{l.output(s), maphash.Bytes(c.seed, l.result(nil, n, s)[len(l.appendHead(nil, n, s)):])})
	}
	return c
}

func (c *checker) begin(b *burst) { b.missing.Store(int64(c.results(b.first, b.count))) }

func (c *checker) receive(b *burst, output int, key, value []byte) error {
	n, err := c.check(output, key, value)
	if err != nil {
		return err
	}
	i := n - b.first
	if i < 0 || i >= b.count {
		return fmt.Errorf("result %s belongs to event %d, which is not in flight", value, n)
	}
	if b.interval > 0 {
		b.latencies[i] = time.Since(b.due(i))
	}
	if b.missing.Add(-1) == 0 {
		close(b.done)
	}
	return nil
}

// check returns the number of the event that a result belongs to.
func (c *checker) check(output int, key, value []byte) (n int, err error) {
	k, ok := keyIndex(key)
	if !ok {
		return 0, fmt.Errorf("result with the unknown key %q", key)
	}
	s, want := c.events.shape(k), c.fates[k%shapeCount]
	if output != want.output {
		return 0, fmt.Errorf("result %s is in output %d, want %d", value, output, want.output)
	}
	n = int(c.seen[k])*keyCount + k
	c.seen[k]++
	c.scratch[output] = c.appendHead(c.scratch[output][:0], n, s)
	if tail, ok := bytes.CutPrefix(value, c.scratch[output]); !ok || maphash.Bytes(c.seed, tail) != want.tail {
		return 0, fmt.Errorf("result for key %s is %s, want %s", key, value, c.result(nil, n, s))
	}
	return n, nil
}

// results is the number of results of count events, starting with event first.
func (c *checker) results(first, count int) (all int) {
	for n := first; n < first+count; n++ {
		if c.fates[n%shapeCount].output != dropped {
			all++
		}
	}
	return all
}
