package coordination

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/consume/groups"
	"github.com/wasmill/wasmill/core/consume/queues"
	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/consume/shareconfig"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// A share group has one queue for each topic or view, named share:GROUP:TOPIC. No user can create a name with a colon.
const sharePrefix = "share:"

// shareQueueName abbreviates a group id that is not a valid name. The tilde keeps it apart from the valid ones.
func shareQueueName(group, topic string) string {
	if metadata.CheckName(errcode.InvalidGroupID, "group", group) != nil {
		sum := sha256.Sum256([]byte(group))
		group = fmt.Sprintf("~%x", sum[:16])
	}
	return sharePrefix + group + ":" + topic
}

// queuePartition returns the partition of the internal topic that has a queue. The queues of a share group are in one.
func queuePartition(name string) int32 {
	if strings.HasPrefix(name, sharePrefix) {
		name = name[:strings.LastIndexByte(name, ':')]
	}
	return partitionOf(name)
}

// refuseShared refuses the queue of a share group, whose permissions are those of the group and the topic.
func refuseShared(name string) error {
	if strings.HasPrefix(name, sharePrefix) {
		return errcode.New(errcode.InvalidRequest,
			"queue %.600q belongs to a share group; use a Kafka client to read or configure it, and delete the group to delete it", name)
	}
	return nil
}

// ShareQueues are the queues of share groups.
type ShareQueues struct{ svc *Queues }

// NewShareQueues returns the queues of share groups.
func NewShareQueues(svc *Queues) ShareQueues { return ShareQueues{svc} }

// Ask has a request carried out on the queue of a group and a topic.
func (s ShareQueues) Ask(ctx context.Context, group, topic string, r queues.Request) (*queues.Answer, error) {
	r.Queue = shareQueueName(group, topic)
	return s.svc.askQueue(ctx, &r)
}

// Source returns what the name of a topic or view stands for now.
func (s ShareQueues) Source(topic string) queuestate.Source {
	return queueTopics{s.svc.Host}.Source(topic)
}

// ShareBinding is what the queue of a share group should be. It is comparable.
type ShareBinding struct {
	Config queuestate.Config
	Source queuestate.Source // without AsOf
}

// Binding derives the queue for a topic from a group's settings and the current metadata.
func (s ShareQueues) Binding(group, topic string, settings shareconfig.Config, revision int64) ShareBinding {
	image := s.svc.Meta.Image()
	b := ShareBinding{Source: queueSourceIn(image, topic)}
	b.Source.AsOf = 0
	b.Config = queuestate.Config{
		Topic: topic, LeaseMS: settings.Lock.Milliseconds(), MaxDeliveries: int32(settings.MaxDeliveries),
		MaxPending:      min(settings.PartitionLocks*int64(b.Source.Partitions), maxPending),
		DeadLetterTopic: settings.DeadLetterTopic, ShareGroup: group, ShareRevision: revision,
	}
	if t := image.Topic(settings.DeadLetterTopic); t != nil && s.svc.EnforcesAccess {
		b.Config.DeadLetterID = uint64(t.ID)
	}
	return b
}

// put returns the request that sets a queue.
func (s ShareQueues) put(b ShareBinding) (r queues.Request, _ error) {
	image := s.svc.Meta.Image()
	r = queues.Request{Do: queues.Put, Config: b.Config, Source: queueSourceIn(image, b.Config.Topic)}
	if r.Source.ID == 0 || r.Source.ID != b.Source.ID || r.Source.View != b.Source.View {
		return r, errcode.New(errcode.UnknownTopicOrPartition, "%q was deleted or changed during the request; retry", b.Config.Topic)
	}
	if t := image.Topic(b.Config.DeadLetterTopic); t != nil && uint64(t.ID) == r.Source.ID {
		return r, errcode.New(errcode.InvalidRequest, "share group %q cannot read its dead-letter topic; use another group", b.Config.ShareGroup)
	}
	return r, nil
}

// Update sets a queue that exists.
func (s ShareQueues) Update(ctx context.Context, b ShareBinding) error {
	r, err := s.put(b)
	if err == nil {
		r.Existing = true
		_, err = s.Ask(ctx, b.Config.ShareGroup, b.Config.Topic, r)
	}
	return err
}

