// Package streamtime determines how far the stream time of a derivation may advance without a record.
//
// Derivations write to a topic from several source partitions at different speeds, so its records are not in time order.
// A stateful derivation of that topic therefore asks those partitions for a Report, and a Tracker combines the reports
// into a Watermark. Reports and the wall clock are not repeatable. The task makes their effect repeatable: it appends a
// Tick to its own source partition, and stream time advances when it reads that tick.
package streamtime

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/state"
)

// ErrFormat means that a stored tick or lane is unreadable.
var ErrFormat = errors.New("malformed stream time data")

// Tick is a control batch that advances the stream time of one derivation. See docs/formats/state.md.
type Tick struct {
	state.Tick
	Derivation uint64 // its first id, which survives replays
	// Offset is where the source partition ended when the tick was made. If the tick has a later offset, records may have
	// arrived meanwhile, and the source was not idle.
	Offset int64
	// Rows names the rows that a derivation on rows runs again; see rows.Position.
	Rows string
}

const (
	tickKey   = "\x00\x00WT" // version 0 and a control type that Kafka does not use
	tickBytes = 4*8 + 1

	flagIdle    = 1
	flagStalled = 2
)

// Batch encodes the tick. timestamp is in ms since 1970.
func (t Tick) Batch(timestamp int64) (record.Batch, error) {
	value := make([]byte, 0, tickBytes+len(t.Rows))
	for _, field := range []int64{int64(t.Derivation), t.Offset, t.Watermark, t.Elapsed} {
		value = binary.BigEndian.AppendUint64(value, uint64(field))
	}
	value = append(value, flag(t.Idle, flagIdle)|flag(t.Stalled, flagStalled))
	var w record.Builder
	w.Reset(record.BuilderOptions{Attributes: record.AttrControl})
	w.Append(record.Record{Timestamp: timestamp, Key: []byte(tickKey), Value: append(value, t.Rows...)})
	return w.Finish(nil)
}

func flag(set bool, bit byte) byte {
	if set {
		return bit
	}
	return 0
}

// ParseTick reads a tick from the log. It clears Idle and Elapsed unless the tick has the offset that it was made for.
func ParseTick(b record.Batch) (Tick, error) {
	var d record.Decoder
	records, err := d.Decode(b, nil)
	if err != nil {
		return Tick{}, err
	}
	if len(records) != 1 || string(records[0].Key) != tickKey || len(records[0].Value) < tickBytes {
		return Tick{}, fmt.Errorf("%w: the control batch at offset %d is not a tick", ErrFormat, b.BaseOffset())
	}
	value := records[0].Value
	field := func(n int) int64 { return int64(binary.BigEndian.Uint64(value[8*n:])) }
	flags := value[tickBytes-1]
	t := Tick{Derivation: uint64(field(0)), Offset: field(1), Rows: string(value[tickBytes:])}
	t.Watermark, t.Stalled = field(2), flags&flagStalled != 0
	if t.Offset == b.BaseOffset() {
		t.Idle, t.Elapsed = flags&flagIdle != 0, field(3)
	}
	return t, nil
}
