package admin

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/peerapi"
	"github.com/wasmill/wasmill/core/broker/internal/produce"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/cluster/controller"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/rollout"
)

// Topics creates, changes and describes topics.
type Topics struct {
	ID        raft.ServerID
	Directory *remote.Directory
	Leaders   *remote.Leaders
	Meta      *controller.Controller
	Catalog   *catalog.Catalog
	Fresh     *reconcile.Freshness
	Changes   *reconcile.Proposer
	Writer    *produce.Writer
	Logger    *slog.Logger

	MinReplication MinReplication
	HasTierStore   bool
	// Formed, if set, waits until a new cluster has its expected size.
	Formed func(context.Context) error
	// Grow is deploy.Service.Grow.
	Grow func(ctx context.Context, build func(context.Context) (metadata.Command, error)) error
	// Replicas asks the leaders of a topic which replicas are in sync.
	Replicas func(context.Context, *catalog.TopicState) []api.PartitionReplicas
}

// CreateTopic implements broker.Broker.CreateTopic.
func (svc *Topics) CreateTopic(ctx context.Context, spec api.TopicSpec) (*api.Topic, error) {
	if err := catalog.RefuseInternal(spec.Name); err != nil {
		return nil, err
	}
	if err := svc.Create(ctx, spec); err != nil {
		return nil, err
	}
	return svc.Topic(ctx, spec.Name)
}

func (svc *Topics) Create(ctx context.Context, spec api.TopicSpec) error {
	return svc.CreatePlaced(ctx,
		metadata.CreateTopic{Name: spec.Name, Partitions: spec.Partitions, Replication: spec.Replication, Config: spec.Config})
}

// AlterTopic implements broker.Broker.AlterTopic.
func (svc *Topics) AlterTopic(ctx context.Context, name string, change api.TopicChange) (*api.Topic, error) {
	c := metadata.AlterTopic{Name: name, Partitions: change.Partitions, Replication: change.Replication, Config: change.Config}
	var err error
	if change.ValidateOnly {
		err = svc.validateChange(ctx, c)
	} else {
		err = svc.AlterPlaced(ctx, c)
	}
	if err != nil {
		return nil, err
	}
	return svc.Topic(ctx, name)
}

// place changes the metadata by a command that names brokers for replicas. It is made again when one of them has left
// meanwhile. Brokers that cannot be reached are named only when the others do not suffice, which is logged.
func (svc *Topics) place(ctx context.Context, topic string, command func(image *metadata.Image, unreachable []string) (metadata.Command, [][]string)) error {
	if svc.Formed != nil {
		if err := svc.Formed(ctx); err != nil {
			return err
		}
	}
	for tries := 1; ; tries++ {
		unreachable := svc.Directory.Unavailable()
		var c metadata.Command
		var replicas [][]string
		err := svc.Fresh.Recheck(ctx, func(image *metadata.Image) (err error) {
			c, replicas = command(image, unreachable)
			if err = svc.checkBroker(image, c); err == nil {
				c, err = svc.checkGrowth(ctx, image, c)
			}
			return err
		})
		if err != nil {
			return err
		}
		err = svc.serve(ctx, allowExtended(c), topic)
		if tries < maxPlacements && errcode.Is(err, errcode.InvalidReplicaAssignment) {
			continue
		}
		missing := slices.DeleteFunc(unreachable, func(id string) bool { return !slices.Contains(slices.Concat(replicas...), id) })
		if err == nil && len(missing) > 0 {
			svc.Logger.Warn("a topic has replicas on brokers that are unreachable or cannot write, because too few others exist",
				"topic", topic, "brokers", missing)
		}
		return err
	}
}

// checkBroker refuses a command that this broker's own settings rule out.
func (svc *Topics) checkBroker(image *metadata.Image, c metadata.Command) error {
	if _, enables := metadata.SetsTiering(c); enables && !svc.HasTierStore {
		return errcode.New(errcode.InvalidConfig, "remote.storage.enable=true needs a tier store; start all brokers with --tier-store")
	}
	return svc.MinReplication.Check(image, c)
}

