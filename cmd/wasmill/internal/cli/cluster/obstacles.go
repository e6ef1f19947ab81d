package cluster

import (
	"fmt"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/api/health"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// obstacles explains why moves cannot finish. Each text has the cause and the remedy.
func obstacles(c *client.Cluster) (found []string) {
	for _, p := range health.Obstacles(c) {
		found = append(found, strings.ToUpper(p.Cause[:1])+p.Cause[1:]+". "+p.Remedy)
	}
	return found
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
