package cluster

import (
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/storage/partition"
)

const (
	// maxLag is for how long a replica in sync may lack something that the leader has had all the time.
	maxLag = 3 * time.Second
	// maxLagging bounds the replicas that a broker lists.
	maxLagging = 50
)

// countReplicas takes into info which replicas of a partition that this broker leads are in sync. Those of brokers that
// answer are, if they vote and have had everything that the leader had at some moment of the last maxLag.
func (svc *Service) countReplicas(info *api.Broker, t *catalog.TopicState, number int32) {
	at := &t.Places[number]
	inSync := 1 // this one
	for _, f := range at.Replica.Followers() {
		state := svc.lagOf(f)
		if state == "" {
			inSync++
		} else if len(info.Lagging) < maxLagging {
			info.Lagging = append(info.Lagging, api.LaggingReplica{
				Topic: t.Name, Partition: number, Broker: string(f.ID), State: state, BehindBytes: f.BehindBytes, BytesPerSecond: f.Rate,
			})
		}
	}
	if inSync < int(t.Meta.Replication) { // the assignment follows a change of it later
		info.Behind++
	}
}

// lagOf is why a replica is not in sync; "" for one that is.
func (svc *Service) lagOf(f partition.Follower) string {
	switch {
	case !svc.Directory.Reachable(f.ID):
		return api.ReplicaUnreachable
	case !f.Voter:
		return api.ReplicaLearning
	case f.Behind > maxLag, f.Behind > 0 && f.Last == 0: // a new leader takes nobody for in sync who has not answered
		return api.ReplicaBehind
	}
	return ""
}

// addProgress takes into a move how far its new replicas have come, as the partition's leader says.
func addProgress(m *api.Move, brokers []api.Broker) {
	for _, b := range brokers {
		for _, r := range b.Lagging {
			if r.Topic == m.Topic && r.Partition == m.Partition && slices.Contains(m.To, r.Broker) && !slices.Contains(m.From, r.Broker) {
				m.BehindBytes += r.BehindBytes
				m.BytesPerSecond += r.BytesPerSecond
			}
		}
	}
}