const (
	maxPlacements = 3
	// usualReplication lets one broker fail, and another one while that is mended, without a loss.
	usualReplication = 3
)

// DefaultReplication is the replication factor of topics that are made without one.
func DefaultReplication(image *metadata.Image) int16 {
	available := 0
	for _, b := range image.Brokers() {
		if !b.Draining {
			available++
		}
	}
	if available < usualReplication {
		return 1
	}
	return usualReplication
}

// DeleteTopic implements broker.Broker.DeleteTopic.
func (svc *Topics) DeleteTopic(ctx context.Context, name string) error {
	if err := catalog.RefuseInternal(name); err != nil {
		return err
	}
	_, err := svc.Changes.Serve(ctx, metadata.DeleteTopic{Name: name}, name)
	return err
}

// DeleteRecords implements broker.Broker.DeleteRecords.
func (svc *Topics) DeleteRecords(ctx context.Context, name string, number int32, before int64) (int64, error) {
	t, err := svc.Fresh.Writable(ctx, name)
	if err != nil {
		return 0, err
	}
	d, err := svc.Writer.Find(t.Routing(), number)
	if err != nil {
		return 0, err
	}
	start, err := d.DeleteRecords(ctx, before)
	if err == nil {
		request.LogCall(ctx, svc.Logger, "records deleted", "topic", name, "partition", number, "log_start_offset", start)
	}
	return start, err
}

// Topics implements broker.Broker.Topics.
func (svc *Topics) Topics(ctx context.Context) ([]api.Topic, error) {
	elsewhere := svc.measureElsewhere(ctx)
	tab, image, infos := svc.Catalog.Table(), svc.Meta.Image(), []api.Topic{}
	for _, m := range image.Topics() {
		topic := tab.Topics.Get(m.Name)
		if topic == nil || catalog.KeptIn(m.Name) != "" {
			continue
		}
		t := topic.Now()
		info := t.Describe()
		if info.PipelineVersion == 0 { // the pipeline may be loading, for example after a start
			info.PipelineVersion = catalog.PipelineVersion(image.Pipeline(m.Name))
		}
		for i := range t.Places {
			at := &t.Places[i]
			records, bytes := at.Size()
			tier := catalog.DescribeTier(at.Replica)
			if told, ok := elsewhere[partitionID{t.ID, int32(i)}]; ok && !at.Here() {
				records, bytes, tier = told.Records, told.Bytes, told.Tier
			}
			addTier(&info, tier)
			info.Records += records
			info.SizeBytes += bytes
		}
		infos = append(infos, info)
	}
	return infos, nil
}

type partitionID struct {
	topic  metadata.TopicID
	number int32
}

// measureElsewhere asks the other brokers how much there is in the partitions that they lead. What is not told in time is
// missing.
func (svc *Topics) measureElsewhere(ctx context.Context) map[partitionID]peerapi.MeasuredPartition {
	if svc.Leaders.Peers == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, describeWait)
	defer cancel()
	var wait sync.WaitGroup
	var mu sync.Mutex // covers all
	all := map[partitionID]peerapi.MeasuredPartition{}
	for _, other := range svc.Fresh.Others() {
		wait.Go(func() {
			var answer peerapi.MeasuredTiers
			q := remote.Question{Call: peerapi.CallMeasureTiers, Message: &peerapi.Measure{}}
			if _, err := svc.Leaders.Call(ctx, other, q, &answer); err != nil {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			for _, p := range answer.Partitions {
				all[partitionID{metadata.TopicID(p.TopicID), p.Number}] = p
			}
		})
	}
	wait.Wait()
	return all
}

