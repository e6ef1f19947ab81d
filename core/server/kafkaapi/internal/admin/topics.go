package admin

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

// topics answers the requests that create, grow and delete topics.
type topics struct {
	*wire.Env
	topology *broker.Topology
	changes  broker.TopicAdmin
}

// adminCodes make clients retry a change of the metadata.
var adminCodes = wire.Codes{
	errcode.NotLeaderOrFollower: kerr.NotController,
	errcode.ShuttingDown:        kerr.NotController,
}

var errRepeated = errcode.New(errcode.InvalidRequest, "the request names this resource more than once")

// counted returns the first item with each key, and how often each key occurs.
func counted[T any, K comparable](items []T, key func(T) K) (unique []T, counts map[K]int) {
	counts = map[K]int{}
	for _, item := range items {
		if counts[key(item)]++; counts[key(item)] == 1 {
			unique = append(unique, item)
		}
	}
	return unique, counts
}

func (t topics) create(ctx context.Context, _ *wire.Request, q *kmsg.CreateTopicsRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrCreateTopicsResponse()
	unique, counts := counted(q.Topics, func(x kmsg.CreateTopicsRequestTopic) string { return x.Topic })
	for _, wanted := range unique {
		topic := kmsg.NewCreateTopicsResponseTopic()
		spec, replicas, err := topicSpec(wanted)
		spec.Partitions = cmp.Or(spec.Partitions, t.DefaultPartitions)
		if counts[wanted.Topic] > 1 {
			err = errRepeated
		}
		if err == nil {
			spec, err = t.changes.Create(ctx, spec, broker.TopicOptions{Replicas: replicas, ValidateOnly: q.ValidateOnly})
		}
		topic.Topic, topic.ErrorCode, topic.ErrorMessage = wanted.Topic, adminCodes.Of(err), wire.Message(err)
		if err == nil {
			topic.NumPartitions, topic.ReplicationFactor = spec.Partitions, spec.Replication
			for _, c := range topicSettings(spec.Config, spec.Replication, nil) {
				topic.Configs = append(topic.Configs,
					kmsg.CreateTopicsResponseTopicConfig{Name: c.Name, Value: c.Value, Source: int8(c.Source)})
			}
		}
		if err == nil && !q.ValidateOnly && q.Version >= 7 {
			topic.TopicID, _ = t.topology.IDOf(ctx, wanted.Topic) // zero if the caller may not describe the topic
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp, nil
}

func topicSpec(t kmsg.CreateTopicsRequestTopic) (spec api.TopicSpec, replicas [][]int32, err error) {
	spec = api.TopicSpec{
		Name: t.Topic, Partitions: max(t.NumPartitions, 0), Replication: max(t.ReplicationFactor, 0),
		Config: map[string]string{},
	}
	for _, c := range t.Configs {
		if c.Value == nil {
			return spec, nil, errcode.New(errcode.InvalidConfig, "setting %.100q has no value", c.Name)
		}
		spec.Config[c.Name] = *c.Value
	}
	assigned := t.ReplicaAssignment
	switch {
	case len(assigned) > 0 && (t.NumPartitions != -1 || t.ReplicationFactor != -1):
		err = errcode.New(errcode.InvalidRequest, "with a replica assignment, partitions and replication factor must be -1")
	case t.NumPartitions < 1 && t.NumPartitions != -1:
		err = errcode.New(errcode.InvalidPartitions, "the number of partitions must be positive, or -1 for the default")
	case t.ReplicationFactor < 1 && t.ReplicationFactor != -1:
		err = errcode.New(errcode.InvalidReplicationFactor, "the replication factor must be positive, or -1 for the default")
	}
	if err != nil || len(assigned) == 0 {
		return spec, nil, err
	}
	slices.SortFunc(assigned, func(a, b kmsg.CreateTopicsRequestTopicReplicaAssignment) int {
		return cmp.Compare(a.Partition, b.Partition)
	})
	for i, a := range assigned {
		if int(a.Partition) != i || len(a.Replicas) != len(assigned[0].Replicas) {
			return spec, nil, errcode.New(errcode.InvalidReplicaAssignment,
				"partitions must be numbered from 0 without gaps, and have the same number of replicas")
		}
		replicas = append(replicas, a.Replicas)
	}
	spec.Partitions, spec.Replication = int32(len(replicas)), int16(len(replicas[0]))
	return spec, replicas, nil
}

func (t topics) delete(ctx context.Context, _ *wire.Request, q *kmsg.DeleteTopicsRequest) (kmsg.Response, error) {
	type reference struct {
		name  string
		named bool
		id    [16]byte
	}
	var all []reference
	for _, name := range q.TopicNames {
		all = append(all, reference{name: name, named: true})
	}
	for _, x := range q.Topics {
		all = append(all, reference{*cmp.Or(x.Topic, new("")), x.Topic != nil, x.TopicID})
	}
	resp := kmsg.NewPtrDeleteTopicsResponse()
	unique, counts := counted(all, func(r reference) reference { return r })
	for _, r := range unique {
		topic := kmsg.DeleteTopicsResponseTopic{TopicID: r.id}
		name, byID := r.name, r.id != [16]byte{}
		var err error
		switch {
		case counts[r] > 1:
			err = errRepeated
		case r.named == byID:
			err = errcode.New(errcode.InvalidRequest, "give either the name or the id of a topic")
		case byID:
			name, err = t.topology.NameOf(ctx, r.id)
		}
		if r.named || err == nil {
			topic.Topic = &name
		}
		if err == nil {
			id, _ := t.topology.IDOf(ctx, name) // DeleteTopic reports what is wrong with the name
			if err = t.Broker.DeleteTopic(ctx, name); err == nil {
				topic.TopicID = id
			}
		}
		topic.ErrorCode, topic.ErrorMessage = adminCodes.Of(err), wire.Message(err)
		if byID {
			topic.ErrorCode = codeByID(adminCodes, err)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp, nil
}

func (t topics) createPartitions(
	ctx context.Context, _ *wire.Request, q *kmsg.CreatePartitionsRequest,
) (kmsg.Response, error) {
	resp := kmsg.NewPtrCreatePartitionsResponse()
	unique, counts := counted(q.Topics, func(x kmsg.CreatePartitionsRequestTopic) string { return x.Topic })
	for _, wanted := range unique {
		o := broker.TopicOptions{ValidateOnly: q.ValidateOnly}
		for _, a := range wanted.Assignment {
			o.Replicas = append(o.Replicas, a.Replicas)
		}
		var err error = errRepeated
		if counts[wanted.Topic] == 1 {
			err = t.changes.Grow(ctx, wanted.Topic, wanted.Count, o)
		}
		resp.Topics = append(resp.Topics, kmsg.CreatePartitionsResponseTopic{
			Topic: wanted.Topic, ErrorCode: adminCodes.Of(err), ErrorMessage: wire.Message(err),
		})
	}
	return resp, nil
}

func (t topics) deleteRecords(
	ctx context.Context, _ *wire.Request, q *kmsg.DeleteRecordsRequest,
) (kmsg.Response, error) {
	resp := kmsg.NewPtrDeleteRecordsResponse()
	for _, wanted := range q.Topics {
		topic := kmsg.DeleteRecordsResponseTopic{Topic: wanted.Topic}
		found := t.topology.Lookup(ctx, wanted.Topic)[0]
		for _, p := range wanted.Partitions {
			start, err := t.deleteBefore(ctx, found, p.Partition, p.Offset)
			if err != nil {
				start = -1
			}
			topic.Partitions = append(topic.Partitions,
				kmsg.DeleteRecordsResponseTopicPartition{Partition: p.Partition, LowWatermark: start, ErrorCode: wire.Code(err)})
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp, nil
}

// deleteBefore takes -1 for the end. Like Kafka, it protects a topic whose policy deletes nothing.
func (t topics) deleteBefore(
	ctx context.Context, topic broker.TopicLayout, partition int32, offset int64,
) (int64, error) {
	if topic.Err != nil {
		return 0, topic.Err
	}
	if policy, set := topic.Config[cleanupPolicy]; set && !topic.View && !slices.Contains(splitList(policy), "delete") {
		return 0, kerr.PolicyViolation
	}
	if offset == -1 {
		var err error
		if offset, err = t.Broker.ResolveOffset(ctx, topic.Name, partition,
			broker.OffsetSpec{At: broker.OffsetLatest}); err != nil {
			return 0, err
		}
	}
	return t.Broker.DeleteRecords(ctx, topic.Name, partition, offset)
}

func (t topics) logDirs(ctx context.Context, _ *wire.Request, q *kmsg.DescribeLogDirsRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrDescribeLogDirsResponse()
	path, replicas, err := t.changes.Storage(ctx)
	if err != nil {
		resp.ErrorCode = wire.Code(err)
		return resp, nil
	}
	wanted := map[broker.ReplicaSize]bool{}
	for _, topic := range q.Topics {
		for _, p := range topic.Partitions {
			wanted[broker.ReplicaSize{Topic: topic.Topic, Partition: p}] = true
		}
	}
	dir := kmsg.NewDescribeLogDirsResponseDir()
	dir.Dir = path
	for _, p := range replicas {
		if q.Topics != nil && !wanted[broker.ReplicaSize{Topic: p.Topic, Partition: p.Partition}] {
			continue
		}
		if n := len(dir.Topics); n == 0 || dir.Topics[n-1].Topic != p.Topic {
			dir.Topics = append(dir.Topics, kmsg.DescribeLogDirsResponseDirTopic{Topic: p.Topic})
		}
		topic := &dir.Topics[len(dir.Topics)-1]
		topic.Partitions = append(topic.Partitions,
			kmsg.DescribeLogDirsResponseDirTopicPartition{Partition: p.Partition, Size: p.Bytes})
	}
	resp.Dirs = append(resp.Dirs, dir)
	return resp, nil
}