// Create sets a queue. A new one begins where the settings say, except at the offsets in start, by partition.
func (s ShareQueues) Create(ctx context.Context, b ShareBinding, settings shareconfig.Config, start map[int32]int64) error {
	at := fetch.OffsetSpec{At: fetch.OffsetLatest}
	switch {
	case settings.Earliest:
		at.At = fetch.OffsetEarliest
	case settings.Age >= 0:
		at = fetch.OffsetSpec{At: fetch.OffsetAtTime, Time: time.Now().Add(-settings.Age)}
	}
	offsets, logs, err := s.svc.offsetsAt(ctx, b.Config.Topic, nil, at, !settings.Earliest)
	if err != nil {
		return err
	}
	r, err := s.put(b)
	if err != nil {
		return err
	}
	r.Start, r.Epochs = positionsOf(offsets, logs)
	for partition, offset := range start {
		if int(partition) < len(r.Start) {
			r.Start[partition] = min(offset, r.Start[partition]) // Seek follows; a consumer must skip nothing before that
		}
	}
	if _, err = s.svc.open(ctx); err == nil {
		_, err = s.Ask(ctx, b.Config.ShareGroup, b.Config.Topic, r)
	}
	return err
}

// positionsOf returns the Start and the Epochs of a queues.Request.
func positionsOf(offsets []groups.Offset, logs []groups.LogState) (start []int64, epochs []int32) {
	for _, o := range offsets {
		start = append(start, o.Offset)
	}
	for _, l := range logs {
		epochs = append(epochs, l.LeaderEpoch)
	}
	return start, epochs
}

// Seek moves a queue to the offsets in start, by partition, or to the end of a partition if that comes first.
func (s ShareQueues) Seek(ctx context.Context, b ShareBinding, start map[int32]int64) error {
	r := queues.Request{Do: queues.Seek, Source: b.Source}
	r.Start, r.Epochs = slices.Repeat([]int64{-1}, int(b.Source.Partitions)), make([]int32, b.Source.Partitions)
	var numbers []int32
	for partition := range start {
		numbers = append(numbers, partition)
	}
	ends, logs, err := s.svc.offsetsAt(ctx, b.Config.Topic, numbers, fetch.OffsetSpec{At: fetch.OffsetLatest}, true)
	if err != nil {
		return err
	}
	for i, partition := range numbers {
		r.Start[partition] = min(start[partition], ends[i].Offset)
		if logs != nil {
			r.Epochs[partition] = logs[i].LeaderEpoch
		}
	}
	_, err = s.Ask(ctx, b.Config.ShareGroup, b.Config.Topic, r)
	return err
}

// Of returns the queues of a group.
func (s ShareQueues) Of(ctx context.Context, group string) ([]queues.View, error) {
	answer, err := s.Ask(ctx, group, "", queues.Request{Do: queues.List})
	if errcode.Is(err, errcode.UnknownQueue) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(answer.Queues, func(v queues.View) bool { return v.ShareGroup != group }), nil
}

// SharePosition is the progress of a share group in a partition.
type SharePosition struct {
	Start int64 // the first offset that is not finished
	Lag   int64 // -1 while the partition has no leader
}

// Positions returns the progress by partition, or nothing if the queue's topic is gone.
func (s ShareQueues) Positions(ctx context.Context, v *queues.View) []SharePosition {
	if s.Source(v.Topic).ID != v.TopicID {
		return nil
	}
	states := s.svc.logEnds()(ctx, v.Topic)
	all := make([]SharePosition, len(v.Progress))
	for i, p := range v.Progress {
		all[i] = SharePosition{Start: v.Settled[i], Lag: -1}
		if i < len(states) && states[i].HighWatermark >= p.Next {
			all[i].Start = max(all[i].Start, states[i].LogStartOffset)
			all[i].Lag = p.Available + p.Leased + p.Delayed + states[i].HighWatermark - max(p.Next, states[i].LogStartOffset)
		}
	}
	return all
}
