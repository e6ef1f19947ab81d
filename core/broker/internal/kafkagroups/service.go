// Package kafkagroups serves consumers that fetch from partitions themselves and use a group only for membership and
// offsets, as Kafka's do. It checks their requests and sends them to the group's coordinator. It does not authorize.
package kafkagroups

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/cluster"
	"github.com/wasmill/wasmill/core/broker/internal/coordination"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/consume/groups"
)

// Service implements broker.GroupService. It is safe for concurrent use.
type Service struct {
	Groups       *coordination.Groups
	Transactions *coordination.Transactions
	Locator      *cluster.Locator
}

// Coordinator is the broker to which the requests for a group or a transactional id are best sent.
type Coordinator struct {
	cluster.Node
	Err error
}

// OwnNode returns the Kafka address of this broker.
type OwnNode func(context.Context) (cluster.Node, error)

// Coordinators implements broker.GroupService.Coordinators. found has an element for each name, whose Err is not nil if
// the caller was denied; Coordinators fills in the others and returns it.
func (s *Service) Coordinators(
	ctx context.Context, transactional bool, names []string, found []Coordinator, own OwnNode,
) []Coordinator {
	locate := s.Groups.Locate
	if transactional {
		locate = s.Transactions.Locate
	}
	if !slices.ContainsFunc(found, func(c Coordinator) bool { return c.Err == nil }) {
		return found
	}
	var leaders []Coordinator
	t, numbers, err := locate(ctx, names)
	if err == nil {
		leaders, err = s.leaders(ctx, t, numbers, own)
	}
	for i := range found {
		if found[i].Err == nil && err != nil {
			found[i].Err = err
		} else if found[i].Err == nil {
			found[i] = leaders[i]
		}
	}
	return found
}

// leaders waits briefly for elections. This broker stands in for a leader that clients cannot reach, and forwards.
func (s *Service) leaders(ctx context.Context, t *catalog.TopicState, numbers []int32, own OwnNode) ([]Coordinator, error) {
	found := make([]Coordinator, len(numbers))
	var self Coordinator
	self.Node, self.Err = own(ctx)
	wait, cancel := context.WithTimeout(ctx, request.LookupWait)
	defer cancel()
	for retries := remote.LeaderBackoff(); ; retries.Wait(wait.Done()) {
		nodes, layouts, err := s.Locator.Locate(ctx, []*catalog.TopicState{t.Now()})
		if err != nil {
			return nil, err
		}
		complete := true
		for i, number := range numbers {
			p := layouts[t.ID][number]
			at := slices.IndexFunc(nodes, func(n cluster.Node) bool { return n.ID == p.Leader })
			if at < 0 {
				found[i], complete = self, complete && p.LeaderLacksListener
			} else {
				found[i] = Coordinator{Node: nodes[at]}
			}
		}
		if complete || wait.Err() != nil {
			return found, nil
		}
	}
}

// List returns the groups that this broker coordinates, without members and offsets.
func (s *Service) List(ctx context.Context) ([]groups.View, error) {
	all, err := s.Groups.Led(ctx)
	for i := range all {
		all[i].Topics, all[i].Offsets = nil, nil
	}
	return all, err
}

// Describe returns a group with its members, but without offsets.
func (s *Service) Describe(ctx context.Context, name string) (*groups.View, error) {
	v, err := s.Groups.Describe(ctx, name)
	if err == nil {
		v.Topics, v.Offsets = nil, nil
	}
	return v, err
}
