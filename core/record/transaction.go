package record

import (
	"bytes"
	"fmt"
	"math"
	"strconv"
	"strings"
)

// Transaction names a transaction, as the headers of its batches do. A producer gets a new epoch for each one (KIP-890).
type Transaction struct {
	ProducerID int64
	Epoch      int16 // 0 to MaxTransactionEpoch
}

// MaxTransactionEpoch leaves one epoch for the markers of a producer id's last transaction.
const MaxTransactionEpoch = math.MaxInt16 - 1

// unsequenced is the base sequence of a batch that the broker has put into a transaction. No producer can send it.
const unsequenced = -2

// String is PRODUCER_ID.EPOCH.
func (t Transaction) String() string { return fmt.Sprintf("%d.%d", t.ProducerID, t.Epoch) }

// ParseTransaction reads what String wrote.
func ParseTransaction(s string) (Transaction, error) {
	before, after, _ := strings.Cut(s, ".")
	id, idErr := strconv.ParseUint(before, 10, 63)
	epoch, epochErr := strconv.ParseUint(after, 10, 15)
	if idErr != nil || epochErr != nil || epoch > MaxTransactionEpoch {
		return Transaction{}, fmt.Errorf("transaction %.40q is not PRODUCER_ID.EPOCH", s)
	}
	return Transaction{int64(id), int16(epoch)}, nil
}

// MarshalText is String.
func (t Transaction) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

// UnmarshalText is ParseTransaction.
func (t *Transaction) UnmarshalText(text []byte) (err error) {
	*t, err = ParseTransaction(string(text))
	return err
}

// Transaction is the one that a transactional batch belongs to, or that a marker ends.
func (b Batch) Transaction() Transaction {
	if b.IsControl() {
		return Transaction{b.ProducerID(), b.ProducerEpoch() - 1}
	}
	return Transaction{b.ProducerID(), b.ProducerEpoch()}
}

// Enlist returns valid batches as a part of the transaction: those without a producer get its id and epoch, and no sequence.
// batches is not changed; the result is a copy unless all belong to a producer already.
func (t Transaction) Enlist(batches []byte) []byte {
	out, copied, at := batches, false, 0
	for b, err := range All(batches) {
		if err == nil && b.ProducerID() < 0 {
			if !copied {
				out, copied = bytes.Clone(batches), true
			}
			b = out[at : at+len(b)]
			b[offAttributes+1] |= byte(AttrTransactional)
			b.SetProducer(Producer{ID: t.ProducerID, Epoch: t.Epoch, BaseSequence: unsequenced})
		}
		at += len(b)
	}
	return out
}

// The keys of control records: version 0 and the type, each a big-endian int16 (KIP-98).
const (
	abortKey  = "\x00\x00\x00\x00"
	commitKey = "\x00\x00\x00\x01"
)

// Marker is the control batch that ends the transaction in a partition. It has the epoch after the transaction's, which fences
// what comes late (KIP-890). timestamp is in ms since 1970.
func (t Transaction) Marker(commit bool, timestamp int64) Batch {
	key := abortKey
	if commit {
		key = commitKey
	}
	var w Builder
	w.Reset(BuilderOptions{
		Attributes: AttrTransactional | AttrControl, Producer: &Producer{ID: t.ProducerID, Epoch: t.Epoch + 1, BaseSequence: NoSequence},
	})
	w.Append(Record{Timestamp: timestamp, Key: []byte(key), Value: make([]byte, 2+4)}) // version and coordinator epoch, both 0
	w.putHeader(w.batch, CodecNone, 0)
	return w.batch
}

// Commits reports whether a marker commits its transaction. The error is for a batch that is no marker.
func (b Batch) Commits() (bool, error) {
	var d Decoder
	records, err := d.Decode(b, nil)
	if err != nil {
		return false, err
	}
	if b.IsControl() && len(records) == 1 {
		if key := string(records[0].Key); key == commitKey || key == abortKey {
			return key == commitKey, nil
		}
	}
	return false, batchError(b, ErrAttributes, "unknown transaction marker")
}
