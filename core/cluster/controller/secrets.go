package controller

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/raftstore/boltlog"
	"github.com/wasmill/wasmill/raftstore/snapshot"
)

const (
	erasePause = time.Second // before each step of an erasure
	// eraseWarnAfter is the number of steps after which an unfinished erasure is logged.
	eraseWarnAfter = 30
)

// ErasingSecrets reports whether this broker's files may still hold an earlier form of a secret that Image has changed.
func (c *Controller) ErasingSecrets() bool {
	return c.machine.secretsErased.Load() < c.machine.secretsChanged.Load()
}

// secretEraser removes deleted and replaced secrets from this broker's metadata files, including the plaintext or old
// ciphertext of a re-encrypted one. It derives its work from the files, so a restart resumes it.
type secretEraser struct {
	machine   *machine
	log       *boltlog.Log
	snapshots *snapshot.Store
	propose   func(context.Context, metadata.Command) (metadata.Result, error)
	logger    *slog.Logger
}

func (e secretEraser) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-e.machine.secrets:
		}
		for steps, done := 1, false; !done; steps++ {
			select {
			case <-ctx.Done():
				return
			case <-time.After(erasePause):
			}
			var err error
			current := e.machine.image.Load()
			if done, err = e.step(ctx, current); done {
				e.machine.secretsErased.Store(current.Version())
			} else if steps == eraseWarnAfter {
				e.logger.Warn("a deleted secret may remain in the metadata files; retrying", "error", err)
			}
		}
	}
}

// step moves the erasure on. The log is trimmed only once two snapshots cover the obsolete entries, so that one damaged
// snapshot still costs nothing.
func (e secretEraser) step(ctx context.Context, current *metadata.Image) (done bool, err error) {
	first, last, err := e.bounds()
	if err != nil {
		return false, err
	}
	through, err := e.lastObsoleteEntry(current, first, last)
	if err != nil {
		return false, err
	}
	snapshots, obsolete, err := e.checkSnapshots(current)
	if err != nil {
		return false, err
	}
	if obsolete || through > 0 && (len(snapshots) < retainedSnapshots || snapshots[len(snapshots)-1].Index < through) {
		if len(snapshots) > 0 && snapshots[0].Index >= e.machine.applied.Load() {
			// A further snapshot needs a further entry. This command changes nothing.
			_, err = e.propose(ctx, metadata.AgreeVersion{Version: current.AgreedVersion()})
		}
		notify(e.machine.due)
		return false, err
	}
	if through > 0 {
		if err := e.log.DeleteRange(first, through); err != nil {
			return false, err
		}
	}
	err = e.log.EraseDeleted()
	return err == nil, err
}

func (e secretEraser) bounds() (first, last uint64, err error) {
	if first, err = e.log.FirstIndex(); err == nil {
		last, err = e.log.LastIndex()
	}
	return first, last, err
}

// lastObsoleteEntry returns the index of the last entry with a value that its secret does not have, or 0.
func (e secretEraser) lastObsoleteEntry(current *metadata.Image, first, last uint64) (uint64, error) {
	for index := last; index >= max(first, 1); index-- {
		var entry raft.Log
		if err := e.log.GetLog(index, &entry); err != nil {
			return 0, err
		}
		if entry.Type != raft.LogCommand {
			continue
		}
		decoded, err := metadata.DecodeEntry(entry.Data)
		if err != nil {
			return 0, err
		}
		if put, ok := decoded.Command.(metadata.PutSecret); ok && isObsolete(current, put.Name, put.Value, put.Ciphertext) {
			return index, nil
		}
	}
	return 0, nil
}

// checkSnapshots lists the snapshots, newest first, and reports whether one has an obsolete secret.
func (e secretEraser) checkSnapshots(current *metadata.Image) (all []*raft.SnapshotMeta, obsolete bool, err error) {
	if all, err = e.snapshots.List(); err != nil {
		return nil, false, err
	}
	for _, meta := range all {
		_, r, err := e.snapshots.Open(meta.ID)
		if err != nil {
			return nil, false, err
		}
		image, err := readImage(r)
		if err := errors.Join(err, r.Close()); err != nil {
			return nil, false, err
		}
		obsolete = obsolete || slices.ContainsFunc(image.Access().Secrets(), func(s *metadata.Secret) bool {
			return isObsolete(current, s.Name, s.Value, s.Ciphertext)
		})
	}
	return all, obsolete, nil
}

func isObsolete(current *metadata.Image, name, value, ciphertext string) bool {
	secret := current.Access().Secret(name)
	return secret == nil || secret.Value != value || secret.Ciphertext != ciphertext
}
