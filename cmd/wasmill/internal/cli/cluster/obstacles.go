package cluster

import (
	"fmt"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/api"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// obstacles explains why moves cannot finish. Each text names the topics, the cause and the remedy.
func obstacles(c *client.Cluster) (found []string) {
	var leaderless blockedMoves
	byTarget := map[string]*blockedMoves{}
	for _, m := range c.Moves {
		if missing := missingMajority(c, m); missing != nil {
			leaderless.add(m, missing...)
			continue
		}
		for _, b := range c.Brokers {
			if slices.Contains(m.To, b.ID) && !slices.Contains(m.From, b.ID) && whyNoReplicas(b) != "" {
				if byTarget[b.ID] == nil {
					byTarget[b.ID] = &blockedMoves{}
				}
				byTarget[b.ID].add(m, b.ID)
			}
		}
	}
	if len(leaderless.topics) > 0 {
		found = append(found, noMajority(leaderless))
	}
	for _, b := range c.Brokers {
		if blocked := byTarget[b.ID]; blocked != nil {
			found = append(found, fmt.Sprintf("Replicas of %s are waiting to move to broker %s, %s, or add a broker and drain broker %s.",
				listed(blocked.topics), b.ID, whyNoReplicas(b), b.ID))
		}
	}
	return found
}

// blockedMoves are moves with a common obstacle. Both lists can have duplicates.
type blockedMoves struct{ topics, brokers []string }

func (b *blockedMoves) add(m client.Move, brokers ...string) {
	b.topics, b.brokers = append(b.topics, m.Topic), append(b.brokers, brokers...)
}

// missingMajority returns the unreachable brokers of a partition that has no majority without them, and otherwise nil.
func missingMajority(c *client.Cluster, m client.Move) (missing []string) {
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

func noMajority(b blockedMoves) string {
	brokers, them := "broker", "it"
	if slices.Min(b.brokers) != slices.Max(b.brokers) {
		brokers, them = "brokers", "them"
	}
	text := fmt.Sprintf("Partitions of %s have no majority without %s %s, which cannot be reached: start %s. "+
		"After a permanent loss, keep the surviving records with 'wasmill recover'", listed(b.topics), brokers, listed(b.brokers), them)
	if slices.ContainsFunc(b.topics, func(name string) bool { return strings.HasPrefix(name, "__") }) {
		return text + "; internal topics cannot be deleted."
	}
	return text + ", or delete these topics."
}

// whyNoReplicas says why a broker cannot receive a replica, with the remedy. It returns "" if the broker can.
func whyNoReplicas(b client.Broker) string {
	switch {
	case b.State == api.BrokerUnreachable:
		return "which cannot be reached: start it"
	case b.DiskProblem == api.DiskFull:
		return "whose disk is full: free space there"
	case b.DiskProblem != "":
		return "whose disk is " + b.DiskProblem + ": repair it"
	}
	return ""
}

// stalledDrain describes a drain that makes no progress although obstacles finds nothing.
func stalledDrain(c *client.Cluster, draining client.Broker) string {
	var topics []string
	for _, m := range c.Moves {
		if slices.Contains(m.From, draining.ID) {
			topics = append(topics, m.Topic)
		}
	}
	led := slices.ContainsFunc(c.Brokers, func(b client.Broker) bool { return b.ID == c.Leader && b.State == api.BrokerServing })
	switch {
	case !led:
		return "The drain is waiting for a metadata leader: start a majority of the brokers, or run 'wasmill recover' after a permanent loss."
	case !draining.Draining:
		return fmt.Sprintf("Broker %s is no longer draining: run the command again to restart the drain.", draining.ID)
	case len(topics) == 0:
		return fmt.Sprintf("The replicas of broker %s have no other broker to move to: add a broker, or lower their topics' replication factor.", draining.ID)
	}
	return fmt.Sprintf("Replicas of %s are not moving: 'wasmill status' shows damaged replicas and failing disks, "+
		"and each partition's leader logs why its move fails.", listed(topics))
}

// listed joins names in order, without duplicates.
func listed(names []string) string {
	return strings.Join(slices.Compact(slices.Sorted(slices.Values(names))), ", ")
}
