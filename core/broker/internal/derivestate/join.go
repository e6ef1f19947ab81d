package derivestate

import (
	"context"
	"encoding/binary"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/builtin"
)

// The layout of the state of the plugin join; see docs/formats/state.md.
const (
	joinKeySuffix    = 2 + 8 + 8 // 0, the index of the input, the timestamp and the offset
	joinRecordHeader = 1 + 8 + 8 + 4
	joinSeveral      = 2 // begins a run whose records have headers
	joinMark         = 2 // is added to the index in the key of a mark, which holds no record
	joinOpenRun      = 4 // is added to the index in the key of an open run, which ends with a 32-bit count
)

var joinStatuses = []string{"waiting", "matched", "unmatched"}

// isJoin reports whether a stage is the plugin join.
func (r *Reader) isJoin(ctx context.Context, stage metadata.Stage) (bool, error) {
	traits, err := r.Loader.Describe(ctx, r.Loader.Image(), stage)
	return traits.Is(builtin.Joins), err
}

// joinEntry decodes an entry of the plugin join. inputs are the topics of the derivation.
func joinEntry(inputs []string, key, run []byte) *api.JoinEntry {
	at := len(key) - joinKeySuffix
	if at < 0 {
		return &api.JoinEntry{}
	}
	shelf := key[at+1]
	if shelf&joinOpenRun != 0 {
		run = run[:max(len(run)-4, 0)]
	}
	input := int(shelf & 1)
	if shelf&joinMark != 0 || len(run) == 0 || input >= len(inputs) {
		return &api.JoinEntry{}
	}
	entry := &api.JoinEntry{Topic: inputs[input]}
	entry.Key, entry.KeyBase64 = textOrBytes(key[:at])
	add := func(status byte, timestamp, value []byte) {
		entry.Records = append(entry.Records, api.JoinRecord{
			TimestampMS: int64(binary.BigEndian.Uint64(timestamp)), Value: string(value),
			Status: joinStatuses[min(int(status), len(joinStatuses)-1)],
		})
	}
	if run[0] != joinSeveral {
		add(run[0], key[at+2:], run[1:])
		return entry
	}
	for run = run[1:]; len(run) >= joinRecordHeader; {
		end := min(joinRecordHeader+int(binary.BigEndian.Uint32(run[joinRecordHeader-4:])), len(run))
		add(run[0], run[1:], run[joinRecordHeader:end])
		run = run[end:]
	}
	return entry
}
