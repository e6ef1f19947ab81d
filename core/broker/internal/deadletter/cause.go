// Package deadletter lists and replays dead letters. It reads and writes through the broker's facade, so the caller's
// permissions and quotas apply.
package deadletter

import (
	"slices"
	"strconv"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/resume"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// The headers that package dispatch adds besides the source position.
const (
	headerQueue        = "wasmill.queue"
	headerDeliveries   = "wasmill.deliveries"
	headerQueueMessage = "wasmill.queue.message"
)

// diagnostics lists the diagnostic headers of a stage, a queue and a sink under the one that the broker writes first. Hop
// counts are not listed: they must survive a replay to bound cycles.
var diagnostics = map[string][]string{
	pipeline.HeaderCode: {
		pipeline.HeaderCode, pipeline.HeaderMessage, pipeline.HeaderStage, pipeline.HeaderModule,
		pipeline.HeaderTopic, pipeline.HeaderPartition, pipeline.HeaderOffset, pipeline.HeaderIndex,
		pipeline.HeaderRekeyed, resume.HeaderPassed, resume.HeaderDerivation, resume.HeaderRun,
	},
	headerQueue: {
		headerQueue, headerDeliveries, headerQueueMessage,
		pipeline.HeaderTopic, pipeline.HeaderPartition, pipeline.HeaderOffset,
	},
	sink.HeaderSink: {
		sink.HeaderSink, sink.HeaderCode, sink.HeaderMessage, sink.HeaderWithheld,
		pipeline.HeaderTopic, pipeline.HeaderPartition, pipeline.HeaderOffset,
	},
}

// splitDiagnostics separates the last group of diagnostic headers from the record's own. Earlier groups belong to the
// record, which was then already a dead letter. The values are nil if there is no group.
func splitDiagnostics(headers []record.RecordHeader) (values map[string]string, own []record.RecordHeader) {
	for i, h := range slices.Backward(headers) {
		names := diagnostics[string(h.Key)]
		if names == nil {
			continue
		}
		own, values = slices.Clone(headers[:i]), map[string]string{}
		for _, h := range headers[i:] {
			if _, seen := values[string(h.Key)]; !seen && slices.Contains(names, string(h.Key)) {
				values[string(h.Key)] = string(h.Value)
			} else {
				own = append(own, h)
			}
		}
		return values, own
	}
	return nil, headers
}

func parseCause(values map[string]string) *api.DeadLetterCause {
	if values == nil {
		return nil
	}
	number := func(name string, bits int, missing int64) int64 {
		if n, err := strconv.ParseInt(values[name], 10, bits); err == nil {
			return n
		}
		return missing
	}
	cause := &api.DeadLetterCause{
		Kind: api.DeadLetterOfPipeline, Topic: values[pipeline.HeaderTopic],
		Partition: int32(number(pipeline.HeaderPartition, 32, -1)), Offset: number(pipeline.HeaderOffset, 64, -1),
		Code: int(number(pipeline.HeaderCode, 32, 0)), Message: values[pipeline.HeaderMessage],
		Stage: int(number(pipeline.HeaderStage, 32, 0)), Module: values[pipeline.HeaderModule],
		Derivation: values[resume.HeaderDerivation],
		Queue:      values[headerQueue], Deliveries: int(number(headerDeliveries, 32, 0)),
	}
	if _, ok := values[headerQueue]; ok {
		cause.Kind, cause.Message = api.DeadLetterOfQueue, values[headerQueueMessage]
	} else if name, ok := values[sink.HeaderSink]; ok {
		cause.Kind, cause.Sink = api.DeadLetterOfSink, name
		cause.Code, cause.Message = int(number(sink.HeaderCode, 32, 0)), values[sink.HeaderMessage]
	} else if cause.Offset >= 0 {
		cause.Kind = api.DeadLetterOfDerivation
	}
	return cause
}
