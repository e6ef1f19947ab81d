package schema

import (
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// connectTimes has the time types by the names that Kafka Connect's Avro converters store in "connect.name".
var connectTimes = map[string]string{
	"io.debezium.time.Date": "date", "org.apache.kafka.connect.data.Date": "date",
	"io.debezium.time.Time": "time-millis", "org.apache.kafka.connect.data.Time": "time-millis",
	"io.debezium.time.MicroTime": "time-micros", "io.debezium.time.NanoTime": "time-nanos",
	"io.debezium.time.Timestamp": "timestamp-millis", "org.apache.kafka.connect.data.Timestamp": "timestamp-millis",
	"io.debezium.time.MicroTimestamp": "timestamp-micros", "io.debezium.time.NanoTimestamp": "timestamp-nanos",
}

// ConnectEnvelope returns the text that precedes a payload in the JSON of Kafka Connect. Its schema has only what unwrap
// needs to convert dates, times and decimals. The result is nil for a schema that is not Avro or that Connect cannot have.
func (r *Renames) ConnectEnvelope() []byte {
	r.connect.once.Do(func() {
		f, ok := r.schema.format.(*avroFormat)
		if !ok {
			return
		}
		w := connectWriter{out: []byte(`{"schema":{"optional":true`), steps: maxTypeNodes}
		if w.attributes(f.root, r.root, 0); w.steps >= 0 {
			r.connect.envelope = append(w.out, `},"payload":`...)
		}
	})
	return r.connect.envelope
}

type connectWriter struct {
	out   []byte
	steps int // left; negative after a failure
}

// attributes appends the members that describe a type, each after a comma. It appends none for a type without times or
// undecoded decimals.
func (w *connectWriter) attributes(t *avroType, v *view, depth int) {
	if w.steps--; depth > maxTypeDepth || w.steps < 0 {
		w.steps = -1
		return
	}
	switch {
	case t.timeType != "":
		for name, timeType := range connectTimes {
			if timeType == t.timeType && name[0] == 'i' {
				w.out = fmt.Appendf(w.out, `,"name":%q`, name)
			}
		}
	case t.bytesScale != "":
		w.out = fmt.Appendf(w.out, `,"name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":%q}`, t.bytesScale)
	case t.name == "io.debezium.data.VariableScaleDecimal":
		w.out = fmt.Appendf(w.out, `,"name":%q`, t.name)
	case t.kind == avroUnion:
		others := slices.DeleteFunc(slices.Clone(t.branches), func(b *avroType) bool { return b.kind == avroNull })
		start := len(w.out)
		for _, branch := range others {
			w.attributes(branch, v, depth)
		}
		if len(others) > 1 && len(w.out) > start {
			w.steps = -1
		}
	case t.kind == avroArray:
		w.nested(`,"items":{"optional":true`, t.items, v, depth)
	case t.kind == avroMap:
		w.nested(`,"values":{"optional":true`, t.items, nil, depth)
	case t.kind == avroRecord:
		start, separator := len(w.out), `,"fields":[`
		for _, f := range t.fields {
			inner := v.child(t, f.name)
			if w.nested(separator+`{"field":`+string(jsondoc.AppendString(nil, inner.shownName(f.name))), f.typ, inner, depth) {
				separator = ","
			}
		}
		if len(w.out) > start {
			w.out = append(w.out, ']')
		}
	}
}

// nested appends the object of an inner type after its opening, if that type has attributes.
func (w *connectWriter) nested(opening string, t *avroType, v *view, depth int) bool {
	start := len(w.out)
	w.out = append(w.out, opening...)
	if w.attributes(t, v, depth+1); len(w.out) == start+len(opening) {
		w.out = w.out[:start]
		return false
	}
	w.out = append(w.out, '}')
	return true
}
