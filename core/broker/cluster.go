package broker

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/admin"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/maintenance"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/controller"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/reassign"
)

// clusterService describes the cluster, changes its members and runs its background tasks.
type clusterService struct {
	id         raft.ServerID
	version    string
	advertise  string
	startedAt  time.Time
	member     *membership
	peers      Peers
	directory  *remote.Directory
	meta       *controller.Controller
	ids        *controller.ProducerIDs
	catalog    *catalog.Catalog
	fresh      *reconcile.Freshness
	changes    *reconcile.Proposer
	modules    *admin.Modules
	repairer   *maintenance.Repairer
	succession *succession
	mover      *reassign.Mover
	elector    *reassign.Elector
	balancer   *reassign.Balancer
	logger     *slog.Logger
	tasks      *sync.WaitGroup // the broker waits for them when it closes
	lifetime   context.Context // of the broker
}

// statusTimeout is how long other brokers may take to say how they are.
const statusTimeout = time.Second

// Ready implements broker.Broker.Ready.
func (svc *clusterService) Ready() error {
	if svc.lifetime.Err() != nil {
		return errcode.New(errcode.ShuttingDown, "the broker is shutting down")
	}
	var failure error
	for t := range svc.catalog.States {
		for _, p := range t.Replicas {
			if failure = p.Failure(); failure == nil {
				return nil
			}
		}
	}
	return failure
}

// Cluster implements broker.Broker.Cluster.
func (svc *clusterService) Cluster(ctx context.Context) (*api.Cluster, error) {
	brokers, err := svc.Brokers(ctx)
	if err != nil {
		return nil, err
	}
	image := svc.meta.Image()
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
		ClusterID: image.ClusterID(), Version: svc.version, Leader: string(svc.meta.Leader()), Brokers: brokers,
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

// Brokers implements broker.Broker.Brokers.
func (svc *clusterService) Brokers(ctx context.Context) ([]api.Broker, error) {
	registered := svc.meta.Image().Brokers()
	if len(registered) == 0 {
		return []api.Broker{svc.status()}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	infos := make([]api.Broker, len(registered))
	var g errgroup.Group
	for i, m := range registered {
		g.Go(func() error {
			infos[i] = svc.statusOf(ctx, m)
			return nil
		})
	}
	return infos, g.Wait()
}

// statusOf asks a broker how it is. Of one that does not answer, what the metadata says is all that is known.
func (svc *clusterService) statusOf(ctx context.Context, m *metadata.Broker) api.Broker {
	if m.ID == string(svc.id) {
		return svc.status()
	}
	var info api.Broker
	answer, err := svc.peers.Call(ctx, raft.ServerID(m.ID), remote.ServiceStatus)
	if err == nil {
		err = json.Unmarshal(answer, &info)
	}
	if err != nil {
		info = shape.Broker(m)
		info.State, info.Partitions = api.BrokerUnreachable, catalog.ReplicasOf(m.ID, svc.meta.Image())
	}
	info.Metadata = svc.roleOf(m.ID)
	return info
}

// status describes this broker.
func (svc *clusterService) status() api.Broker {
	info := api.Broker{ID: string(svc.id), HTTP: svc.advertise}
	image := svc.meta.Image()
	if m := image.Broker(info.ID); m != nil {
		info = shape.Broker(m)
	}
	info.State, info.Metadata = api.BrokerServing, svc.roleOf(info.ID)
	info.Version, info.StartedAt = svc.version, svc.startedAt
	info.Verifying, info.Rebuilt = svc.repairer.Scrubs.Load() > 0, int(svc.repairer.Rebuilt.Load())
	for t := range svc.catalog.States {
		for i := range t.Places {
			at := &t.Places[i]
			if at.Away() {
				continue
			}
			info.Partitions++
			if at.Problem() != nil || at.Corruption() != nil {
				info.Failing++
			}
			if at.Replica != nil && at.Replica.Leads() {
				info.Leads++
				svc.countReplicas(&info, t, int32(i))
			}
		}
	}
	if info.Draining { // whoever waits for 0 must also wait for those that are not open yet
		info.Partitions = max(info.Partitions, catalog.ReplicasOf(info.ID, image))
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

// ClusterFigures implements broker.Broker.ClusterFigures.
func (svc *clusterService) ClusterFigures() ClusterFigures {
	status := svc.status()
	f := ClusterFigures{UnderReplicated: int64(status.Behind), Failing: int64(status.Failing)}
	for _, id := range svc.directory.Others() {
		if !svc.directory.Reachable(id) {
			f.Unreachable++
		}
	}
	for g := range svc.succession.groups {
		if leader := g.Leader(); leader == "" || !svc.directory.Reachable(leader) {
			f.Leaderless++
		}
	}
	return f
}

// roleOf is what a broker is in the metadata group.
func (svc *clusterService) roleOf(id string) string {
	if string(svc.meta.Leader()) == id {
		return api.MetadataLeader
	}
	if slices.Contains(svc.meta.Voters(), id) {
		return api.MetadataVoter
	}
	return api.MetadataLearner
}

// AllocateProducerID implements broker.Broker.AllocateProducerID.
func (svc *clusterService) AllocateProducerID(ctx context.Context) (int64, error) {
	return svc.ids.Next(ctx)
}

// Repair implements broker.Broker.Repair.
func (svc *clusterService) Repair(ctx context.Context) error {
	svc.repairer.RequestScrub()
	var errs []error
	for _, id := range svc.directory.Others() {
		_, err := svc.peers.Call(ctx, id, remote.ServiceScrub)
		errs = append(errs, err)
	}
	if err := errors.Join(errs...); err != nil {
		return errcode.New(errcode.NotLeaderOrFollower, "not all brokers verify their replicas; start or upgrade them, then retry: %w", err)
	}
	return nil
}
