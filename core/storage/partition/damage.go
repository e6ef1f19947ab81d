package partition

import (
	"context"
	"errors"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/replica"
	"github.com/wasmill/wasmill/raftstore/group"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/snapshot"
)

// IsDamage reports whether Open failed because of what lies in the partition's own directory, which
// concerns this partition alone, and not for want of space, permissions or the like.
func IsDamage(err error) bool {
	var corruption *log.CorruptionError
	if errors.As(err, &corruption) {
		return true
	}
	for _, damage := range []error{replica.ErrLogShort, ErrState, snapshot.ErrCorrupt} {
		if errors.Is(err, damage) {
			return true
		}
	}
	return group.IsDamage(err)
}

// DamageError is the answer to reads of a partition that could not be opened because of cause, which is
// damage. Who opened it opens it again when its files have changed.
func DamageError(name string, cause error) *errcode.Error {
	return errcode.New(errcode.CorruptMessage, "partition %s is damaged and unavailable: %w; verify its log and "+
		"restore its files from a backup; it is reopened when the files change", name, cause).
		InStorage()
}

// Damage is what a read has found wrong with the files of this open replica; nil for nothing.
func (r *reader) Damage() error {
	if err := r.members.Failure(); err != nil && IsDamage(err) {
		return err
	}
	if damage := r.damage.Load(); damage != nil {
		return damage
	}
	return nil
}

// noteDamage reports whether an error of the log is damage, and remembers it for Damage, which starts the repair. Every
// read of an open log must pass its errors here, except Raft's, which stop the replica.
func (r *reader) noteDamage(err error) bool {
	damage, ok := errors.AsType[*log.CorruptionError](err)
	if ok && r.damage.Swap(damage) == nil {
		r.logger.Error("found damage in the log", "error", damage)
	}
	return ok
}

// Sound reports whether other replicas may rely on this one: it runs, no damage is known, and it is not being rebuilt.
func (p *Partition) Sound() bool {
	return p.life.now() == serving && p.reader.Damage() == nil && p.replica.MayVote()
}

// AwaitsLog reports whether a running replica cannot vote yet, because it is still copying records that it has lost.
func AwaitsLog(p *Partition) bool { return p.life.now() == serving && !p.replica.MayVote() }

// verifyBytes is how much Verify reads at a time.
const verifyBytes = 1 << 20

// Verify reads all committed records of the local log, which checks their checksums; Damage has the result. pace, unless it is nil, is called
// with the size of each read and may wait. The errors are those of Fetch and pace, and ctx's. Safe for concurrent use.
func (r *reader) Verify(ctx context.Context, pace func(ctx context.Context, bytes int) error) error {
	known, end := r.damage.Load(), r.marks.highWatermark.Load() // Fetch would stop at an open transaction
	for f := (Fetched{Next: r.localStart()}); f.Next < end; f.Batches = f.Batches[:0] {
		if !r.life.beginRead() {
			return r.members.refusal("verify "+r.name, r.life.now())
		}
		_, err := r.readLog(&f, end, verifyBytes)
		r.life.readers.RUnlock()
		if start := r.localStart(); start > f.Next { // retention overtook the read
			f.Next, err = start, nil
		}
		if err == nil && pace != nil {
			err = pace(ctx, len(f.Batches))
		}
		if err := errors.Join(err, ctx.Err()); err != nil {
			return err
		}
	}
	r.damage.CompareAndSwap(known, nil) // the damaged segment has been dropped or restored
	return nil
}
