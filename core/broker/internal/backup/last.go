package backup

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"path"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/task/backoff"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

const (
	lastFile = "last-backup.json"
	// exchangeLastEvery is how soon a broker that was away, or is new, learns of the last backup.
	exchangeLastEvery = 15 * time.Second
	// maxClockSkew is how far in the future the cut of a backup may lie.
	maxClockSkew = 5 * time.Minute
)

// lastBackup is the time of the cut of the newest complete backup. Each broker keeps it in a file of its own and not in
// the metadata, so it needs no format version. Safe for concurrent use.
type lastBackup struct {
	fs     vfs.FS
	file   string
	logger *slog.Logger

	takenAt atomic.Int64 // Unix ms; 0 for none; written under mu
	mu      sync.Mutex   // covers saved and the file; a leaf lock
	saved   int64
}

func (l *lastBackup) open(fsys vfs.FS, dir string, logger *slog.Logger) {
	l.fs, l.file, l.logger = fsys, path.Join(dir, lastFile), logger
	stored, err := l.load()
	if err == nil {
		l.saved = stored.TakenAt.UnixMilli()
		l.takenAt.Store(l.saved)
	} else if !errors.Is(err, fs.ErrNotExist) {
		logger.Warn("cannot read the time of the last backup; the next backup replaces the file", "file", l.file, "error", err)
	}
}

func (l *lastBackup) load() (stored api.BackupCompletion, _ error) {
	text, err := vfs.ReadFile(l.fs, l.file)
	if err == nil {
		err = json.Unmarshal(text, &stored)
	}
	return stored, err
}

// get returns the zero time if no backup is known. It ignores a time from a wrong clock, which would otherwise hide the
// age of all later backups.
func (l *lastBackup) get() time.Time {
	if ms := l.takenAt.Load(); ms > 0 && time.Until(time.UnixMilli(ms)) < maxClockSkew {
		return time.UnixMilli(ms).UTC()
	}
	return time.Time{}
}

// advance records a backup unless a newer one is known, and returns the newest.
func (l *lastBackup) advance(takenAt time.Time) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	if takenAt.After(l.get()) && time.Until(takenAt) < maxClockSkew {
		l.takenAt.Store(takenAt.UnixMilli())
	}
	newest := l.get()
	if newest.IsZero() || newest.UnixMilli() == l.saved {
		return newest
	}
	data, err := json.Marshal(api.BackupCompletion{TakenAt: newest})
	if err == nil {
		err = vfs.ReplaceFileSynced(l.fs, l.file, data)
	}
	l.saved = newest.UnixMilli()
	if err != nil {
		l.logger.Warn("cannot save the time of the last backup; its age may be wrong after a restart", "error", err)
	}
	return newest
}

// Last returns the time of the cut of the newest complete backup, or the zero time.
func (svc *Service) Last() time.Time { return svc.last.get() }

// Complete records that a backup was stored. Brokers that cannot be reached learn of it later.
func (svc *Service) Complete(ctx context.Context, c api.BackupCompletion) error {
	if c.TakenAt.UnixMilli() <= 0 || time.Until(c.TakenAt) >= maxClockSkew {
		return errcode.New(errcode.InvalidRequest, "taken_at is missing, invalid or in the future; send that of the backup's session")
	}
	svc.last.advance(c.TakenAt)
	svc.exchangeLast(ctx)
	return nil
}

func (svc *Service) exchangeLast(ctx context.Context) {
	responses, _ := svc.broadcast(ctx, svc.Directory.Others(), message{Step: stepLast, Last: svc.Last()}, pingWait)
	for _, response := range responses {
		var theirs time.Time
		if json.Unmarshal(response, &theirs) == nil {
			svc.last.advance(theirs)
		}
	}
}

// followLast exchanges the time of the last backup with the other brokers until ctx ends.
func (svc *Service) followLast(ctx context.Context) {
	for retries := backoff.New(100*time.Millisecond, exchangeLastEvery); ctx.Err() == nil; retries.Wait(ctx.Done()) {
		svc.exchangeLast(ctx)
	}
}
