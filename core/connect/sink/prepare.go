package sink

import (
	"context"

	"github.com/wasmill/wasmill/core/record"
)

// Prepared is what a Preparer derives from one record. It counts toward the record's memory.
type Prepared struct {
	// Route is the same for all records of a request.
	Route string
	// Row is the value as the destination sends it, or nil if that is the record's own value.
	Row []byte
}

// Preparer is a Destination that examines each record once, before batches are formed. A record that it refuses
// therefore splits no batch.
type Preparer interface {
	// BeginPreparation starts a Preparation, which the caller closes.
	BeginPreparation(ctx context.Context) Preparation
}

// Preparation examines the records of one scan. It is not safe for concurrent use.
type Preparation interface {
	// Prepare keeps no reference to r. After an error other than a *Refusal, the record is read again.
	Prepare(r *record.Record) (Prepared, error)
	Close()
}

type noPreparation struct{}

func (noPreparation) Prepare(*record.Record) (Prepared, error) { return Prepared{}, nil }
func (noPreparation) Close()                                   {}

func (r *Runner) beginPreparation(ctx context.Context) Preparation {
	if p, ok := r.Destination.(Preparer); ok {
		return p.BeginPreparation(ctx)
	}
	return noPreparation{}
}
