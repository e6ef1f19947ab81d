package admin

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

// describer answers the requests that describe the cluster.
type describer struct {
	*wire.Env
	topology *broker.Topology
}

// metadataCodes make clients ask again, which they do not after other errors.
var metadataCodes = wire.Codes{
	errcode.NotLeaderOrFollower:       kerr.LeaderNotAvailable,
	errcode.RequestTimedOut:           kerr.LeaderNotAvailable,
	errcode.ShuttingDown:              kerr.LeaderNotAvailable,
	errcode.Overloaded:                kerr.LeaderNotAvailable,
	errcode.AuthenticationUnavailable: kerr.LeaderNotAvailable,
	errcode.AuthenticationFailed:      kerr.LeaderNotAvailable, // expired during the request; the retry reconnects
}

// codeByID is codes.Of for a topic that the client named by its id.
func codeByID(codes wire.Codes, err error) int16 {
	if errcode.Is(err, errcode.UnknownTopicOrPartition) {
		return kerr.UnknownTopicID.Code
	}
	return codes.Of(err)
}

func (d describer) metadata(ctx context.Context, r *wire.Request, q *kmsg.MetadataRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrMetadataResponse()
	all := q.Topics == nil || r.Version == 0 && len(q.Topics) == 0
	var names []string
	var err error
	if all {
		if names, err = d.topology.Names(ctx); err != nil {
			return nil, err
		}
	} else {
		names, resp.Topics = d.requestedNames(ctx, q.Topics)
	}
	layout, err := d.topology.Describe(ctx, names...)
	if err == nil && !all && d.AutoCreate && (q.AllowAutoTopicCreation || r.Version < 4) {
		layout, err = d.createMissing(ctx, layout, names)
	}
	if err != nil {
		return nil, err // the response has no error field that clients retry on
	}
	resp.ClusterID, resp.ControllerID = &layout.ClusterID, layout.Controller
	for _, n := range layout.Nodes {
		resp.Brokers = append(resp.Brokers,
			kmsg.MetadataResponseBroker{NodeID: n.ID, Host: n.Host, Port: n.Port, Rack: nullable(n.Rack)})
	}
	for _, t := range layout.Topics {
		if all && t.Err != nil {
			continue // deleted meanwhile
		}
		topic := metadataTopic(r, t, layout.Nodes)
		if q.IncludeTopicAuthorizedOperations && t.Err == nil {
			topic.AuthorizedOperations = d.topicOperations(ctx, t)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	if q.IncludeClusterAuthorizedOperations {
		resp.AuthorizedOperations = d.clusterOperations(ctx)
	}
	return resp, nil
}

// requestedNames returns each requested name once, and the responses for the ids that have none.
func (d describer) requestedNames(
	ctx context.Context, topics []kmsg.MetadataRequestTopic,
) (names []string, failed []kmsg.MetadataResponseTopic) {
	seen, seenIDs := map[string]bool{}, map[[16]byte]bool{}
	for _, t := range topics {
		var name string
		switch {
		case t.TopicID == [16]byte{} && t.Topic != nil:
			name = *t.Topic
		case seenIDs[t.TopicID]:
			continue
		default:
			seenIDs[t.TopicID] = true
			var err error
			if name, err = d.topology.NameOf(ctx, t.TopicID); err != nil {
				topic := kmsg.NewMetadataResponseTopic()
				topic.TopicID, topic.ErrorCode = t.TopicID, codeByID(metadataCodes, err)
				failed = append(failed, topic)
				continue
			}
		}
		if !seen[name] {
			seen[name], names = true, append(names, name)
		}
	}
	return names, failed
}

// createMissing creates the unknown topics of a layout with the default settings, and describes all topics again.
func (d describer) createMissing(ctx context.Context, before *broker.Layout, names []string) (*broker.Layout, error) {
	refusals := map[int]error{}
	for i, t := range before.Topics {
		if errcode.Is(t.Err, errcode.UnknownTopicOrPartition) {
			_, refusals[i] = d.Broker.CreateTopic(ctx, api.TopicSpec{Name: t.Name, Partitions: d.DefaultPartitions})
		}
	}
	if len(refusals) == 0 {
		return before, nil
	}
	after, err := d.topology.Describe(ctx, names...)
	if err != nil {
		return nil, err
	}
	for i, refusal := range refusals {
		if t := &after.Topics[i]; t.Err != nil && refusal != nil && !errcode.Is(refusal, errcode.TopicAlreadyExists) {
			t.Err = refusal
		}
	}
	return after, nil
}

func metadataTopic(r *wire.Request, t broker.TopicLayout, nodes []broker.Node) kmsg.MetadataResponseTopic {
	topic := kmsg.NewMetadataResponseTopic()
	topic.Topic, topic.TopicID, topic.IsInternal, topic.ErrorCode = &t.Name, t.ID, t.Internal, metadataCodes.Of(t.Err)
	topic.Partitions = make([]kmsg.MetadataResponseTopicPartition, len(t.Partitions))
	for i, p := range t.Partitions {
		topic.Partitions[i] = kmsg.MetadataResponseTopicPartition{
			ErrorCode: leaderCode(r, p), Partition: int32(i), Leader: p.Leader, LeaderEpoch: p.LeaderEpoch,
			Replicas: p.Replicas, ISR: p.InSync, OfflineReplicas: offline(p, nodes),
		}
		if p.Leader == broker.NoNode && !p.LeaderLacksListener && mayBeKafkaGo(r) {
			topic.Partitions[i].Leader = standIn(p.Replicas, topic.Partitions[i].OfflineReplicas)
		}
	}
	return topic
}

// mayBeKafkaGo recognizes the Transport of kafka-go by its latest version of Metadata.
func mayBeKafkaGo(r *wire.Request) bool { return r.Version == 8 && !r.Session.NamesSoftware() }

// standIn returns a replica of a partition that can elect a leader, or else NoNode. kafka-go fails a write at once if the partition
// has no leader. It ignores the partition's error code, and retries when the replica refuses the write.
func standIn(replicas, offline []int32) int32 {
	if 2*len(offline) >= len(replicas) {
		return broker.NoNode
	}
	return replicas[slices.IndexFunc(replicas, func(id int32) bool { return !slices.Contains(offline, id) })]
}

// minListenerNotFound is the first version of Metadata with the error LISTENER_NOT_FOUND.
const minListenerNotFound = 6

func leaderCode(r *wire.Request, p broker.PartitionLayout) int16 {
	switch {
	case p.LeaderLacksListener && r.Session.Listener.Name != "" && r.Version >= minListenerNotFound:
		return kerr.ListenerNotFound.Code
	case p.Leader == broker.NoNode:
		return kerr.LeaderNotAvailable.Code
	}
	return 0
}

// offline lists the replicas that clients cannot reach.
func offline(p broker.PartitionLayout, nodes []broker.Node) (ids []int32) {
	for _, id := range p.Replicas {
		if !slices.ContainsFunc(nodes, func(n broker.Node) bool { return n.ID == id }) {
			ids = append(ids, id)
		}
	}
	return ids
}

func nullable(text string) *string {
	if text == "" {
		return nil
	}
	return &text
}
