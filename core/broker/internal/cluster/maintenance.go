package cluster

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// setMaintenance starts or ends a broker's maintenance mode. It returns when every broker knows, so that none hands a
// leadership back afterward.
func (svc *Service) setMaintenance(ctx context.Context, id string, enabled bool) (*api.Broker, error) {
	if err := svc.Fresh.Refresh(ctx); err != nil {
		return nil, err
	}
	image := svc.Meta.Image()
	b := image.Broker(id)
	switch alone := len(image.Brokers()) == 0 && id == string(svc.ID); {
	case alone && enabled:
		return nil, metadata.NoSuccessor(id)
	case alone:
		return new(svc.status()), nil
	case b == nil:
		return nil, errcode.New(errcode.BrokerIDNotRegistered, "the cluster has no broker %.100q", id)
	}
	r, err := svc.Changes.Spread(ctx, metadata.SetMaintenance{ID: id, Enabled: enabled})
	if err != nil {
		return nil, err
	}
	return new(svc.statusOf(ctx, r.Broker)), nil
}

// maintenanceStatus describes what this broker still leads, and what would be unavailable without it.
func (svc *Succession) maintenanceStatus(image *metadata.Image) *api.MaintenanceStatus {
	ms := svc.Member
	voters := ms.Meta.Voters()
	s := &api.MaintenanceStatus{MetadataDepends: svc.dependsOnSelf(voters)}
	if len(voters) == 2 && s.MetadataDepends && ms.Meta.Leader() != ms.ID {
		s.Remaining++ // it was the sole voter, and its successor has yet to take its vote away
	}
	for g := range svc.ledGroups {
		if len(g.heirs) == 0 {
			continue
		}
		s.Remaining++
		if g.topic != "" {
			s.RemainingTopics = append(s.RemainingTopics, g.topic)
		}
	}
	slices.Sort(s.RemainingTopics)
	s.Done, s.RemainingTopics = s.Remaining == 0, slices.Compact(s.RemainingTopics)
	for _, t := range image.Topics() {
		for p := range t.Partitions {
			if svc.dependsOnSelf(image.Assignment(t, p).Replicas) {
				s.DependentTopics = append(s.DependentTopics, t.Name)
				break
			}
		}
	}
	return s
}

// dependsOnSelf reports whether a group that includes this broker has no available majority without it.
func (svc *Succession) dependsOnSelf(voters []string) bool {
	self := string(svc.Member.ID)
	if !slices.Contains(voters, self) {
		return false
	}
	others := slices.DeleteFunc(svc.available(voters), func(id string) bool { return id == self })
	return 2*len(others) <= len(voters)
}
