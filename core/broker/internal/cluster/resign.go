package cluster

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/replica"
)

const (
	// transferTimeout is how long the successor of a leader that resigns may take to catch up.
	transferTimeout = 2 * time.Second
	// maxTransfers bounds the concurrent leadership transfers.
	maxTransfers = 64
)

// ledGroup is a Raft group that this broker leads.
type ledGroup struct {
	name   string
	topic  string // empty for the metadata
	voters []string
	// heirs are the other brokers that vote or are about to, in the order in which they are offered the leadership.
	heirs    []string
	transfer func(context.Context, raft.ServerID) error
}

// ledGroups yields the groups that this broker leads, the metadata first.
func (svc *Succession) ledGroups(yield func(ledGroup) bool) {
	ms := svc.Member
	image := ms.Meta.Image()
	if ms.Meta.Leader() == ms.ID {
		g := ledGroup{name: "metadata", voters: ms.Meta.Voters(), transfer: ms.Meta.TransferLeadership}
		for _, b := range image.Brokers() {
			// A sole voter in maintenance mode passes its vote on; see placement.Voters.
			if b.ID != string(ms.ID) && (slices.Contains(g.voters, b.ID) || len(g.voters) == 1 && !b.Draining) {
				g.heirs = append(g.heirs, b.ID)
			}
		}
		if !yield(g) {
			return
		}
	}
	for t := range svc.Catalog.States {
		for i := range t.Places {
			at := &t.Places[i]
			// Raft knows of a new leadership before the replica does, and also of its end.
			if at.Replica == nil || at.Replica.Failure() != nil || at.Replica.Leader() != ms.ID && !at.Replica.Leads() {
				continue
			}
			g := ledGroup{at.Name, t.Name, votersOf(at.Replica.Members()), heirsOf(at, string(ms.ID)), at.Replica.TransferLeadership}
			if !yield(g) {
				return
			}
		}
	}
}

func votersOf(members []replica.Member) (ids []string) {
	for _, m := range members {
		if m.Voter {
			ids = append(ids, string(m.ID))
		}
	}
	return ids
}

// heirsOf puts the replicas that a move removes last. If only this broker's replica remains, they would hand the leadership
// back, so there is no heir.
func heirsOf(at *catalog.Place, self string) []string {
	var staying, leaving []string
	wanted := at.Assignment.Wanted()
	for _, id := range slices.Concat(successors(at), wanted) {
		switch {
		case id == self || slices.Contains(staying, id):
		case slices.Contains(wanted, id):
			staying = append(staying, id)
		default:
			leaving = append(leaving, id)
		}
	}
	if len(staying) == 0 {
		return nil
	}
	return append(staying, leaving...)
}

// InMaintenance reports whether a broker is in maintenance mode.
func (svc *Succession) InMaintenance(id raft.ServerID) bool {
	b := svc.Member.Meta.Image().Broker(string(id))
	return b != nil && b.Maintenance
}

// HandOver is the first step of a shutdown while a broker is in maintenance mode. It transfers this broker's leaderships
// before the later steps offer them to any replica.
func (svc *Succession) HandOver(ctx context.Context, logger *slog.Logger) {
	if metadata.InMaintenance(svc.Member.Meta.Image().Brokers()) != "" {
		ctx, cancel := context.WithTimeout(ctx, catalog.HandOverTimeout)
		defer cancel()
		svc.resign(ctx, logger)
	}
}

// resign transfers each leadership to the first of its candidates that has caught up.
func (svc *Succession) resign(ctx context.Context, logger *slog.Logger) {
	var transfers errgroup.Group
	transfers.SetLimit(maxTransfers)
	for g := range svc.ledGroups {
		transfers.Go(func() error {
			for _, id := range svc.candidates(g) {
				attempt, cancel := context.WithTimeout(ctx, transferTimeout)
				err := g.transfer(attempt, raft.ServerID(id))
				cancel()
				if err == nil {
					break
				}
				logger.Debug("cannot transfer leadership; retrying", "group", g.name, "to", id, "error", err)
			}
			return nil
		})
	}
	_ = transfers.Wait() // they return no error
}

// candidates are the heirs that vote and can write. There are none unless a majority can write: the new leader would accept
// entries that it cannot commit, and they would block retention.
func (svc *Succession) candidates(g ledGroup) []string {
	healthy := svc.available(g.voters)
	if 2*len(healthy) <= len(g.voters) {
		return nil
	}
	return svc.fittestFirst(slices.DeleteFunc(slices.Clone(g.heirs), func(id string) bool { return !slices.Contains(healthy, id) }))
}

// available returns the brokers among ids that are reachable and can write.
func (svc *Succession) available(ids []string) []string {
	return slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return !svc.Member.Directory.Available(raft.ServerID(id)) })
}
