package pipeline

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/abi"
)

// The headers of a dead letter, after the record's own.
const (
	HeaderCode      = "wasmill.error.code"    // the module's number, 0 when it failed
	HeaderMessage   = "wasmill.error.message" // why
	HeaderStage     = "wasmill.stage"         // index of the stage, from 0
	HeaderModule    = "wasmill.module"        // name@version
	HeaderTopic     = "wasmill.topic"         // where the record came from
	HeaderPartition = "wasmill.partition"
	HeaderOffset    = "wasmill.offset"  // of its source; -1 on write, where none was given yet
	HeaderIndex     = "wasmill.index"   // only without an offset: the position of its source in the batch for its partition, from 0
	HeaderRekeyed   = "wasmill.rekeyed" // only in a derivation, if an earlier stage changed the key
)

// cause is why a stage does not pass a record on.
type cause struct {
	outcome Outcome // OutcomeRejected or OutcomeFailed
	code    uint16
	message string
	waived  bool // on_error=pause does not apply
	limit   bool // see Fault.Limit
	late    bool // see Fault.Late
}

// waivedPrefix begins the message of a record that was discarded by Input.Waive.
const waivedPrefix = "skipped on request: "

// reject handles a REJECT of record i by the module.
func (r *run) reject(i int, code uint16, message string) {
	r.outcome.In++
	c := cause{outcome: OutcomeRejected, code: code, message: message, limit: code != 0 && code == r.current.pauseCode}
	c.late = r.current.isLate(code)
	switch {
	case c.late && r.current.dead != "": // whatever OnError is; a pause would not help, because the window stays closed
		r.deadLetter(i, c, r.current.dead)
	case r.current.policy == abi.OnErrorPause || c.limit:
		r.pause(i, c)
	case r.current.policy != abi.OnErrorDeadLetter:
		r.refuseRecord(i, c)
	case !r.deadLetter(i, c, r.current.dead):
		r.current.log.note(r.pipeline.now(), r.out.Verdicts[r.source(i)].Message)
	}
}

// fail applies the stage's on_error to record i.
func (r *run) fail(i int, code uint16, message string) {
	r.failBy(i, cause{outcome: OutcomeFailed, code: code, message: message}, r.call.Timer)
}

// failBy is fail. ofResults says that the failure concerns what the stage has made, and not record i.
func (r *run) failBy(i int, c cause, ofResults bool) {
	r.detail()
	if r.aborted != nil {
		return // not this record's fault
	}
	r.outcome.In++
	r.outcome.Failed++
	r.current.log.note(r.pipeline.now(), c.message)
	policy := r.current.policy
	if remedy := r.windowRemedy(i, ofResults); remedy != "" || c.limit {
		policy, c.limit, c.message = abi.OnErrorPause, true, c.message+remedy
	}
	if policy == abi.OnErrorSkip && r.call.Timer {
		policy = abi.OnErrorDrop // there is no record to pass on
	}
	switch policy {
	case abi.OnErrorSkip:
		r.skip(i, c)
	case abi.OnErrorDrop:
		r.discard(i, c)
	case abi.OnErrorDeadLetter:
		r.deadLetter(i, c, r.current.dead)
	case abi.OnErrorPause:
		r.pause(i, c)
	default:
		r.refuseRecord(i, c)
	}
	if v := &r.out.Verdicts[r.source(i)]; v.Stage == r.current.index {
		v.Failed = true
	}
}

// pause applies on_error=pause to record i, unless the caller waives it. A waiver does not cover timers.
func (r *run) pause(i int, c cause) {
	topic, waived := "", false
	if r.in.Waive != nil && !r.isTimed(i) {
		topic, waived = r.in.Waive(r.source(i))
	}
	if waived && topic != "" {
		r.deadLetter(i, c, topic) // it pauses if the topic cannot take the record
		return
	}
	if c.waived = waived; waived {
		c.message = waivedPrefix + c.message
	}
	r.refuseRecord(i, c)
}

