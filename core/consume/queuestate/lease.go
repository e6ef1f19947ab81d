package queuestate

import (
	"errors"
	"math"
	"strconv"
	"strings"

	"github.com/wasmill/wasmill/core/errcode"
)

// Receipt names one delivery of a record. It is valid until the record is delivered again or is dead, even after its lease has
// ended: work that finishes late is not repeated without need.
type Receipt struct {
	Place
	Lease uint64 // not 0, and different for each delivery of a record, or for each session of a share group
}

// String returns the form that consumers see: PARTITION-OFFSET-LEASE, the last in base 36.
func (r Receipt) String() string {
	return strconv.Itoa(int(r.Partition)) + "-" + strconv.FormatInt(r.Offset, 10) + "-" + strconv.FormatUint(r.Lease, 36)
}

// ParseReceipt is the inverse of Receipt.String. Its error is INVALID_REQUEST.
func ParseReceipt(text string) (Receipt, error) {
	first, rest, _ := strings.Cut(text, "-")
	second, third, _ := strings.Cut(rest, "-")
	partition, badPartition := strconv.ParseInt(first, 10, 32)
	offset, badOffset := strconv.ParseInt(second, 10, 64)
	lease, badLease := strconv.ParseUint(third, 36, 64)
	if errors.Join(badPartition, badOffset, badLease) != nil || lease == 0 {
		return Receipt{}, errcode.New(errcode.InvalidRequest, "%.60q is not a receipt; send the receipt of a received record unchanged", text)
	}
	return Receipt{Place{int32(partition), offset}, lease}, nil
}

// Lease delivers a pending record under a new receipt, and returns its delivery count, which is 1 the first time. It returns 0
// if the record is not to be delivered now.
func (q *Queue) Lease(r Receipt, now, until int64) (deliveries int32) {
	s, ok := q.pending.get(r.Place)
	if !ok || q.need(s, now) != Redelivery {
		return 0
	}
	deliveries = min(s.Deliveries, math.MaxInt32-1) + 1
	q.pending.set(r.Place, status{State: leased, Deliveries: deliveries, Lease: r.Lease, Until: until})
	return deliveries
}

// Suspect reports whether a record that is due may be what makes its consumers crash or hang: its lease has run out, and it has
// been delivered twice or has one delivery left. It is to be delivered alone, or the records beside it would share its fate.
func (q *Queue) Suspect(p Place) bool {
	s, _ := q.pending.get(p)
	return s.State == leased && (s.Deliveries >= 2 || s.Deliveries == q.MaxDeliveries-1)
}

// Action is what a consumer does with a record that it has received.
type Action string

// The actions, with their names in KIP-932 and KIP-1222.
const (
	Ack    Action = "ack"    // ACCEPT: the record is finished
	Nack   Action = "nack"   // RELEASE: it is delivered again, unless this was its last delivery
	Reject Action = "reject" // REJECT: it is dead at once
	Extend Action = "extend" // RENEW: its lease gets another end
	// Undo returns a record that was not sent or not processed: the delivery does not count. The API calls it release.
	Undo Action = "undo"
)

// Settle carries out an action, and reports whether the receipt allows it. until is the end of a Nack's delay, or of the lease
// after Extend. Actions may be repeated when their answer is lost, so all but Extend succeed for a finished record.
func (q *Queue) Settle(action Action, r Receipt, until int64) bool {
	s, ok := q.pending.get(r.Place)
	s.Blocked = false
	switch {
	case !ok:
		return action != Extend && r.Offset < q.next[r.Partition]
	case s.Lease != r.Lease:
		return false
	case s.State != leased:
		return s.allows(action)
	case action == Ack:
		q.pending.remove(r.Place)
		return true
	case action == Undo:
		s.State, s.Deliveries, s.Until = available, s.Deliveries-1, until
	case action == Extend:
		s.Until = until
	case action == Reject || action == Nack && q.exhausted(s):
		s.State, s.Until = dead, 0
	case action == Nack:
		s.State, s.Until = available, until
	default:
		return false
	}
	q.pending.set(r.Place, s)
	return true
}

// allows reports whether the holder of a record's last lease may carry out an action, or repeat it.
func (s status) allows(action Action) bool {
	return s.State == leased || action == Nack || action == Reject && s.State == dead || action == Undo && s.State == available
}

// MarkDead makes a record that needs a dead letter dead, so that no late acknowledgement is accepted while the letter is written,
// and returns its delivery count. That is 0 if its due time is invalid, and for any other record. Unless it is archived, it needs a
// dead letter again at retry.
func (q *Queue) MarkDead(p Place, now, retry int64) (deliveries int32) {
	s, ok := q.pending.get(p)
	if !ok || q.need(s, now) != DeadLetter {
		return 0
	}
	s.State, s.Until, s.Blocked = dead, retry, false
	q.pending.set(p, s)
	return s.Deliveries
}

// Archive finishes a dead record whose dead letter is written.
func (q *Queue) Archive(p Place) {
	if s, _ := q.pending.get(p); s.State == dead {
		q.pending.remove(p)
	}
}
