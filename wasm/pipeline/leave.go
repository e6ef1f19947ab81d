package pipeline

import (
	"bytes"
	"errors"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/abi"
)

var errKeyChanged = errors.New("the module changed the key, although the stage has keeps_keys")

// check reports why the actions on record i cannot be followed although they keep the rules of the ABI. It returns the
// record as it is kept, or nil when it is not.
func (r *run) check(i int, group []abi.Action) (own *record.Record, why error) {
	for k := range group {
		a := &group[k]
		rec, l := a.Record, Leaving{Topic: a.Topic, Partition: a.Partition}
		if a.Kind == abi.Keep {
			own, l.Intact = &r.from.records[i], r.isIntact(i)
			if r.last && r.asks(&l) {
				own = r.out.arena.Record(own) // as it may be changed
			}
			rec = own
		} else if err := r.encode(i, rec, a.Topic != "", r.call.Framed && !a.Frame); err != nil {
			return nil, err
		} else if r.current.keepsKeys && a.Topic == "" && !bytes.Equal(rec.Key, r.from.records[i].Key) {
			return nil, errKeyChanged
		}
		if r.showsKeys() && !r.isTimed(i) {
			if err := r.showKeys(Rekeying{Source: r.source(i), Old: &r.from.records[i], New: rec}); err != nil {
				return nil, err
			}
		}
		if a.Topic == "" && !r.last {
			continue
		}
		if a.Topic != "" {
			if err := r.current.routable(a.Topic); err != nil {
				return nil, err
			}
		}
		if err := r.mayLeave(i, rec, &l); err != nil {
			return nil, err
		}
	}
	return own, nil
}

func (r *run) showsKeys() bool {
	return r.current.checkRekey != nil || r.current.rekeys && r.in.Rekey != nil
}

func (r *run) showKeys(change Rekeying) error {
	if check := r.current.checkRekey; check != nil {
		return check(r.ctx, change)
	}
	return r.in.Rekey(change)
}

// asks reports whether somebody wants to know of a record that leaves the pipeline.
func (r *run) asks(l *Leaving) bool {
	return r.in.Leave != nil && !(r.in.MayStay && l.Intact && l.Topic == "")
}

// mayLeave asks whether rec, which comes of record i, may leave the pipeline as l says. rec may be changed.
func (r *run) mayLeave(i int, rec *record.Record, l *Leaving) error {
	if r.aborted != nil || !r.asks(l) {
		return r.aborted
	}
	to := &r.leaving // copying l whole would stall the processor, which has just written its fields
	to.Topic, to.Partition, to.Intact = l.Topic, l.Partition, l.Intact
	to.DeadLetter, to.Recalled = l.DeadLetter, l.Recalled
	to.Record, to.Source, to.Last = rec, r.source(i), r.last
	return r.noteAbort(r.in.Leave(&r.leaving))
}

// leave passes a record on to the next stage, or out of the pipeline.
func (r *run) leave(i int, rec *record.Record, intact bool) {
	source := r.source(i)
	if r.out.Verdicts[source].Kind == Rejected {
		return // nothing of the source will be written
	}
	if r.last {
		r.out.addOwn(rec, source, intact)
		r.raise(i, OutcomeStored)
		return
	}
	if r.state != nil {
		r.to.timed = append(r.to.timed, r.isTimed(i))
	}
	if r.narrows() || r.out.decoding.indexer != nil {
		r.to.parsed = append(r.to.parsed, r.out.parses.results[i])
	}
	r.to.intact = append(r.to.intact, intact)
	r.to.records = appendRecord(r.to.records, rec)
	r.to.sources = append(r.to.sources, int32(source))
}
