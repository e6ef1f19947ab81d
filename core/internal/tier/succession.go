package tier

import (
	"context"
	"path"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/internal/objectstore"
)

// succession is the content of the object that locks a replaced cluster out of its directory.
type succession struct {
	// FirstTerm is the greatest Cluster.FirstTerm so far. The brokers that a recovery has left out have a lower one.
	FirstTerm uint64 `json:"first_term,omitempty"`
	AdoptedBy string `json:"adopted_by,omitempty"` // a Cluster.Name
}

func successionName(cluster string) string { return path.Join(cluster, "store-succession") }

// checkSuccession fails if another cluster has replaced this one. A recovered cluster records itself.
func (s *Store) checkSuccession(ctx context.Context, cluster Cluster) error {
	var stored succession
	_, err := s.getJSON(ctx, successionName(cluster.Name), &stored)
	switch {
	case err != nil:
		return err
	case stored.AdoptedBy != "" || stored.FirstTerm > cluster.FirstTerm:
		return errcode.New(errcode.DirectoryCopied, "a restored or recovered cluster has taken over this cluster's objects in the tier "+
			"store, so nothing is uploaded or deleted; to continue separately, restart with a file RESTORED in each data directory")
	case stored.FirstTerm < cluster.FirstTerm:
		return s.putJSON(ctx, successionName(cluster.Name), succession{FirstTerm: cluster.FirstTerm})
	}
	return nil
}

// Adoptable returns the ancestors of a cluster that have objects in the store. It fails if one of them is running, or
// belongs to another of their copies. Without force, it also fails for one that has no claims.
func (s *Store) Adoptable(ctx context.Context, cluster Cluster, ancestors []string, force bool) (origins []string, _ error) {
	if s.Objects == nil {
		return nil, errNoStore
	}
	if err := s.Check(ctx, cluster); err != nil {
		return nil, err
	}
	for _, origin := range ancestors {
		objects, err := s.list(ctx, origin, 1)
		if err != nil {
			return nil, err
		}
		if len(objects) == 0 {
			continue
		}
		var stored succession
		if _, err := s.getJSON(ctx, successionName(origin), &stored); err != nil {
			return nil, err
		}
		if by := stored.AdoptedBy; by != "" && by != cluster.Name && !slices.Contains(ancestors, by) {
			return nil, errcode.New(errcode.DirectoryCopied, "the cluster with the directory %s has already adopted the objects in %s; "+
				"if it is gone, delete the object %s and retry", by, origin, successionName(origin))
		}
		if err := s.checkStopped(ctx, origin, force || stored.AdoptedBy != ""); err != nil {
			return nil, err
		}
		origins = append(origins, origin)
	}
	return origins, nil
}

// checkStopped fails if a broker of a cluster has renewed its claim recently.
func (s *Store) checkStopped(ctx context.Context, cluster string, mayLackClaims bool) error {
	claims, err := s.list(ctx, path.Join(cluster, claimsDir), 0)
	claims = slices.DeleteFunc(claims, func(o objectstore.Object) bool { return strings.HasSuffix(o.Name, objectstore.TempSuffix) })
	if err == nil && len(claims) == 0 && !mayLackClaims {
		return errNoClaim(cluster)
	}
	for _, o := range claims {
		var stored claimObject
		if _, err := s.getJSON(ctx, o.Name, &stored); err != nil {
			return err
		}
		if err := stored.checkExpired(o.Name); err != nil {
			return err
		}
	}
	return err
}

// Adopt locks an origin out of its directory.
func (s *Store) Adopt(ctx context.Context, own, origin string) error {
	return s.putJSON(ctx, successionName(origin), succession{AdoptedBy: own})
}
