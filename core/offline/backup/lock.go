package backup

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/storage/objectstore"
)

// Pruning must not delete a chunk that a running backup counts on. Each side writes a lock and then looks for one of
// the other kind, so at least one of them sees the other.
const (
	backupLock = "backup"
	pruneLock  = "prune"

	renewLockEvery = 30 * time.Second
	// lockValidity is how long the owner trusts a lock that it has not renewed. Others ignore it after lockExpiry.
	lockValidity = 3 * time.Minute
	lockExpiry   = 5 * time.Minute
	// cleanupWait bounds the removal of a lock or session after the command has ended.
	cleanupWait = 5 * time.Second
)

// ErrLocked means that a backup and a prune would overlap.
var ErrLocked = errors.New("the backup location is locked")

type lock struct {
	store   *objectstore.Store
	name    string
	renewed atomic.Int64 // Unix ns; the wall clock also counts the time for which the machine was suspended
	stop    func()
}

// acquire takes a lock of a kind, unless there is one of the excluded kind.
func acquire(ctx context.Context, s *objectstore.Store, kind, excluded string) (*lock, error) {
	l := &lock{store: s, name: locksDir + "/" + rand.Text() + "." + kind}
	if err := l.renew(ctx); err != nil {
		return nil, err
	}
	l.stop = repeat(ctx, renewLockEvery, func(ctx context.Context) {
		if l.check() == nil {
			_ = l.renew(ctx) // check reports a lock that was not renewed for too long
		}
	})
	if err := l.exclude(ctx, excluded); err != nil {
		l.release(ctx)
		return nil, err
	}
	return l, nil
}

func (l *lock) renew(ctx context.Context) error {
	now := time.Now()
	err := l.store.Put(ctx, l.name, nil) // empty, so that pruning works on a full disk
	if err == nil {
		l.renewed.Store(now.UnixNano())
	}
	return err
}

// exclude compares ages with the own lock, so that only the store's clock matters.
func (l *lock) exclude(ctx context.Context, kind string) error {
	locks, err := l.store.List(ctx, locksDir, 0)
	if err != nil {
		return err
	}
	own := slices.IndexFunc(locks, func(o objectstore.Object) bool { return o.Name == l.name })
	if own < 0 {
		return fmt.Errorf("%s does not list an object that was just written; use a store with consistent listings",
			l.store.Location)
	}
	for _, o := range locks {
		if locks[own].Modified.Sub(o.Modified) > lockExpiry {
			_ = l.store.Delete(ctx, o.Name) // it is ignored either way
		} else if strings.TrimPrefix(path.Ext(o.Name), ".") == kind {
			return fmt.Errorf("%w: a %s is running (%s); retry later. The lock of a killed command expires after %v",
				ErrLocked, kind, o.Name, lockExpiry)
		}
	}
	return nil
}

// check fails if others may consider the lock expired.
func (l *lock) check() error {
	if time.Since(time.Unix(0, l.renewed.Load())) > lockValidity {
		return fmt.Errorf("the lock in %s could not be renewed in time; run the command again", l.store.Location)
	}
	return nil
}

func (l *lock) release(ctx context.Context) {
	l.stop()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupWait)
	defer cancel()
	_ = l.store.Delete(ctx, l.name) // otherwise it expires
}

// repeat calls f at an interval until stop returns.
func repeat(ctx context.Context, every time.Duration, f func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for {
			select {
			case <-time.After(every):
				f(ctx)
			case <-ctx.Done():
				return
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}
