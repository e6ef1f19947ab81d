package metadata

import (
	"maps"
	"strconv"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata/immutable"
)

// Restoration describes the cluster that a backup is restored to.
type Restoration struct {
	// Brokers are the members. Without any, the cluster is one broker that others can join.
	Brokers []Broker
	// MaxReplication lowers greater replication factors; 0 for no limit. The number of Brokers is also a limit.
	MaxReplication int16
	// KeepRecords removes all retention limits.
	KeepRecords bool
	// Place returns the replicas of each partition of a topic, given the topics that were placed before.
	Place func(placed *Image, t *Topic) [][]string
}

// Restore returns the metadata of a new cluster that has the contents of old, but none of its brokers and no id.
// Its connectors are halted, because the original may still run them. Rename completes it.
func Restore(old *Image, r Restoration) (*Image, error) {
	next := *Connectors{old}.halted(haltedByRestore + " from a backup; resume it, or run wasmill cluster take-over if the original is gone")
	next.clusterID, next.firstBroker, next.brokers = "", "", immutable.Map[string, *Broker]{}
	next.topics, next.topicsByID = immutable.Map[string, *Topic]{}, immutable.Map[TopicID, *Topic]{}
	for _, directory := range (Lineage{old}).countersBelow(counterKey("tier", "")) { // it needs none of their objects
		next.counters = next.counters.Without(counterKey("tier", directory))
	}
	next.agreed = max(next.agreed, FloorVersion) // a majority can then serve before the others have registered
	for _, b := range r.Brokers {
		b.Knows = next.agreed // until the broker registers itself
		check := RegisterBroker{ID: b.ID, Incarnation: b.ID, Peer: b.Peer, HTTP: b.Peer, Rack: b.Rack, Knows: b.Knows}
		if err := check.check(next.agreed); err != nil {
			return nil, err
		}
		if next.brokers.Get(b.ID) != nil {
			return nil, errcode.New(errcode.InvalidRequest, "broker %s is listed twice", b.ID)
		}
		next.firstBroker, next.brokers = r.Brokers[0].ID, next.brokers.With(b.ID, &b)
	}
	for _, was := range old.Topics() {
		t, err := r.topic(&next, *was)
		if err != nil {
			return nil, err
		}
		next.topics, next.topicsByID = next.topics.With(t.Name, t), next.topicsByID.With(t.ID, t)
	}
	return &next, nil
}

func (r Restoration) topic(next *Image, t Topic) (*Topic, error) {
	t.Assignments = nil
	if r.MaxReplication > 0 {
		t.Replication = min(t.Replication, r.MaxReplication)
	}
	if len(r.Brokers) > 0 {
		t.Replication = int16(min(int(t.Replication), len(r.Brokers)))
	}
	if r.KeepRecords && t.Config[keyCleanupPolicy] != string(CleanupCompact) {
		t.Config = withSetting(withSetting(t.Config, keyRetentionMs, "-1"), keyRetentionBytes, "-1")
	}
	if c, err := ParseExtendedConfig(t.Config); err == nil && c.MinInSync > majority(t.Replication) {
		t.Config = withSetting(t.Config, keyMinInSync, strconv.Itoa(majority(t.Replication)))
	}
	if len(r.Brokers) == 0 {
		return &t, nil
	}
	for _, replicas := range r.Place(next, &t) {
		t.Assignments = append(t.Assignments, Assignment{Replicas: replicas})
	}
	if len(t.Assignments) == 0 {
		return nil, errcode.New(errcode.InvalidReplicaAssignment, "topic %s cannot be placed on the brokers", t.Name)
	}
	return &t, next.adoptAssignments(&t)
}

// withSetting returns a copy of a configuration with one setting changed.
func withSetting(config map[string]string, key, value string) map[string]string {
	changed := map[string]string{}
	maps.Copy(changed, config)
	changed[key] = value
	return changed
}

// producerIDGap is the least distance between the producer ids of a restored cluster and those in its backup. The
// original cluster would need 4,096 further principals, or 2^42 producers, to cross it.
const producerIDGap = 1 << 42

// Rename gives a restored image its identity. The brokers' incarnations derive from the cluster id. Unlike that of
// a Successor, the original may keep running, so producer ids continue at a greater distance, which seed varies.
func Rename(restored *Image, clusterID string, seed uint64) (*Image, error) {
	var brokers []*Broker
	for _, was := range restored.Brokers() {
		b := *was
		b.Incarnation = clusterID + "-" + b.ID
		brokers = append(brokers, &b)
	}
	next, err := Successor(restored, clusterID, brokers, restored.Topics())
	if err == nil && next.producerIDs.first != 0 { // otherwise each cluster picks a random first id
		next.producerIDs.next += producerIDGap + int64(seed%producerIDGap)
	}
	return next, err
}
