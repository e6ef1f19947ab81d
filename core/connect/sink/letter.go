package sink

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/hopcount"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// DeadLetter returns the dead letter for a record of the named sink, or a *Halt if it can have none. withheld says that
// the view failed, so r has no content.
func DeadLetter(name string, spec api.SinkSpec, r *Record, why *Refusal, withheld bool) (record.Record, error) {
	switch {
	case spec.DeadLetterTopic == "":
		return record.Record{}, HaltAt(r, why, "correct the cause or set a dead-letter topic")
	case hopcount.DeadLetters.Get(&r.Record) > hopcount.Max:
		return record.Record{}, HaltAt(r, why,
			fmt.Sprintf("its dead letters return to the source (header %s), so break that cycle", hopcount.DeadLetters))
	}
	message := cmp.Or(why.Summary, why.Reason)
	if why.Detail != "" {
		message += ": " + why.Detail
	}
	headers := []record.RecordHeader{Header(HeaderSink, name), Header(HeaderCode, why.Code), Header(HeaderMessage, message)}
	if withheld {
		headers = append(headers, Header(HeaderWithheld, true))
	}
	headers = append(headers,
		Header(pipeline.HeaderTopic, spec.Topic), Header(pipeline.HeaderPartition, r.Partition), Header(pipeline.HeaderOffset, r.Offset))
	letter := derived(r, headers...)
	if hops := hopcount.Sinks.Get(&letter); circles(hops) {
		hopcount.Sinks.Set(&letter, hops+1)
	}
	return letter, nil
}

// HaltAt returns the *Halt for a refused record that cannot be passed.
func HaltAt(r *Record, why *Refusal, remedy string) error {
	return Haltf("partition %d, offset %d: %w; %s, then resume the sink", r.Partition, r.Offset, why, remedy)
}

// derived returns a copy of a record for another topic, with further headers and one more hop.
func derived(original *Record, headers ...record.RecordHeader) record.Record {
	r := original.Record
	r.Timestamp = time.Now().UnixMilli() // the topic may refuse or expire an old one
	hopcount.DeadLetters.Set(&r, hopcount.DeadLetters.Get(&r)+1)
	r.Headers = slices.Concat(r.Headers, headers)
	return r
}

// Header returns a record header whose value is printed as fmt.Print does.
func Header(key string, value any) record.RecordHeader {
	return record.RecordHeader{Key: []byte(key), Value: fmt.Append([]byte{}, value)}
}
