package setups

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"
)

// record is a message in a partition.
type record struct {
	message
	partition int32
	offset    int64
	origin    int32  // of a dead letter: its partition in the source
	window    window // in a topic of results
}

// read returns the current records of a topic or view by partition, through the consumer of this round.
func (r *run) read(t *topic) [][]record {
	log := make([][]record, t.partitions)
	r.until("read "+t.name, func() error {
		ends, err := r.ends(t.name, t.partitions)
		if err != nil {
			return err
		}
		records, err := consumers[r.rounds[r.round].consumer](r, t.name, ends)
		if err != nil {
			return err
		}
		for _, k := range records {
			if r.heard(fmt.Sprintf("%s", k.Headers)); r.behindRedaction(t) && bytes.Contains(k.Value, []byte(r.secret)) {
				r.reporter(t.name)(checkSecret, "partition %d, offset %d is %q", k.Partition, k.Offset, k.Value)
			}
			parsed, err := r.parse(t, k)
			if err != nil {
				return permanent{fmt.Errorf("partition %d, offset %d is %q: %w", k.Partition, k.Offset, k.Value, err)}
			}
			log[k.Partition] = append(log[k.Partition], parsed)
		}
		return nil
	})
	return log
}

func (r *run) behindRedaction(t *topic) bool {
	return slices.ContainsFunc(r.nodes, func(n *node) bool { return n.output.redacted && slices.Contains(n.destinations(), t) })
}

func (r *run) parse(t *topic, k *kgo.Record) (parsed record, err error) {
	parsed = record{partition: k.Partition, offset: k.Offset, message: message{Key: string(k.Key), Time: k.Timestamp.UnixMilli()}}
	if parsed.Time > lastEventTime {
		parsed.Time = replayTime
	}
	for _, h := range k.Headers {
		switch h.Key {
		case "wasmill.stage":
			parsed.Stage = string(h.Value)
		case "wasmill.partition":
			origin, _ := strconv.Atoi(string(h.Value))
			parsed.origin = int32(origin)
		}
	}
	value := k.Value
	switch {
	case t.results:
		var result struct {
			Start, Count int64
			Fields       struct{ N struct{ Sum int64 } }
		}
		err = json.Unmarshal(value, &result)
		parsed.window = window{parsed.Key, result.Start, result.Count, result.Fields.N.Sum}
		return parsed, err
	case t.encoding != nil:
		parsed.Schema = encodedSchema
		parsed.Event, err = t.encoding.parse(value)
		return parsed, err
	case r.format.schema == nil:
	case len(value) < 5 || value[0] != 0:
		return parsed, errMalformed
	default:
		if parsed.Schema = slices.Index(r.schemaIDs, int(binary.BigEndian.Uint32(value[1:]))); parsed.Schema < 0 {
			return parsed, errMalformed
		}
		value = value[5:]
	}
	parsed.Event, err = r.format.decode(r.schemas[parsed.Schema], value)
	return parsed, err
}

// refresh reads a topic and adds its new records to the log. Earlier records must be unchanged, unless compaction has
// removed them.
func (r *run) refresh(t *topic) {
	report := r.reporter(t.name)
	for p, current := range r.read(t) {
		if p == len(t.log) {
			t.log = append(t.log, nil)
		}
		for _, old := range t.log[p] {
			switch {
			case len(current) > 0 && current[0].offset == old.offset:
				if asJSON(current[0].message) != asJSON(old.message) {
					report(checkRecords, "partition %d, offset %d changed from %s to %s", p, old.offset, asJSON(old.message), asJSON(current[0].message))
				}
				current = current[1:]
			case !t.superseded(old):
				report(checkRecords, "partition %d has lost offset %d: %s", p, old.offset, asJSON(old.message))
			}
		}
		t.log[p], t.fresh = append(t.log[p], current...), append(t.fresh, current...)
	}
}

// superseded reports whether compaction may remove a record.
func (t *topic) superseded(r record) bool {
	return t.compacted() && slices.ContainsFunc(t.log[r.partition], func(later record) bool {
		return later.Key == r.Key && later.offset > r.offset
	})
}
