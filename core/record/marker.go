package record

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"
)

// Numbered names one transaction of a producer that may run several in one epoch, as Kafka's clients do without
// KIP-890. Batches carry only the epoch; the coordinator counts the transactions.
type Numbered struct {
	Transaction Transaction
	Serial      int64 // how many transactions of the epoch have ended before this one
}

// String is PRODUCER_ID.EPOCH, followed by .SERIAL unless that is 0.
func (n Numbered) String() string {
	if n.Serial == 0 {
		return n.Transaction.String()
	}
	return fmt.Sprintf("%v.%d", n.Transaction, n.Serial)
}

// ParseNumbered reads what Numbered.String wrote.
func ParseNumbered(s string) (n Numbered, err error) {
	if last := strings.LastIndexByte(s, '.'); last != strings.IndexByte(s, '.') {
		serial, err := strconv.ParseUint(s[last+1:], 10, 63)
		if err != nil {
			return n, fmt.Errorf("transaction %.60q is not PRODUCER_ID.EPOCH.SERIAL", s)
		}
		s, n.Serial = s[:last], int64(serial)
	}
	n.Transaction, err = ParseTransaction(s)
	return n, err
}

// Before reports whether n precedes another transaction of the same producer id.
func (n Numbered) Before(other Numbered) bool {
	return cmp.Or(cmp.Compare(n.Transaction.Epoch, other.Transaction.Epoch), cmp.Compare(n.Serial, other.Serial)) < 0
}

// Marker is the outcome of a transaction, as a control batch records it.
type Marker struct {
	Of     Numbered
	Commit bool
	// KeepsEpoch lets the producer continue with its epoch and sequences. Otherwise the marker raises the epoch.
	KeepsEpoch bool
}

const (
	// The keys of control records: version 0 and the type, each a big-endian int16 (KIP-98).
	abortKey  = "\x00\x00\x00\x00"
	commitKey = "\x00\x00\x00\x01"
	// markerValueSize is that of the version and the coordinator epoch, both 0. A serial other than 0 follows them.
	markerValueSize = 2 + 4
	// sameEpoch is the base sequence of a marker that keeps the epoch.
	sameEpoch = -3
)

// Batch encodes the marker. timestamp is in ms since 1970.
func (m Marker) Batch(timestamp int64) Batch {
	key, value, t := abortKey, make([]byte, markerValueSize), m.Of.Transaction
	if m.Commit {
		key = commitKey
	}
	if m.Of.Serial != 0 {
		value = binary.BigEndian.AppendUint64(value, uint64(m.Of.Serial))
	}
	producer := Producer{ID: t.ProducerID, Epoch: t.Epoch + 1, BaseSequence: NoSequence}
	if m.KeepsEpoch {
		producer.Epoch, producer.BaseSequence = t.Epoch, sameEpoch
	}
	var w Builder
	w.Reset(BuilderOptions{Attributes: AttrTransactional | AttrControl, Producer: &producer})
	w.Append(Record{Timestamp: timestamp, Key: []byte(key), Value: value})
	w.putHeader(w.batch, CodecNone, 0)
	return w.batch
}

// ParseMarker reads a control batch. The error is for a batch that is no marker.
func ParseMarker(b Batch) (Marker, error) {
	var d Decoder
	records, err := d.Decode(b, nil)
	if err != nil {
		return Marker{}, err
	}
	if !b.IsControl() || len(records) != 1 || string(records[0].Key) != commitKey && string(records[0].Key) != abortKey {
		return Marker{}, batchError(b, ErrAttributes, "unknown transaction marker")
	}
	m := Marker{
		Of: Numbered{Transaction: b.Transaction()}, Commit: string(records[0].Key) == commitKey,
		KeepsEpoch: b.BaseSequence() == sameEpoch,
	}
	if value := records[0].Value; len(value) == markerValueSize+8 {
		m.Of.Serial = int64(binary.BigEndian.Uint64(value[markerValueSize:]))
	}
	return m, nil
}
