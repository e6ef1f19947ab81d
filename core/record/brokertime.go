package record

import (
	"encoding/binary"
	"math"
)

// BrokerTime is the bit of Record.Attributes that marks a timestamp from a broker's clock. Kafka does not use the bit.
// Arrival times could not tell such a timestamp from a buffering producer's.
const BrokerTime int8 = 1

// BrokerTimestamp returns the timestamp that a broker gave to the first record of b. It decompresses nothing, because
// brokers do not compress the batches that they make of single records.
func (b Batch) BrokerTimestamp() (ms int64, ok bool) {
	if b.IsLogAppendTime() {
		return b.MaxTimestamp(), true
	}
	if b.Codec() != CodecNone {
		return 0, false
	}
	section := b[HeaderSize:]
	_, at := readVarint32(section, 0)
	return b.MaxTimestamp(), at != failed && at < len(section) && int8(section[at])&BrokerTime != 0
}

// RaiseBrokerTimestamp replaces the result of BrokerTimestamp, unless a record of b has another timestamp.
func (b Batch) RaiseBrokerTimestamp(ms int64) {
	if !b.IsLogAppendTime() {
		c, err := newCursor(b, b[HeaderSize:], &Limits{MaxRecords: math.MaxInt32, MaxRecordBytes: math.MaxInt32, MaxHeaders: math.MaxInt32})
		for err == nil && c.next() {
			if c.attributes&BrokerTime == 0 || c.timestampDelta != 0 {
				return
			}
		}
		if err != nil || c.err != nil {
			return
		}
		binary.BigEndian.PutUint64(b[offBaseTimestamp:], uint64(ms))
	}
	b.setMaxTimestamp(ms)
}
