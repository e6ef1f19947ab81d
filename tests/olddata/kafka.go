package olddata

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// The names that the Kafka clients of a directory use. Both topics have one partition.
const (
	KafkaInput      = "parcels"
	KafkaOutput     = "labels"
	TransactionalID = "labeler"
)

// Kafka is the state of the Kafka clients that were active when the broker was killed. Each group has committed offset 2
// of KafkaInput. The open transaction has written to KafkaOutput and has added offset 3 for the classic group.
type Kafka struct {
	Classic       Member `json:"classic"`
	Consumer      Member `json:"consumer"` // uses KIP-848
	ProducerID    int64  `json:"producer_id"`
	ProducerEpoch int16  `json:"producer_epoch"`
}

// Member is the only member of a group. It has not left, because an empty group expires after a week.
type Member struct {
	Group      string `json:"group"`
	ID         string `json:"id"`
	Generation int32  `json:"generation"` // the member epoch in KIP-848
}

// NewKafkaClient returns a client whose requests name topics instead of topic ids.
func NewKafkaClient(address string, options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(options, kgo.SeedBrokers(address), kgo.MaxVersions(kversion.V4_0_0()))...)
}

// Commit stores an offset of KafkaInput, with the group's name as its metadata.
func (m Member) Commit(ctx context.Context, k *kgo.Client, offset int64) error {
	resp, err := (&kmsg.OffsetCommitRequest{
		Group: m.Group, MemberID: m.ID, Generation: m.Generation,
		Topics: []kmsg.OffsetCommitRequestTopic{{Topic: KafkaInput, Partitions: []kmsg.OffsetCommitRequestTopicPartition{
			{Offset: offset, LeaderEpoch: -1, Metadata: &m.Group},
		}}},
	}).RequestWith(ctx, k)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}

// Heartbeat sends a heartbeat of the classic protocol.
func (m Member) Heartbeat(ctx context.Context, k *kgo.Client) error {
	resp, err := (&kmsg.HeartbeatRequest{Group: m.Group, MemberID: m.ID, Generation: m.Generation}).RequestWith(ctx, k)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}

// ConsumerHeartbeat sends a KIP-848 heartbeat and returns the member with its new epoch. Epoch 0 joins the group. The
// member must be assigned one topic.
func (m Member) ConsumerHeartbeat(ctx context.Context, k *kgo.Client) (Member, error) {
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Group, req.MemberID, req.MemberEpoch = m.Group, m.ID, m.Generation
	if m.Generation == 0 {
		req.RebalanceTimeoutMillis, req.SubscribedTopicNames = 60_000, []string{KafkaInput}
		req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	}
	resp, err := req.RequestWith(ctx, k)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return m, err
	}
	if resp.Assignment == nil || len(resp.Assignment.Topics) != 1 {
		return m, errors.New("the member has no assignment")
	}
	m.Generation = resp.MemberEpoch
	return m, nil
}

// GapView hides the records at offsets 0 to 2, and the group GapGroup has committed offset 1 there.
const (
	GapView  = "ledger-view"
	GapGroup = "auditors"
)

// GapOffset returns the offset at which GapGroup resumes.
func GapOffset(ctx context.Context, k *kgo.Client) (int64, error) {
	resp, err := (&kmsg.OffsetFetchRequest{
		Group: GapGroup, Topics: []kmsg.OffsetFetchRequestTopic{{Topic: GapView, Partitions: []int32{0}}},
	}).RequestWith(ctx, k)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return 0, err
	}
	p := resp.Topics[0].Partitions[0]
	return p.Offset, kerr.ErrorForCode(p.ErrorCode)
}
