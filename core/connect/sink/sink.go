// Package sink delivers the records of a topic or view to a Destination, at least once.
//
// The leader of each source partition runs one task. As a derivation does, the task reads only durable records and
// saves its position in the source partition itself. The position therefore moves with the leadership, is part of
// every backup, and cannot outlive the records that it refers to.
package sink

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/task/supervise"
)

// Record is a record of the source. If the source is a view, it is the view's output.
type Record struct {
	record.Record
	Prepared
	Partition int32
	Offset    int64
	// Digest distinguishes records that have had the same offset. It is 0 if an earlier release may have sent the record.
	Digest uint64
	// Accepted is set by a Destination that has stored this record of a request that failed.
	Accepted bool
	// InDoubt is the last time at which a request with this record may have ended without a known outcome, or zero. A
	// Destination sets it for its own requests.
	InDoubt time.Time
	// Letter identifies the dead letter from which the record is redelivered, or is empty.
	Letter string
}

// Request is one attempt to deliver records of one partition, in the order of their offsets.
type Request struct {
	Records []*Record
	// Renewed is set after ErrStaleCredential, which Send must then not return again.
	Renewed bool
	// Stalled reports why Send is still waiting. The request then no longer counts toward the concurrency.
	Stalled func(error)
	// Reserve waits for further memory for a reply.
	Reserve func(ctx context.Context, bytes int64) error
}

// Reply is a response that belongs in the reply topic.
type Reply struct {
	Body    []byte
	Headers []record.RecordHeader
}

// Destination is a remote system. It is safe for concurrent use.
type Destination interface {
	// Send succeeds if the destination has accepted all records. The reply is nil unless the sink stores replies. A
	// *Refusal blames a record and a *Halt stops the sink. After any other error, the request is repeated; see Failure.
	Send(ctx context.Context, r Request) (*Reply, error)
	Close()
}

// Refusal says that a request contains a record that the destination will never accept.
type Refusal struct {
	Reason string // contains no record or response data
	Code   int    // the HTTP status or Kafka error code; 0 if there is none
	Detail string // the start of the response, without secrets; never logged
	// Summary replaces Reason in the dead letter, whose readers need no permission for a pipeline's messages.
	Summary string
}

func (r *Refusal) Error() string { return r.Reason }

// Scope is what a Failure may concern.
type Scope int

// The scopes of failures.
const (
	// ScopeRequest parks the batch until its retry. The sink continues with other keys.
	ScopeRequest Scope = iota
	// ScopeRecord is like ScopeRequest, but one record may be the cause. A batch that keeps failing is split.
	ScopeRecord
	// ScopeDestination applies to any record. The request keeps its slot, so that the sink pauses.
	ScopeDestination
)

// Failure describes a request that may succeed later. An error without a Failure has ScopeDestination.
type Failure struct {
	Err    error
	Scope  Scope
	Code   int    // as in Refusal
	Detail string // as in Refusal
	// Summary describes a failure without a Code in the dead letter. It contains no secret, and can be empty.
	Summary string
	// MaxAttempts is the number of failures with ScopeRecord after which the record is refused, or 0 for no limit.
	MaxAttempts int
	// OnlyIfBlocking suspends the limit while the partition can still deliver other keys.
	OnlyIfBlocking bool
}

func (f *Failure) Error() string { return f.Err.Error() }
func (f *Failure) Unwrap() error { return f.Err }

// refusalFor describes a failed record that the sink gives up.
func refusalFor(err error, why string) *Refusal {
	r := &Refusal{Reason: why}
	if f, ok := errors.AsType[*Failure](err); ok && f.Code != 0 { // other texts come from libraries, and may contain secrets
		r.Reason, r.Code, r.Detail = why+": "+f.Error(), f.Code, f.Detail
	} else if ok && f.Summary != "" {
		r.Reason += ": " + f.Summary
	}
	return r
}

// Explain returns the text of an error with the destination's response. That can quote a record, so it must not be logged.
func Explain(err error) string {
	var detail string
	if r, ok := errors.AsType[*Refusal](err); ok {
		detail = r.Detail
	} else if f, ok := errors.AsType[*Failure](err); ok {
		detail = f.Detail
	}
	if detail == "" {
		return err.Error()
	}
	return err.Error() + "; response: " + detail
}

// Throttled is a failure after which the sink must send nothing for a time. If the failure concerns only its records, only
// they wait; see job.obeyThrottle.
type Throttled struct {
	Err error
	For time.Duration
}

func (t *Throttled) Error() string {
	return fmt.Sprintf("%v and asked for a pause of %s", t.Err, t.For)
}
func (t *Throttled) Unwrap() error { return t.Err }

// throttleOf returns the pause that an error requests, or 0.
func throttleOf(err error) time.Duration {
	if t, ok := errors.AsType[*Throttled](err); ok {
		return min(t.For, maxThrottle)
	}
	return 0
}

// Halt is a failure that only a user can resolve.
type Halt = supervise.Halt

// Haltf returns a *Halt.
func Haltf(format string, args ...any) error { return &Halt{Err: fmt.Errorf(format, args...)} }

// Source is the topic or view of a sink, on this broker.
type Source interface {
	// Led returns the partitions that this broker leads, in order, and the number of all partitions.
	Led() (led []int32, total int32, err error)
	// Open pins the current leadership of a partition and the current version of the view.
	Open(ctx context.Context, number int32) (Partition, error)
}

// Partition is an open partition of the source. It is safe for concurrent use, except for Scan.
type Partition interface {
	// Check fails when what was read must no longer be sent: the leadership, the view or a permission has changed.
	Check(ctx context.Context) error
	Bounds() partition.Bounds
	// Load returns the saved position, or the start position if there is none.
	Load(ctx context.Context) (partition.Position, error)
	// Save stores a position. Its Origin is the one that Load returned.
	Save(ctx context.Context, p partition.Position) error
	// LeaderEpoch is not below the leader epoch of any record that was read.
	LeaderEpoch() int32
	// Validate returns an offset that was reached in a leader epoch, or the lower one from which the log has lost records since.
	Validate(epoch int32, offset int64) (int64, error)
	// Fingerprint identifies the committed record at an offset among those that copies of the log may have there. It is 0 if
	// the offset has no record. known is false if retention or compaction may have removed the record.
	Fingerprint(ctx context.Context, offset int64) (_ uint64, known bool, _ error)
	// Await waits until the partition may have durable records from offset on.
	Await(ctx context.Context, offset int64) error
	// Scan visits committed, durable records and returns the offset at which the next scan begins, also with an error.
	Scan(ctx context.Context, s Scan) (next int64, err error)
	Close()
}

// Scan is one read of a partition.
type Scan struct {
	From     int64
	MaxBytes int // of stored batches; at least one is read
	// Wants selects the records that pass through the view and are visited.
	Wants func(offset int64) bool
	// Visit gets a record that is valid during the call. It is nil if the view filtered it out, or failed as the refusal
	// says. If Visit returns false, the scan ends before that record.
	Visit func(offset int64, r *record.Record, failure *Refusal) bool
	// Identify, if set, precedes each Visit. It gets the stored record or, behind a view, a stand-in that reveals only
	// its timestamp.
	Identify func(stored *record.Record)
}

// Outputs durably writes to the topics of a sink. A *Refusal means that the topic will never accept the record.
type Outputs interface {
	WriteDeadLetter(ctx context.Context, r record.Record) error
	WriteReply(ctx context.Context, r record.Record) error
}
