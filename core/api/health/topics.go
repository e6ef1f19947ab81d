package health

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
)

func ofTopic(name string) problem { return problem{Kind: api.ProblemOfTopic, Name: name} }

func (r *report) checkTopics(ctx context.Context, s Source) error {
	topics, err := s.Topics(ctx)
	if err != nil {
		return err
	}
	brokers := brokersOf(ctx, s)
	for _, t := range topics {
		if t.RetentionSuspended {
			r.warn(ofTopic(t.Name), "its retention is suspended, because a group, queue, derivation or sink has not read expired records that a link copied",
				"Let that reader catch up, delete it, or change the retention.")
		}
		if t.Restoring != "" {
			r.warn(ofTopic(t.Name), "its restore is unfinished", "If 'wasmill restore' was interrupted, repeat it or delete the topic.")
		}
		if t.Failing == 0 && t.TierFailing == 0 {
			continue
		}
		whole, err := s.Topic(ctx, t.Name)
		if err == nil {
			r.examinePartitions(whole, brokers)
		} else if !errcode.Is(err, errcode.UnknownTopicOrPartition) { // it was deleted meanwhile
			return err
		}
	}
	// A partition with damage in old records is still serving, so its topic does not report it.
	if len(brokers) == 1 && !slices.ContainsFunc(*r, func(p problem) bool { return p.Kind == api.ProblemOfPartition }) {
		r.examineReplicas(brokers[0])
	}
	r.examineSplitTopics(brokers)
	return nil
}

// brokersOf returns nothing if the cluster cannot be described. checkCluster reports that.
func brokersOf(ctx context.Context, s Source) []api.Broker {
	c, _ := s.Cluster(ctx)
	return cmp.Or(c, &api.Cluster{}).Brokers
}

func (r *report) examinePartitions(t *api.Topic, brokers []api.Broker) {
	of := func(kind api.ProblemKind, p api.PartitionState) problem {
		return problem{Kind: kind, Name: fmt.Sprintf("%s/%d", t.Name, p.Partition), Topic: t.Name}
	}
	for _, p := range t.State {
		if p.Error != "" {
			r.fail(of(api.ProblemOfPartition, p), p.State+": "+p.Error, "")
		}
	}
	for _, p := range t.State {
		if p.Tier.Error != "" && !slices.ContainsFunc(brokers, func(b api.Broker) bool { return b.TierError == p.Tier.Error }) {
			r.fail(of(api.ProblemOfTierStore, p), p.Tier.Error, "")
			return // one failure of the store affects all partitions alike
		}
	}
}

// examineSplitTopics adds the compacted topics whose added partitions would now be refused.
func (r *report) examineSplitTopics(brokers []api.Broker) {
	var names []string
	for _, b := range brokers {
		names = append(names, b.SplitTopics...)
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		r.warn(ofTopic(name), "it is compacted and holds records from before an addition of partitions, which later records and tombstones can miss",
			"Write its rows again and purge the older records, or derive a compacted topic with another partition count.")
	}
}

// checkTables reports copies of lookup tables that stages cannot read. Loading is no problem unless it fails.
func (r *report) checkTables(ctx context.Context, s Source) error {
	tables, err := s.Tables(ctx)
	for _, t := range tables {
		for _, held := range t.Copies {
			if held.Error != "" && held.State != api.TableUnknown { // an unreachable broker is reported already
				r.fail(problem{Kind: api.ProblemOfTable, Name: t.Name, Part: "broker " + held.Broker, Topic: t.Name}, held.Error, "")
			}
		}
	}
	return err
}
