package metadata

import (
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/core/errcode"
)

// Assignment is where a partition of a topic is. For a topic from before the cluster had brokers that is the first of
// them. While no broker is registered it is the zero Assignment, which means the broker that asks.
func (i *Image) Assignment(t *Topic, partition int32) Assignment {
	if t.Assignments != nil {
		return t.Assignments[partition]
	}
	if i.firstBroker == "" {
		return Assignment{}
	}
	return Assignment{Replicas: []string{i.firstBroker}}
}

// Has reports whether a broker has a replica, or is to get one: it must keep one open, and may delete it only when this
// is false.
func (a Assignment) Has(broker string) bool {
	return len(a.Replicas) == 0 || slices.Contains(a.Replicas, broker) || slices.Contains(a.Target, broker)
}

// Wanted is where the replicas are in the end, the preferred leader first.
func (a Assignment) Wanted() []string {
	if a.Target != nil {
		return a.Target
	}
	return a.Replicas
}

// assignments are those of every partition, also when the topic has none of its own. The caller owns the slice, but not
// the lists in it.
func (i *Image) assignments(t *Topic) []Assignment {
	if t.Assignments != nil {
		return slices.Clone(t.Assignments)
	}
	all := make([]Assignment, t.Partitions)
	for n := range all {
		all[n] = i.Assignment(t, int32(n))
	}
	return all
}

// assign is the assignments of a topic after partitions were added with the given replicas. Old is nil for a new topic.
func (i *Image) assign(topic string, old *Topic, added int32, replication int16, replicas [][]string) ([]Assignment, error) {
	if added == 0 && len(replicas) == 0 {
		return old.Assignments, nil
	}
	if len(replicas) == 0 && (old == nil || old.Assignments == nil) {
		return nil, i.checkFirst(topic, replication)
	}
	if len(replicas) != int(added) {
		return nil, errcode.New(errcode.InvalidReplicaAssignment, "topic %s: brokers are named for %d partitions, and %d are new", topic, len(replicas), added)
	}
	var all []Assignment
	if old != nil {
		all = i.assignments(old)
	}
	for _, brokers := range replicas {
		if err := i.checkReplicas(topic, brokers, nil, replication); err != nil {
			return nil, err
		}
		all = append(all, Assignment{Replicas: i.sharedIDs(brokers)})
	}
	return all, nil
}

// checkFirst refuses partitions without assignments when the cluster's first broker cannot have them. A broker that has
// always been alone proposes such ones, and they may be applied after the first RegisterBroker.
func (i *Image) checkFirst(topic string, replication int16) error {
	if i.firstBroker == "" {
		return nil
	}
	return i.checkReplicas(topic, []string{i.firstBroker}, nil, replication)
}

// checkReplicas refuses brokers that cannot have the replicas of one partition. Those that have one already may keep it
// although they are drained.
func (i *Image) checkReplicas(topic string, brokers, have []string, replication int16) error {
	if len(brokers) != int(replication) {
		return errcode.New(errcode.InvalidReplicaAssignment, "topic %s: %d brokers are named for a partition with %d replicas", topic, len(brokers), replication)
	}
	for n, id := range brokers {
		b := i.brokers.Get(id)
		switch {
		case b == nil:
			return errcode.New(errcode.InvalidReplicaAssignment, "topic %s: there is no broker %q for a replica", topic, clip(id))
		case b.Draining && !slices.Contains(have, id):
			return errcode.New(errcode.InvalidReplicaAssignment, "topic %s: broker %s is drained and accepts no new replicas", topic, id)
		case slices.Contains(brokers[:n], id):
			return errcode.New(errcode.InvalidReplicaAssignment, "topic %s: broker %s is named for two replicas of one partition", topic, id)
		}
	}
	return nil
}

// checkReplication refuses a replication factor for which there are too few brokers.
func (i *Image) checkReplication(topic string, replication int16) error {
	available := max(1, i.available())
	if replication < 1 || int(replication) > available {
		return errcode.New(errcode.InvalidReplicationFactor,
			"topic %s: the replication factor cannot be %d because the number of brokers that accept replicas is %d", topic, replication, available).
			With("brokers", available)
	}
	return nil
}

// available is how many brokers take new replicas.
func (i *Image) available() int {
	n := 0
	for _, b := range i.brokers.All() {
		if !b.Draining {
			n++
		}
	}
	return n
}

// sharedIDs copies a list of brokers that are registered. The text of their ids is shared by all assignments.
func (i *Image) sharedIDs(brokers []string) []string {
	ids := make([]string, len(brokers))
	for n, id := range brokers {
		ids[n] = i.brokers.Get(id).ID
	}
	return ids
}

// adoptAssignments checks the assignments of a topic from a snapshot, and takes them over.
func (i *Image) adoptAssignments(t *Topic) error {
	if len(t.Assignments) == 0 {
		t.Assignments = nil
		return nil
	}
	if len(t.Assignments) != int(t.Partitions) {
		return fmt.Errorf("topic %s has %d partitions and %d assignments", t.Name, t.Partitions, len(t.Assignments))
	}
	for n := range t.Assignments {
		a := &t.Assignments[n]
		for _, id := range slices.Concat(a.Replicas, a.Target) {
			if i.brokers.Get(id) == nil {
				return fmt.Errorf("partition %d of topic %s has a replica at broker %q, which does not exist", n, t.Name, id)
			}
		}
		if len(a.Replicas) == 0 || a.Moved < 0 {
			return fmt.Errorf("partition %d of topic %s has no replicas", n, t.Name)
		}
		a.Replicas = i.sharedIDs(a.Replicas)
		if a.Target != nil {
			a.Target = i.sharedIDs(a.Target)
		}
	}
	return nil
}
