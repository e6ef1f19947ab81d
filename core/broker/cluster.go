package broker

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// statusTimeout is how long other brokers may take to say how they are.
const statusTimeout = time.Second

// Ready is why the broker does not serve, nil when it does. Partitions that are damaged, could not be opened or have
// failed have their requests answered with an error, and Brokers counts them: that is no reason to send the requests of
// all others elsewhere. Only when every partition here has failed is it the broker's disk.
func (b *Broker) Ready() error {
	if b.ctx.Err() != nil {
		return errcode.New(errcode.ShuttingDown, "the broker is shutting down")
	}
	var failure error
	for t := range b.catalog.states {
		for _, p := range t.replicas {
			if failure = p.Failure(); failure == nil {
				return nil
			}
		}
	}
	return failure
}

// Cluster describes the cluster.
func (b *Broker) Cluster(ctx context.Context) (*api.Cluster, error) {
	brokers, err := b.Brokers(ctx)
	if err != nil {
		return nil, err
	}
	image := b.meta.Image()
	partitions, led := 0, 0
	for _, t := range image.Topics() {
		partitions += int(t.Partitions)
	}
	for _, other := range brokers {
		led += other.Leads
	}
	moves := movesIn(image)
	for i := range moves {
		addProgress(&moves[i], brokers)
	}
	return &api.Cluster{
		ClusterID: image.ClusterID(), Version: b.opts.Version, Leader: string(b.meta.Leader()), Brokers: brokers,
		Topics: len(image.Topics()), Partitions: partitions, Leaderless: max(partitions-led, 0),
		Views: len(image.Views()), Modules: len(image.Modules()), Moves: moves,
	}, nil
}

// movesIn are the partitions whose replicas are on their way.
func movesIn(image *metadata.Image) []api.Move {
	moves := []api.Move{}
	for _, t := range image.Topics() {
		for p := range t.Partitions {
			if a := image.Assignment(t, p); a.Target != nil {
				moves = append(moves, api.Move{Topic: t.Name, Partition: p, From: a.Replicas, To: a.Target})
			}
		}
	}
	return moves
}

// Brokers describes the brokers of the cluster. Each is asked how it is.
func (b *Broker) Brokers(ctx context.Context) ([]api.Broker, error) {
	registered := b.meta.Image().Brokers()
	if len(registered) == 0 {
		return []api.Broker{b.status()}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	infos := make([]api.Broker, len(registered))
	var g errgroup.Group
	for i, m := range registered {
		g.Go(func() error {
			infos[i] = b.statusOf(ctx, m)
			return nil
		})
	}
	return infos, g.Wait()
}

// statusOf asks a broker how it is. Of one that does not answer, what the metadata says is all that is known.
func (b *Broker) statusOf(ctx context.Context, m *metadata.Broker) api.Broker {
	if m.ID == string(b.id) {
		return b.status()
	}
	var info api.Broker
	answer, err := b.opts.Peers.Call(ctx, raft.ServerID(m.ID), serviceStatus)
	if err == nil {
		err = json.Unmarshal(answer, &info)
	}
	if err != nil {
		info = brokerShape(m)
		info.State, info.Partitions = api.BrokerUnreachable, replicasOf(m.ID, b.meta.Image())
	}
	info.Metadata = b.roleOf(m.ID)
	return info
}

// status describes this broker.
func (b *Broker) status() api.Broker {
	info := api.Broker{ID: string(b.id), HTTP: b.opts.Advertise}
	image := b.meta.Image()
	if m := image.Broker(info.ID); m != nil {
		info = brokerShape(m)
	}
	info.State, info.Metadata = api.BrokerServing, b.roleOf(info.ID)
	info.Version, info.StartedAt = b.opts.Version, b.startedAt
	info.Verifying, info.Rebuilt = b.repairer.scrubs.Load() > 0, int(b.repairer.rebuilt.Load())
	for t := range b.catalog.states {
		for i := range t.places {
			at := &t.places[i]
			if at.away() {
				continue
			}
			info.Partitions++
			if at.problem() != nil || at.corruption() != nil {
				info.Failing++
			}
			if at.replica != nil && at.replica.Leads() {
				info.Leads++
				b.countReplicas(&info, t, int32(i))
			}
		}
	}
	if info.Draining { // whoever waits for 0 must also wait for those that are not open yet
		info.Partitions = max(info.Partitions, replicasOf(info.ID, image))
	}
	return info
}

// ClusterFigures are what one broker knows of the cluster's health.
type ClusterFigures struct {
	Unreachable     int64 // other brokers
	UnderReplicated int64 // partitions that it leads
	Leaderless      int64 // replicated Raft groups here
	Failing         int64 // replicas here
}

// ClusterFigures asks no other broker.
func (b *Broker) ClusterFigures() ClusterFigures {
	status := b.status()
	f := ClusterFigures{UnderReplicated: int64(status.Behind), Failing: int64(status.Failing)}
	for _, id := range b.others() {
		if !b.directory.reachable(id) {
			f.Unreachable++
		}
	}
	for g := range b.groups {
		if leader := g.Leader(); leader == "" || !b.directory.reachable(leader) {
			f.Leaderless++
		}
	}
	return f
}

// roleOf is what a broker is in the metadata group.
func (b *Broker) roleOf(id string) string {
	if string(b.meta.Leader()) == id {
		return api.MetadataLeader
	}
	if slices.Contains(b.meta.Voters(), id) {
		return api.MetadataVoter
	}
	return api.MetadataLearner
}

// others are all brokers of the cluster but this one.
func (b *Broker) others() []raft.ServerID {
	var ids []raft.ServerID
	for _, other := range b.meta.Image().Brokers() {
		if id := raft.ServerID(other.ID); id != b.id {
			ids = append(ids, id)
		}
	}
	return ids
}

// AllocateProducerID returns an id for an idempotent producer that nobody else has or will have; its epoch
// is 0.
func (b *Broker) AllocateProducerID(ctx context.Context) (int64, error) { return b.ids.Next(ctx) }
