package partition

import (
	"errors"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/replica"
	"github.com/wasmill/wasmill/raftstore/log"
)

// LeaderEpoch returns the leader epoch of the last entry in the replica's log. No record that was read before the call
// has a greater epoch. If records are lost, those that take their offsets have a greater epoch.
func LeaderEpoch(p *Partition) int32 { return p.reader.leaderEpoch() }

func (r *reader) leaderEpoch() int32 { return int32(uint32(log.LastTerm(r.log))) }

// CurrentEpoch returns the leader epoch of the next record that this broker appends as the leader. Unlike LeaderEpoch,
// it does not rise with the first write to a single replica, which would fence the Kafka clients that wait for it.
func CurrentEpoch(p *Partition) int32 { return p.reader.currentEpoch() }

func (r *reader) currentEpoch() int32 {
	return int32(uint32(max(log.LastTerm(r.log), replica.SoleTerm(r.replica))))
}

// ValidateOffset checks the position of a consumer that has read only records of at most the given leader epoch. It
// returns offset if the log still has that history. Otherwise it returns the lower offset at which the log diverges:
// the first record of a later epoch, or the end of the log. Compare Kafka's OffsetForLeaderEpoch (KIP-320).
func ValidateOffset(p *Partition, epoch int32, offset int64) (int64, error) {
	return p.reader.validateOffset(epoch, offset)
}

func (r *reader) validateOffset(epoch int32, offset int64) (int64, error) {
	if !r.life.beginRead() {
		return 0, r.members.refusal("fetch "+r.name, r.life.now())
	}
	defer r.life.readers.RUnlock()
	valid := min(offset, r.marks.highWatermark.Load())
	// Binary search. The first probe is the record before the position, which usually decides.
	low, high := r.marks.logStart.Load(), valid
	if end, found := r.machine.manifest().EpochEnd(epoch); found {
		return min(valid, max(end, low)), nil
	}
	for at := high - 1; low < high; at = low + (high-low)/2 {
		data, err := r.log.Read(nil, at, valid, 1)
		switch batch := record.Batch(data); {
		case errors.Is(err, log.ErrOffsetOutOfRange), r.noteDamage(err): // the record cannot be delivered anyway
			low = at + 1
		case err != nil:
			return 0, r.readError(at, err)
		case len(data) == 0: // removed by compaction
			high = at
		case batch.LeaderEpoch() > epoch:
			high, valid = at, batch.BaseOffset()
		default:
			low = batch.NextOffset()
		}
	}
	return valid, nil
}

// epochAt implements Reader.EpochAt.
func (r *reader) epochAt(offset int64) (int32, error) {
	if !r.life.beginRead() {
		return 0, r.members.refusal("fetch "+r.name, r.life.now())
	}
	defer r.life.readers.RUnlock()
	current, end := r.currentEpoch(), r.marks.highWatermark.Load()
	if offset >= end {
		return current, nil
	}
	data, err := r.log.Read(nil, offset, end, 1)
	if errors.Is(err, log.ErrOffsetOutOfRange) {
		if epoch, ok := r.machine.manifest().EpochAt(offset); ok {
			return epoch, nil
		}
	}
	switch {
	case errors.Is(err, log.ErrOffsetOutOfRange), r.noteDamage(err): // a fetch will report it
		return current, nil
	case err != nil:
		return 0, r.readError(offset, err)
	case len(data) == 0:
		return current, nil
	}
	return record.Batch(data).LeaderEpoch(), nil
}
