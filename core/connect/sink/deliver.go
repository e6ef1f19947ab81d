package sink

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/record/hopcount"
	"github.com/wasmill/wasmill/core/task/supervise"
)

// Headers that a sink adds to a dead letter, in addition to the topic, partition and offset.
const (
	HeaderSink    = "wasmill.sink"
	HeaderCode    = "wasmill.sink.code"
	HeaderMessage = "wasmill.sink.message"
	// HeaderWithheld marks a dead letter without contents, because the view produced none.
	HeaderWithheld = "wasmill.sink.withheld"
)

// outageAfter is the number of failed attempts after which a success ends the backoff of the other requests.
const outageAfter = 4

// job gives each record of one batch an outcome.
type job struct {
	*session
	retry   *supervise.Activity
	paced   bool // the rate limit has admitted its next request
	renewed bool // its last request ended with ErrStaleCredential
}

func (s *session) newJob(paced bool) *job {
	return &job{session: s, retry: s.retrying.NewActivity(firstPause), paced: paced}
}

// deliverBatch gives each record an outcome, or parks it and returns the attempt that has failed. After an error, the
// session must end. Records without an outcome then stay open in the saved position.
func (j *job) deliverBatch(ctx context.Context, batch []*entry, lanes []*lane) (*failedAttempt, error) {
	defer j.retry.Clear()
	err := j.run(ctx, batch)
	if j.paced {
		j.History.pacer.refund(j.requestInterval())
	}
	if failed, ok := errors.AsType[*failedAttempt](err); ok {
		j.park(batch, lanes, failed)
		return failed, j.yieldIfContended()
	}
	if err == nil {
		j.window.release(lanes)
	}
	return nil, err
}

func (j *job) run(ctx context.Context, batch []*entry) error {
	sendable := make([]*entry, 0, len(batch))
	for _, e := range batch {
		refusal := j.refusalOf(e)
		if refusal == nil {
			sendable = append(sendable, e)
			continue
		}
		if j.Spec.DeadLetterTopic == "" { // the earlier records are delivered before the halt
			if err := j.deliver(ctx, sendable); err != nil {
				return err
			}
			sendable = sendable[:0]
		}
		if err := j.refuse(ctx, e, refusal); err != nil {
			return err
		}
	}
	return j.deliver(ctx, sendable)
}

// refusalOf returns why a record must not be sent, or nil.
func (j *job) refusalOf(e *entry) *Refusal {
	if hops := hopcount.Sinks.Get(&e.Record.Record); circles(hops) {
		return &Refusal{Reason: fmt.Sprintf("the record is in a cycle: sinks have sent it %d times (header %s)", hops, hopcount.Sinks)}
	}
	if j.StoresReplies && hopcount.DeadLetters.Get(&e.Record.Record) >= hopcount.Max {
		return &Refusal{Reason: fmt.Sprintf("the record is in a cycle: it has been a reply or dead letter %d times (header %s)",
			hopcount.Max, hopcount.DeadLetters)}
	}
	if a := e.attempts; a != nil && a.exhausted != nil {
		if a.blamed+1 < j.health.flakiness.minAttempts() {
			a.exhausted = nil
		}
		return a.exhausted
	}
	return e.refusal
}

// circles reports whether a count of hopcount.Sinks ends a cycle. The dead letter of such a record has the next count, so
// that another sink can still deliver it. The second limit applies if that letter enters the cycle again.
func circles(hops int) bool { return hops == hopcount.Max || hops >= 2*hopcount.Max }

// deliver sends a batch until it is accepted or must be parked. It bisects a refused batch to find the refused records.
func (j *job) deliver(ctx context.Context, batch []*entry) error {
	for attempt := 0; len(batch) > 0; attempt++ {
		if err := j.admit(ctx); err != nil {
			return err
		}
		if batch = j.dropDeleted(batch); len(batch) == 0 {
			return nil
		}
		request := j.health.start()
		err := j.send(ctx, batch)
		if err == nil || slices.ContainsFunc(batch, func(e *entry) bool { return e.Accepted }) {
			j.health.accept(request)
		}
		if err == nil {
			j.health.flakiness.succeed(batch[0].attempts)
			j.finish(batch, delivered)
			if a := batch[0].attempts; attempt >= outageAfter || a != nil && a.repeats >= outageAfter {
				j.gate.recovered.notify()
			}
			return nil
		}
		j.obeyThrottle(batch[0], err)
		alone := len(batch) == 1
		batch = j.dropAccepted(batch)
		if j.renewed {
			continue
		}
		if classify(err) != classRefusal && ctx.Err() == nil && slices.ContainsFunc(batch, func(e *entry) bool { return j.skips(e.Offset) }) {
			err = refusalFor(err, "a user has skipped the record")
		}
		switch class := classify(err); {
		case class == classHalt:
			return err
		case len(batch) == 0:
		case class == classRefusal && alone:
			refusal, _ := errors.AsType[*Refusal](err)
			return j.refuse(ctx, batch[0], refusal)
		case class == classRefusal:
			if err := j.deliver(ctx, batch[:len(batch)/2]); err != nil {
				return err
			}
			return j.deliver(ctx, batch[len(batch)/2:])
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case class != classDestination:
			return j.countFailure(batch, err, request)
		default:
			j.fail(batch[0], err)
			if err := j.yieldIfContended(); err != nil {
				return err
			}
			j.retry.Pause(ctx, j.gate.recovered.next())
		}
	}
	return nil
}

