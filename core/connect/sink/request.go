package sink

import (
	"context"
	"errors"

	"github.com/wasmill/wasmill/core/task/supervise"
)

// ErrStaleCredential is the error of a Send whose credential the Destination will now replace. The request is repeated
// at once, with Request.Renewed.
var ErrStaleCredential = errors.New("the destination has rejected an expired credential")

// errorClass is the effect of a failed request.
type errorClass int

const (
	classDestination errorClass = iota // any record would fail
	classRequest                       // the request can wait while others continue
	classRecord                        // likewise, and one of its records may be the cause
	classRefusal
	classHalt
)

func classify(err error) errorClass {
	_, refused := errors.AsType[*Refusal](err)
	failure, failed := errors.AsType[*Failure](err)
	switch {
	case refused:
		return classRefusal
	case supervise.IsHalt(err):
		return classHalt
	case failed && failure.Scope == ScopeRecord:
		return classRecord
	case failed && failure.Scope == ScopeRequest:
		return classRequest
	}
	return classDestination
}

// request calls Send and counts the outcome.
func (r *Runner) request(ctx context.Context, request Request) (*Reply, error) {
	r.Counters.InFlight.Add(1)
	reply, err := r.Destination.Send(ctx, request)
	r.Counters.InFlight.Add(-1)
	switch {
	case err == nil:
		r.Counters.Accepted.Add(1)
	case classify(err) == classRefusal:
		r.Counters.Refused.Add(1)
	default:
		r.Counters.Failed.Add(1)
	}
	return reply, err
}
