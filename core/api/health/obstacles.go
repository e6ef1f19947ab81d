package health

import (
	"fmt"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/api"
)

// Obstacles explains why moves cannot finish.
func Obstacles(c *api.Cluster) []api.ResourceProblem {
	var leaderless blockedMoves
	byTarget := map[string]*blockedMoves{}
	for _, m := range c.Moves {
		if missing := missingMajority(c, m); missing != nil {
			leaderless.add(m, missing...)
			continue
		}
		for _, b := range c.Brokers {
			if slices.Contains(m.To, b.ID) && !slices.Contains(m.From, b.ID) && (b.State == api.BrokerUnreachable || b.DiskProblem != "") {
				if byTarget[b.ID] == nil {
					byTarget[b.ID] = &blockedMoves{}
				}
				byTarget[b.ID].add(m, b.ID)
			}
		}
	}
	var found report
	cluster := problem{Kind: api.ProblemOfCluster, Name: c.ClusterID}
	if len(leaderless.topics) > 0 {
		cause, remedy := noMajority(leaderless)
		found.fail(cluster, cause, remedy)
	}
	for _, b := range c.Brokers {
		if blocked := byTarget[b.ID]; blocked != nil {
			why, remedy := whyNoReplicas(b)
			found.fail(cluster, fmt.Sprintf("replicas of %s are waiting to move to broker %s, %s", listed(blocked.topics), b.ID, why),
				fmt.Sprintf("%s, or add a broker and drain broker %s.", remedy, b.ID))
		}
	}
	return found
}

// blockedMoves are moves with a common obstacle. Both lists can have duplicates.
type blockedMoves struct{ topics, brokers []string }

func (b *blockedMoves) add(m api.Move, brokers ...string) {
	b.topics, b.brokers = append(b.topics, m.Topic), append(b.brokers, brokers...)
}

// missingMajority returns the unreachable brokers of a partition that has no majority without them, and otherwise nil.
func missingMajority(c *api.Cluster, m api.Move) (missing []string) {
	for _, b := range c.Brokers {
		// After a change of target, From includes brokers that may never have voted. A leader proves that a majority exists.
		if slices.ContainsFunc(b.Lagging, func(r api.LaggingReplica) bool { return r.Topic == m.Topic && r.Partition == m.Partition }) {
			return nil
		}
		if b.State == api.BrokerUnreachable && slices.Contains(m.From, b.ID) {
			missing = append(missing, b.ID)
		}
	}
	if 2*len(missing) < len(m.From) || c.Leaderless == 0 && len(missing) < len(m.From) {
		return nil
	}
	return missing
}

func noMajority(b blockedMoves) (cause, remedy string) {
	brokers, them := "broker", "it"
	if slices.Min(b.brokers) != slices.Max(b.brokers) {
		brokers, them = "brokers", "them"
	}
	cause = fmt.Sprintf("moves are blocked: partitions of %s have no majority without %s %s, which cannot be reached",
		listed(b.topics), brokers, listed(b.brokers))
	remedy = "Start " + them + ". After a permanent loss, keep the surviving records with 'wasmill recover'"
	if slices.ContainsFunc(b.topics, func(name string) bool { return strings.HasPrefix(name, "__") }) {
		return cause, remedy + "; internal topics cannot be deleted."
	}
	return cause, remedy + ", or delete these topics."
}

// whyNoReplicas describes a broker that cannot receive a replica.
func whyNoReplicas(b api.Broker) (why, remedy string) {
	switch {
	case b.State == api.BrokerUnreachable:
		return "which cannot be reached", "Start it"
	case b.DiskProblem == api.DiskFull:
		return "whose disk is full", "Free space there"
	}
	return "whose disk is " + b.DiskProblem, "Repair it"
}
