package sinks

import (
	"context"
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
)

// Fingerprint implements sink.Partition. Behind a view it covers only the timestamp, because a hash of the content would
// let the destination confirm guesses of what the view hides.
func (p *openPartition) Fingerprint(ctx context.Context, offset int64) (fingerprint uint64, known bool, _ error) {
	if offset < p.Bounds().LogStart {
		return 0, false, nil
	}
	raw := *p
	raw.view = nil
	next, err := raw.Scan(ctx, sink.Scan{
		From: offset, MaxBytes: 1, Wants: func(at int64) bool { return at == offset },
		Visit: func(_ int64, r *record.Record, _ *sink.Refusal) bool {
			fingerprint = fingerprintOf(r, p.view == nil)
			return true
		},
	})
	if err != nil || fingerprint != 0 {
		return fingerprint, err == nil, err
	}
	if next <= offset { // the record is being loaded from the tier store, or is not known to be durable yet
		if err = p.Await(ctx, offset); err == nil {
			err = errcode.New(errcode.RequestTimedOut, "offset %d is not available yet; retry", offset)
		}
		return 0, false, err
	}
	topic, err := p.source.topicIn(p.source.image())
	if err != nil {
		return 0, false, err
	}
	config, err := metadata.ParseExtendedConfig(topic.Config)
	return 0, config.Cleanup == metadata.CleanupDelete, err
}

// fingerprintOf is never 0.
func fingerprintOf(r *record.Record, withContent bool) uint64 {
	var key, value uint64
	if withContent {
		key, value = xxhash.Sum64(r.Key), xxhash.Sum64(r.Value)
	}
	data, _ := binary.Append(nil, binary.LittleEndian, []uint64{uint64(r.Timestamp), key, value}) // a fixed size
	return xxhash.Sum64(data) | 1
}
