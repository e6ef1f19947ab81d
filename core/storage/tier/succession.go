package tier

import (
	"context"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/objectstore"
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
			"store, so nothing is uploaded or deleted; stop this cluster, or run wasmill cluster take-over if the other one will never run again")
	case stored.FirstTerm < cluster.FirstTerm:
		return s.putJSON(ctx, successionName(cluster.Name), succession{FirstTerm: cluster.FirstTerm})
	}
	return nil
}

// Successor is a cluster that is about to take over.
type Successor struct {
	Directories []string // its own, and those of its ancestors
	Runs        []uint64 // Store.Run of its brokers
	Force       bool     // accept a directory that has objects but no claim
}

// Adoptable returns those of a successor's directories that have objects, and the directories of the clusters that have
// adopted one of them. It fails unless all other processes have stopped using them. The error is retriable while a claim
// has neither expired nor been renewed.
func (s *Store) Adoptable(ctx context.Context, by Successor) (origins []string, _ error) {
	if s.Objects == nil {
		return nil, errNoStore
	}
	if err := s.findOwnMark(ctx); err != nil {
		return nil, err
	}
	var unexpired error
	directories := slices.Clone(by.Directories)
	for i := 0; i < len(directories); i++ {
		origin := directories[i]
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
		if stored.AdoptedBy != "" && !slices.Contains(directories, stored.AdoptedBy) {
			directories = append(directories, stored.AdoptedBy)
		}
		until, err := s.claimedUntil(ctx, origin, by.Runs, by.Force || stored.AdoptedBy != "")
		if err != nil {
			return nil, err
		}
		if time.Now().Before(until) {
			unexpired = errcode.New(errcode.RequestTimedOut, "the original may still be running: its claim in %s of the tier "+
				"store lasts until %s", origin, until.Format(time.RFC3339))
		}
		origins = append(origins, origin)
	}
	return origins, unexpired
}

// claimedUntil returns when the claims of other processes than runs expire. It fails if one has been renewed since the
// last call.
func (s *Store) claimedUntil(ctx context.Context, directory string, runs []uint64, mayLackClaims bool) (until time.Time, _ error) {
	unlock, err := s.claim.lock(ctx)
	if err != nil {
		return until, err
	}
	defer unlock()
	claims, err := s.list(ctx, path.Join(directory, claimsDir), 0)
	claims = slices.DeleteFunc(claims, func(o objectstore.Object) bool { return strings.HasSuffix(o.Name, objectstore.TempSuffix) })
	if err == nil && len(claims) == 0 && !mayLackClaims {
		return until, errcode.New(errcode.DirectoryCopied, "cannot verify that the original has stopped, because it has no claim "+
			"in %s of the tier store, as in release 0.4.0; make sure that it will never run again, then add --force", directory)
	}
	for _, o := range claims {
		var stored claimObject
		if _, err := s.getJSON(ctx, o.Name, &stored); err != nil {
			return until, err
		}
		if slices.Contains(runs, stored.Run) || !time.Now().Before(stored.Until) {
			continue
		}
		if before, ok := s.claim.seen[o.Name]; ok && before != stored.token {
			clear(s.claim.seen)
			return until, errcode.New(errcode.DirectoryCopied, "the original or another copy is running, because it renews the "+
				"object %s in the tier store; stop it, and retry", o.Name)
		}
		s.claim.seen[o.Name] = stored.token
		if stored.Until.After(until) {
			until = stored.Until
		}
	}
	return until, err
}

// TookOver withdraws the errors of all rounds that have begun so far. They would still demand the take-over.
func (s *Store) TookOver() { s.takeOvers.Add(1) }

// Adopt locks an origin out of its directory.
func (s *Store) Adopt(ctx context.Context, own, origin string) error {
	return s.putJSON(ctx, successionName(origin), succession{AdoptedBy: own})
}