// Topic implements broker.Broker.Topic.
func (svc *Topics) Topic(ctx context.Context, name string) (*api.Topic, error) {
	t, v, err := svc.Catalog.Source(name)
	if svc.Fresh.MayKnow(ctx, &err, name) {
		t, v, err = svc.Catalog.Source(name)
	}
	if err != nil {
		return nil, err
	}
	info := t.Describe()
	if v != nil {
		info.Name, info.ViewOf, info.PipelineVersion = name, t.Name, v.Meta.Version
	}
	for i := range t.Places {
		info.State = append(info.State, t.Places[i].Describe(int32(i), svc.ID))
	}
	var asked sync.WaitGroup
	asked.Go(func() { info.Replicas = svc.Replicas(ctx, t) })
	svc.askStates(ctx, t, info.State)
	asked.Wait()
	for _, s := range info.State {
		info.Records += s.HighWatermark - s.LogStartOffset
		info.SizeBytes += s.SizeBytes
		addTier(&info, s.Tier)
	}
	return &info, nil
}

// describeWait bounds the wait for what other brokers say about their partitions: without it, the rest is told.
const describeWait = 2 * time.Second

// askStates replaces the states of partitions that other brokers lead by what those say.
func (svc *Topics) askStates(ctx context.Context, t *catalog.TopicState, states []api.PartitionState) {
	if svc.Leaders.Peers == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, describeWait)
	defer cancel()
	var asked []raft.ServerID
	var wait sync.WaitGroup
	var mu sync.Mutex // covers states and answered
	answered := make([]bool, len(states))
	ask := func(to raft.ServerID) {
		if slices.Contains(asked, to) {
			return
		}
		asked = append(asked, to)
		wait.Go(func() {
			led := svc.statesLedBy(ctx, to, t)
			mu.Lock()
			defer mu.Unlock()
			for _, s := range led {
				if s.Partition >= 0 && int(s.Partition) < len(states) {
					states[s.Partition], answered[s.Partition] = s, true
				}
			}
		})
	}
	for i := range t.Places {
		if at := &t.Places[i]; !at.Here() {
			ask(at.Leader().ID)
		}
	}
	wait.Wait()
	for i, found := range slices.Clone(answered) { // the assumed leader may be wrong
		if at := &t.Places[i]; !found && !at.Here() {
			for _, other := range at.Others.Brokers {
				ask(other.ID)
			}
		}
	}
	wait.Wait()
}

// statesLedBy returns the states of the partitions that another broker leads, or nil if it does not respond.
func (svc *Topics) statesLedBy(ctx context.Context, broker raft.ServerID, t *catalog.TopicState) []api.PartitionState {
	m := peerapi.Describe{Partition: peerapi.Partition{TopicID: uint64(t.ID), Topic: t.Name}}
	var answer peerapi.DescribedTiers
	if _, err := svc.Leaders.Call(ctx, broker, remote.Question{Call: peerapi.CallDescribeTiers, Message: &m}, &answer); err != nil {
		return nil
	}
	return answer.States
}

// EachPartition implements broker.Broker.EachPartition.
func (svc *Topics) EachPartition(visit func(topic string, state api.PartitionState)) {
	for t := range svc.Catalog.States {
		for i := range t.Places {
			if at := &t.Places[i]; !at.Away() {
				visit(t.Name, at.Describe(int32(i), svc.ID))
			}
		}
	}
}

// EachComparison implements broker.Broker.EachComparison.
func (svc *Topics) EachComparison(visit func(topic string, found rollout.Comparison)) {
	for t := range svc.Catalog.States {
		if r := t.Write.Current().Rollout(); r != nil {
			if found := r.Status().Comparison; found != nil {
				visit(t.Name, *found)
			}
		}
	}
}

// Knows implements broker.Broker.Knows.
func (svc *Topics) Knows(name string) bool {
	image := svc.Meta.Image()
	return image.Topic(name) != nil || image.View(name) != nil
}
