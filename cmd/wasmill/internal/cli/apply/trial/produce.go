package trial

import (
	"cmp"
	"context"
	"fmt"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/manifest"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/resource"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/recordtext"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/schemas"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordjson"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// produce sends the records of one input, and waits for the flow after each.
func (r *run) produce(ctx context.Context, index int) error {
	in := r.Input[index]
	key, value := r.requiredSubjects(ctx, in.Topic)
	if in.Raw {
		key, value = "", ""
	}
	encoder, err := schemas.NewEncoder(ctx, r.Broker.Env, cmp.Or(in.KeySubject, key), cmp.Or(in.ValueSubject, value))
	if err != nil {
		return err
	}
	r.produced[in.Topic] = true
	var rejections manifest.Problems
	for _, line := range in.lines {
		at := manifest.Position{File: in.file, Line: line.Number}
		parsed, err := recordtext.Parse(line.JSONRecord)
		if err = cmp.Or(err, encoder.Encode(&parsed.Record)); err != nil {
			r.failures.Add(at, "cannot encode the record: %v", err)
			continue
		}
		if line.Timestamp == nil {
			parsed.Timestamp = r.now.UnixMilli()
		}
		reason, err := r.send(ctx, in.Topic, *cmp.Or(line.Partition, new(int32(client.AnyPartition))), &parsed.Record)
		if err != nil {
			return err
		}
		if reason != "" {
			rejections.Add(at, "the record was rejected: %s", reason)
		}
		if err := r.settle(ctx, cause{at: at, subject: "this record", record: line.JSONRecord}); err != nil {
			return err
		}
		if err := r.followWatermarks(ctx, at); err != nil {
			return err
		}
	}
	if len(rejections) != in.Rejected {
		r.failures.Add(r.entry.At(fmt.Sprintf("input/%d/rejected", index)), "%s rejected %d of the records, not %d",
			in.Topic, len(rejections), in.Rejected)
		r.failures = append(r.failures, rejections...)
	}
	if len(r.failures) > 0 {
		return errFailed
	}
	return nil
}

func recordJSON(r *record.Record) []byte {
	return append(recordjson.AppendContents([]byte{'{'}, r), '}')
}

// send produces one record, and returns the reason if it is rejected.
func (r *run) send(ctx context.Context, topic string, partition int32, rec *record.Record) (reason string, err error) {
	result, err := r.Broker.ProduceNDJSON(ctx, topic, partition, recordJSON(rec))
	if result != nil && len(result.Rejected) > 0 {
		return cmp.Or(result.Rejected[0].Message, "no reason given"), nil
	}
	if _, message, refused := resource.Refusal(err); refused {
		return message, nil
	}
	return "", err
}