// skip lets record i pass as the stage got it. What an earlier stage made of it may not be allowed to leave.
func (r *run) skip(i int, c cause) {
	rec := r.out.arena.Record(&r.from.records[i])
	if r.last {
		if err := r.mayLeave(i, rec, &Leaving{Partition: abi.ByKey, Intact: r.isIntact(i)}); err != nil {
			c.message += " (and as it was before the stage: " + err.Error() + ")"
			r.refuseRecord(i, c)
			return
		}
	}
	r.outcome.Kept++
	r.note(i, c.code, c.message)
	r.leave(i, rec, r.isIntact(i))
}

// refuseRecord rejects record i's source. Outside of a write pipeline, where no producer waits, it is dropped.
func (r *run) refuseRecord(i int, c cause) {
	if r.pipeline.place != abi.PlaceWrite {
		r.discard(i, c)
		return
	}
	r.outcome.Rejected++
	r.fault(i, Fault{Outcome: c.outcome, Message: c.message})
	v := &r.out.Verdicts[r.source(i)]
	if v.Kind == Rejected {
		return // the first rejection is the one that is reported
	}
	r.out.refused = true
	*v = Verdict{Kind: Rejected, Code: c.code, Message: c.message, Stage: r.current.index}
}

// discard drops record i because of an error. Under on_error=pause, the caller of Run keeps it for a later run.
func (r *run) discard(i int, c cause) {
	paused := (r.current.policy == abi.OnErrorPause || c.limit) && !c.waived
	r.note(i, c.code, c.message)
	omitted := c.waived && r.pipeline.place == abi.PlaceView // as if filtered, so that queues and sinks pass it too
	r.fault(i, Fault{
		Outcome: c.outcome, Message: c.message, Discarded: !paused && !omitted, Paused: paused, Waived: c.waived, Limit: c.limit, Late: c.late,
	})
	if !omitted {
		r.out.Verdicts[r.source(i)].Discarded = true
	}
	switch {
	case c.outcome == OutcomeRejected:
		r.outcome.Rejected++
		if !paused && !c.waived {
			r.current.log.noteRejection(r.pipeline.now())
		}
	case !paused:
		r.outcome.Dropped++
	}
}

// deadLetter routes record i as the stage got it: earlier stages may have removed what must not be seen. It returns false
// when the topic cannot take the record, which is refused then.
func (r *run) deadLetter(i int, c cause, topic string) bool {
	s := r.current
	source := r.source(i)
	offset := int64(-1)
	if r.in.BaseOffset >= 0 {
		offset = r.in.BaseOffset + int64(r.in.Records[source].OffsetDelta)
	}
	letter := r.out.arena.Record(&r.from.records[i])
	letter.Headers = slices.Concat(letter.Headers, []record.RecordHeader{
		header(HeaderCode, strconv.Itoa(int(c.code))), header(HeaderMessage, c.message),
		header(HeaderStage, strconv.Itoa(s.index)), header(HeaderModule, s.label),
		header(HeaderTopic, r.in.Topic), header(HeaderPartition, strconv.Itoa(int(r.in.Partition))),
		header(HeaderOffset, strconv.FormatInt(offset, 10)),
	})
	if offset < 0 {
		letter.Headers = append(letter.Headers, header(HeaderIndex, strconv.Itoa(int(r.in.Records[source].OffsetDelta))))
	}
	letter.Headers = append(letter.Headers, s.letterHeaders...)
	if r.pipeline.place == abi.PlaceDerivation && !bytes.Equal(letter.Key, r.in.Records[source].Key) {
		letter.Headers = append(letter.Headers, header(HeaderRekeyed, "true"))
	}
	if err := r.mayLeave(i, letter, &Leaving{Topic: topic, Partition: abi.ByKey, DeadLetter: true}); err != nil {
		c.message += " (and the dead-letter topic: " + err.Error() + ")"
		if r.isWindowResult(i) {
			c.limit, c.message = true, c.message+"; create or correct the dead-letter topic and resume the derivation"
		}
		r.refuseRecord(i, c)
		return false
	}
	r.outcome.Routed++
	r.outcome.DeadLettered++
	r.note(i, c.code, c.message)
	r.fault(i, Fault{Outcome: OutcomeDeadLettered, Message: c.message})
	r.out.Routed = append(r.out.Routed, Emitted{Record: letter, Source: source, Topic: topic, Partition: abi.ByKey, DeadLetter: true})
	return true
}

func header(key, value string) record.RecordHeader {
	return record.RecordHeader{Key: []byte(key), Value: []byte(value)}
}
