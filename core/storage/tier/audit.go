package tier

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
)

// auditor finds the missing and truncated objects of a partition before a reader needs them.
type auditor struct {
	remote *Remote
	dueAt  time.Time // zero before the first round
	lost   *Extent   // the first object that the last audit could not read
}

// run compares the manifest with a listing when that is due. It returns the error of a lost object in every round, until
// the object is restored or its records are deleted.
func (a *auditor) run(ctx context.Context, cluster Cluster, s State) error {
	if a.lost != nil {
		if held, _ := a.remote.holds(ctx, s.Manifest, a.lost.Object); held && a.lost.To > s.LogStart {
			if _, err := a.remote.download(ctx, s.Manifest, *a.lost); err != nil {
				return err
			}
		}
		a.lost = nil
	} else if a.dueAt.IsZero() && cluster.AuditEvery > 0 {
		a.dueAt = time.Now().Add(rand.N(cluster.AuditEvery)) // partitions take turns
	}
	if a.dueAt.IsZero() || time.Now().Before(a.dueAt) || len(s.Extents) == 0 {
		return nil
	}
	sizes := map[string]int64{}
	for _, owner := range s.Owners {
		objects, err := a.remote.store.list(ctx, a.remote.dir(owner.Cluster), 0)
		if err != nil {
			return err
		}
		for _, o := range objects {
			sizes[o.Name] = o.Size
		}
	}
	err := a.compare(ctx, s, s.Extents, sizes)
	if err == nil {
		a.dueAt = time.Now().Add(cluster.AuditEvery * time.Duration(1+len(sizes)/pageObjects))
	}
	return err
}

// compare reads only the indexes of other objects, and the objects that the listing lacks.
func (a *auditor) compare(ctx context.Context, s State, extents []Extent, sizes map[string]int64) error {
	for _, e := range from(extents, s.LogStart) {
		if e.Level <= levelObject && sizes[a.remote.objectName(s.Manifest, e)] >= e.Position+int64(e.Length) {
			continue
		}
		index, err := a.remote.download(ctx, s.Manifest, e)
		if errcode.Is(err, errcode.CorruptMessage) {
			a.lost = &e
		}
		if err == nil && e.Level > levelObject {
			err = a.compare(ctx, s, index.children, sizes)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
