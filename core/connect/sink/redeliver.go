package sink

import (
	"context"
	"errors"
	"time"
)

// Redeliver makes one attempt to send a record, and stores its reply. It changes no position, and does not need Run.
// ofRecord is set if the error may concern only this record, so that the next one can follow at once.
func (r *Runner) Redeliver(ctx context.Context, record *Record) (ofRecord bool, _ error) {
	led, total, err := r.Source.Led()
	if err != nil {
		return false, err
	}
	r.shareRate(len(led), total)
	if r.Upgraded() {
		record.Digest = DigestOf(&record.Record)
	}
	preparation := r.beginPreparation(ctx)
	record.Prepared, err = preparation.Prepare(&record.Record)
	preparation.Close()
	if err == nil {
		err = r.resend(ctx, record, false)
	}
	if errors.Is(err, ErrStaleCredential) {
		err = r.resend(ctx, record, true)
	}
	_, throttled := errors.AsType[*Throttled](err)
	class := classify(err)
	return class == classRefusal || class == classRecord && !throttled, err
}

func (r *Runner) resend(ctx context.Context, record *Record, renewed bool) error {
	if err := r.pace(ctx); err != nil {
		return err
	}
	sending, cancel := context.WithTimeout(ctx, time.Duration(r.Spec.TimeoutMS)*time.Millisecond)
	defer cancel()
	memory := replyMemory{account: r.Memory}
	defer memory.release()
	reply, err := r.request(sending, Request{Records: []*Record{record}, Renewed: renewed, Stalled: func(error) {}, Reserve: memory.reserve})
	if err != nil || reply == nil {
		r.gate.throttle(throttleOf(err))
		return err
	}
	return r.Outputs.WriteReply(ctx, reply.recordFor(record))
}
