package record

import (
	"bytes"
	"fmt"
	"math"
	"strconv"
	"strings"
)

// Transaction names a transaction, as the headers of its batches do. A producer gets a new epoch for each one (KIP-890),
// unless it keeps its epoch: see Numbered.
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
	if b.IsControl() && b.BaseSequence() != sameEpoch {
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

// Marker is the control batch that ends the transaction in a partition. It has the epoch after the transaction's, which fences
// what comes late (KIP-890). timestamp is in ms since 1970.
func (t Transaction) Marker(commit bool, timestamp int64) Batch {
	return Marker{Of: Numbered{Transaction: t}, Commit: commit}.Batch(timestamp)
}

// Commits reports whether a marker commits its transaction. The error is for a batch that is no marker.
func (b Batch) Commits() (bool, error) {
	m, err := ParseMarker(b)
	return m.Commit, err
}
