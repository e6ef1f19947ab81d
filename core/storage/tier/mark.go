package tier

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"

	"github.com/wasmill/wasmill/core/errcode"
)

// A cluster's store has a mark: an object whose name the metadata records. A broker uploads only to a store that has it,
// so it loses nothing in another bucket or below an empty mount point.

// Mark identifies the store of a cluster.
type Mark struct {
	Cluster string // a Cluster.Name
	Number  uint64
}

func (m Mark) name() string { return fmt.Sprintf("%s/store-%x", m.Cluster, m.Number) }

// PutMark writes a cluster's mark.
func (s *Store) PutMark(ctx context.Context, cluster string, mark uint64) error {
	return s.putDurably(ctx, Mark{cluster, mark}.name(), []byte("Wasmill uploads only to a store that has this object.\n"))
}

// Check fails unless this broker can use the store. It writes nothing until the cluster has a mark or has inherited one.
func (s *Store) Check(ctx context.Context, cluster Cluster) error {
	if len(s.Marks()) == 0 {
		_, err := s.list(ctx, cluster.Name, 1)
		return err
	}
	if err := s.findOwnMark(ctx); err != nil {
		return err
	}
	return s.prove(ctx, cluster)
}

// checkMark fails unless this broker's store is the cluster's, and the broker may write to it. The first broker that asks
// marks its own store.
func (s *Store) checkMark(ctx context.Context, cluster Cluster) error {
	if s.Objects == nil {
		return errNoStore
	}
	mark, err := cluster.Mark(ctx, 0)
	if err == nil && mark == 0 {
		mark, err = s.setMark(ctx, cluster)
	}
	if err == nil {
		err = s.findMark(ctx, Mark{cluster.Name, mark})
	}
	if err != nil {
		return err
	}
	return s.prove(ctx, cluster)
}

func (s *Store) setMark(ctx context.Context, cluster Cluster) (mark uint64, err error) {
	if s.claim != nil {
		err = s.claim.Original()
	}
	if err == nil {
		err = s.findOwnMark(ctx) // new objects must be in the same store as the inherited ones
	}
	own := Mark{cluster.Name, 1 + rand.Uint64N(1<<52)}
	if err == nil {
		err = s.PutMark(ctx, own.Cluster, own.Number)
	}
	if err == nil {
		mark, err = cluster.Mark(ctx, own.Number)
	}
	if err == nil && mark != own.Number { // another broker came first
		_ = s.Objects.Delete(ctx, own.name()) // it means nothing if it stays
	}
	return mark, err
}

// findOwnMark fails if there are Options.Marks, and this broker's store has none of them.
func (s *Store) findOwnMark(ctx context.Context) (err error) {
	if s.Marks == nil {
		return nil
	}
	for _, mark := range s.Marks() {
		if err = s.findMark(ctx, mark); err == nil {
			break
		}
	}
	return err
}

func (s *Store) findMark(ctx context.Context, mark Mark) error {
	_, err := s.Objects.Get(ctx, nil, mark.name(), 1)
	if errors.Is(err, fs.ErrNotExist) {
		s.readErrors.Add(1)
		return errcode.New(errcode.TierUnavailable, "%s is not this cluster's tier store, because it lacks the object %s, so nothing is "+
			"uploaded or read; correct --tier-store or mount the store, or create that object if this store replaces a lost one", s.Objects.Location, mark.name())
	}
	return failed(ctx, &s.readErrors, err)
}