// obeyThrottle pauses all requests, unless a batch keeps failing while others are accepted. One record could otherwise
// pause the sink again at each retry.
func (j *job) obeyThrottle(first *entry, err error) {
	if a := first.attempts; a == nil || classify(err) == classDestination || !j.health.now().acceptedAfter(a.first) {
		j.gate.throttle(throttleOf(err))
	}
}

// admit waits until a request may be sent.
func (j *job) admit(ctx context.Context) error {
	if !j.paced {
		if err := j.pace(ctx); err != nil {
			return err
		}
		j.paced = true
	}
	if err := j.gate.pass(ctx); err != nil {
		return err
	}
	return j.source.Check(ctx)
}

// SuggestSkip adds a second remedy to the halt of the named sink at a record.
func SuggestSkip(halt error, name string, partition int32, offset int64) error {
	return Haltf("%w, or %s", halt, skipRemedy(name, partition, offset))
}

func skipRemedy(name string, partition int32, offset int64) string {
	return fmt.Sprintf("give up the record with 'wasmill sink skip %s --partition %d --offset %d'", name, partition, offset)
}

// skips reports whether a user has skipped a record.
func (s *session) skips(offset int64) bool {
	return slices.Contains(s.Skips, api.SinkSkip{Partition: s.number, Offset: offset})
}

func (j *job) fail(e *entry, err error) {
	j.retry.Fail(fmt.Errorf("partition %d, offset %d: %w", j.number, e.Offset, err))
}

func (j *job) finish(entries []*entry, o outcome) {
	j.window.finish(entries, o)
	j.Memory.deliveredAt.Store(new(time.Now()))
	j.noteProgress()
	switch o {
	case delivered:
		j.Counters.Delivered.Add(int64(len(entries)))
	case skipped:
		j.Counters.Skipped.Add(int64(len(entries)))
	case deadLettered:
		j.Counters.DeadLettered.Add(int64(len(entries)))
	}
	j.retry.Clear()
}

// dropAccepted finishes the records that a failed request has delivered, and returns the others. A record behind an
// undelivered one of its lane is sent again, so that the destination ends with the latest value.
func (j *job) dropAccepted(batch []*entry) (rest []*entry) {
	if !slices.ContainsFunc(batch, func(e *entry) bool { return e.Accepted }) {
		return batch
	}
	var accepted []*entry
	blocked := map[*lane]bool{}
	for _, e := range batch {
		if e.Accepted && !blocked[e.lane] {
			accepted = append(accepted, e)
		} else {
			rest, blocked[e.lane], e.Accepted = append(rest, e), true, false
		}
	}
	if len(accepted) > 0 {
		j.finish(accepted, delivered)
	}
	return rest
}

// send makes one request and stores its reply.
func (j *job) send(ctx context.Context, batch []*entry) error {
	var watcher sync.WaitGroup
	var watch sync.Once
	defer watcher.Wait()
	sending, cancel := context.WithCancel(j.requests)
	defer cancel()
	memory := replyMemory{account: j.Memory}
	defer memory.release()
	request := Request{Records: make([]*Record, len(batch)), Renewed: j.renewed, Reserve: memory.reserve, Stalled: func(err error) {
		j.fail(batch[0], err)
		watch.Do(func() { watcher.Go(func() { j.watchStalled(sending, batch[0], cancel) }) })
	}}
	for i, e := range batch {
		request.Records[i] = &e.Record
	}
	reply, err := j.request(sending, request)
	j.paced, j.renewed = false, errors.Is(err, ErrStaleCredential)
	if err != nil || reply == nil {
		return err
	}
	r := reply.recordFor(&batch[0].Record)
	return j.write(ctx, batch[0], "reply", func() error { return j.Outputs.WriteReply(j.requests, r) })
}

// refuse writes a dead letter. If that is impossible, it halts the sink, unless the record was skipped or deleted.
func (j *job) refuse(ctx context.Context, e *entry, why *Refusal) error {
	letter, err := DeadLetter(j.Name, j.Spec, &e.Record, why, e.withheld)
	if err == nil {
		err = j.write(ctx, e, "dead letter", func() error {
			if j.deleted(e) {
				return &Refusal{Reason: "the record was deleted"}
			}
			return j.Outputs.WriteDeadLetter(j.requests, letter)
		})
		if second, ok := errors.AsType[*Refusal](err); ok {
			err = HaltAt(&e.Record, why, second.Reason+"; correct that topic")
		}
	}
	switch {
	case err == nil:
		j.finish([]*entry{e}, deadLettered)
	case supervise.IsHalt(err) && (j.skips(e.Offset) || j.deleted(e)):
		j.finish([]*entry{e}, skipped)
	case supervise.IsHalt(err):
		return SuggestSkip(err, j.Name, j.number, e.Offset)
	default:
		return err
	}
	return nil
}

// write repeats a write to a topic until it succeeds or is refused, or the session ends.
func (j *job) write(ctx context.Context, e *entry, what string, attempt func() error) error {
	for {
		err := attempt()
		if _, refused := errors.AsType[*Refusal](err); refused || err == nil {
			return err
		}
		j.fail(e, fmt.Errorf("write the %s: %w", what, err))
		if j.retry.Pause(ctx, nil); ctx.Err() != nil {
			return ctx.Err() // the cause may wrap the refusal of another record
		}
	}
}
