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

func markName(cluster string, mark uint64) string { return fmt.Sprintf("%s/store-%x", cluster, mark) }

// PutMark writes a cluster's mark.
func (s *Store) PutMark(ctx context.Context, cluster string, mark uint64) error {
	return s.putDurably(ctx, markName(cluster, mark), []byte("Wasmill uploads only to a store that has this object.\n"))
}

// checkMark fails unless this broker's store is the cluster's. The first broker that asks marks its own.
func (s *Store) checkMark(ctx context.Context, cluster Cluster) error {
	if s.Objects == nil {
		return errNoStore
	}
	mark, err := cluster.Mark(ctx, 0)
	if err == nil && mark == 0 {
		own := 1 + rand.Uint64N(1<<52)
		if err = s.PutMark(ctx, cluster.Name, own); err == nil {
			mark, err = cluster.Mark(ctx, own)
		}
		if err == nil && mark != own { // another broker came first
			_ = s.Objects.Delete(ctx, markName(cluster.Name, own)) // it means nothing if it stays
		}
	}
	if err != nil {
		return err
	}
	return s.findMark(ctx, markName(cluster.Name, mark))
}

// findOwnMark fails if the cluster has a mark that this broker's store lacks.
func (s *Store) findOwnMark(ctx context.Context) error {
	if s.Mark != nil {
		if cluster, mark := s.Mark(); mark != 0 {
			return s.findMark(ctx, markName(cluster, mark))
		}
	}
	return nil
}

func (s *Store) findMark(ctx context.Context, name string) error {
	_, err := s.Objects.Get(ctx, nil, name, 1)
	if errors.Is(err, fs.ErrNotExist) {
		s.readErrors.Add(1)
		return errcode.New(errcode.TierUnavailable, "%s is not this cluster's tier store, because it lacks the object %s, so nothing is "+
			"uploaded or read; correct --tier-store or mount the store, or create that object if this store replaces a lost one", s.Objects.Location, name)
	}
	return failed(ctx, &s.readErrors, err)
}
