package cluster

import (
	"cmp"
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
	"github.com/wasmill/wasmill/core/broker/internal/disk"
	"github.com/wasmill/wasmill/core/broker/internal/maintenance"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/cluster/controller"
	"github.com/wasmill/wasmill/core/cluster/reassign"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// Service describes the cluster, changes its members and runs its background tasks.
type Service struct {
	ID         raft.ServerID
	Version    string
	Advertise  string
	StartedAt  time.Time
	Member     *Membership
	Peers      remote.Peers
	Directory  *remote.Directory
	Meta       *controller.Controller
	Catalog    *catalog.Catalog
	Fresh      *reconcile.Freshness
	Changes    *reconcile.Proposer
	Modules    *admin.Modules
	Topics     *admin.Topics
	Repairer   *maintenance.Repairer
	Deadlines  *maintenance.Deadlines
	Readers    *maintenance.Readers
	Space      *disk.Space
	Succession *Succession
	Mover      *reassign.Mover
	Elector    *reassign.Elector
	Balancer   *reassign.Balancer
	Logger     *slog.Logger
	Tasks      *sync.WaitGroup // the broker waits for them when it closes
	Lifetime   context.Context // of the broker

	MinReplication admin.MinReplication // also the number of brokers that must remain

	Original    func() error    // fails if the data directory is a copy
	Origins     func() []string // see api.Cluster
	CheckKeys   func() error    // fails if this broker cannot decrypt a secret
	TierProblem func() error    // why this broker cannot use the tier store

	catchUp catchUp
}

// statusTimeout is how long other brokers may take to say how they are.
const statusTimeout = time.Second

// Cluster implements broker.Broker.Cluster.
func (svc *Service) Cluster(ctx context.Context) (*api.Cluster, error) {
	brokers, err := svc.Brokers(ctx)
	if err != nil {
		return nil, err
	}
	image := svc.Meta.Image()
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
		ClusterID: image.ClusterID(), Version: svc.Version, Leader: string(svc.Meta.Leader()), Brokers: brokers,
		Topics: len(image.Topics()), Partitions: partitions, Leaderless: max(partitions-led, 0),
		Views: len(image.Views()), Modules: len(image.Modules()), Moves: moves,
		UnderReplicatedTopics: underReplicated(image, brokers), FormatVersion: image.AgreedVersion(), Origins: svc.Origins(),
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
func (svc *Service) Brokers(ctx context.Context) ([]api.Broker, error) {
	registered := svc.Meta.Image().Brokers()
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
func (svc *Service) statusOf(ctx context.Context, m *metadata.Broker) api.Broker {
	if m.ID == string(svc.ID) {
		return svc.status()
	}
	var info api.Broker
	answer, err := svc.Peers.Call(ctx, raft.ServerID(m.ID), remote.ServiceStatus)
	if err == nil {
		err = json.Unmarshal(answer, &info)
	}
	if err != nil {
		info = shape.Broker(m)
		info.State, info.Partitions = api.BrokerUnreachable, catalog.ReplicasOf(m.ID, svc.Meta.Image())
		info.UnreachableCause = unreachableCause(err)
	}
	info.Metadata, info.FormatVersion = svc.roleOf(m.ID), cmp.Or(info.FormatVersion, m.Knows)
	if info.Maintenance != m.Maintenance { // after a start, its metadata may be old
		info.Maintenance, info.MaintenanceStatus = m.Maintenance, nil
	}
	return info
}

// status describes this broker.
func (svc *Service) status() api.Broker {
	info := api.Broker{ID: string(svc.ID), HTTP: svc.Advertise}
	image := svc.Meta.Image()
	if m := image.Broker(info.ID); m != nil {
		info = shape.Broker(m)
	}
	info.State, info.Metadata = api.BrokerServing, svc.roleOf(info.ID)
	info.Version, info.StartedAt = svc.Version, svc.StartedAt
	info.Verifying, info.Rebuilt = svc.Repairer.Scrubs.Load() > 0, int(svc.Repairer.Rebuilt.Load())
	info.FormatVersion = metadata.KnownVersion
	if limit := svc.Meta.Format().Limit(); limit < metadata.KnownVersion {
		info.HeldFormatVersion = limit
	}
	svc.addHealth(&info)
	if info.Maintenance { // first, so that Leads has no leadership that this counts as transferred
		info.MaintenanceStatus = svc.Succession.maintenanceStatus(image)
	}
	for t := range svc.Catalog.States {
		behind := info.Behind
		for i := range t.Places {
			at := &t.Places[i]
			if at.Away() {
				continue
			}
			_, bytes := at.Size()
			info.Partitions++
			info.SizeBytes += bytes
			if at.Problem() != nil || at.Corruption() != nil {
				info.Failing++
			}
			if at.Replica != nil && at.Replica.Leads() {
				info.Leads++
				svc.countReplicas(&info, t, int32(i))
			}
		}
		if info.Behind > behind {
			info.UnderReplicatedTopics = append(info.UnderReplicatedTopics, t.Name)
		}
	}
	slices.Sort(info.UnderReplicatedTopics)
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

	UnderReplicatedTopics int64 // with such partitions
	CatchingUp            int64 // replicas here
	Ready, Fenced         bool
	MetadataVersion       uint64
	MetadataLag           time.Duration // since the broker last knew that it had all metadata
	DiskFreeBytes         int64         // -1 if unknown
	DiskFull              bool
	OverdueErasures       int64 // one for each topic and cause
	PeerCalls             int64 // received from other brokers since startup

	Maintenance          bool
	MaintenanceRemaining int64 // leaderships that it has yet to transfer
}

// ClusterFigures implements broker.Broker.ClusterFigures.
func (svc *Service) ClusterFigures() ClusterFigures {
	status := svc.status()
	f := ClusterFigures{
		UnderReplicated: int64(status.Behind), Failing: int64(status.Failing),
		UnderReplicatedTopics: int64(len(status.UnderReplicatedTopics)), CatchingUp: int64(status.CatchingUp),
		Ready: svc.readiness() == nil, Fenced: status.Fenced, MetadataVersion: status.MetadataVersion,
		MetadataLag: svc.Fresh.Lease.Age(), DiskFreeBytes: -1, DiskFull: status.DiskProblem == api.DiskFull,
		OverdueErasures: int64(len(status.OverdueErasures)),
	}
	if s := status.MaintenanceStatus; s != nil {
		f.Maintenance, f.MaintenanceRemaining = true, int64(s.Remaining)
	}
	if svc.Member.Node != nil {
		f.PeerCalls = svc.Member.Node.Calls()
	}
	if status.DiskFreeBytes != nil {
		f.DiskFreeBytes = *status.DiskFreeBytes
	}
	for _, id := range svc.Directory.Others() {
		if !svc.Directory.Reachable(id) {
			f.Unreachable++
		}
	}
	for g := range svc.Succession.Groups {
		if leader := g.Leader(); leader == "" || !svc.Directory.Reachable(leader) {
			f.Leaderless++
		}
	}
	return f
}

// roleOf is what a broker is in the metadata group.
func (svc *Service) roleOf(id string) string {
	if string(svc.Meta.Leader()) == id {
		return api.MetadataLeader
	}
	if slices.Contains(svc.Meta.Voters(), id) {
		return api.MetadataVoter
	}
	return api.MetadataLearner
}

// Repair implements broker.Broker.Repair.
func (svc *Service) Repair(ctx context.Context) error {
	svc.Repairer.RequestScrub()
	var errs []error
	for _, id := range svc.Directory.Others() {
		_, err := svc.Peers.Call(ctx, id, remote.ServiceScrub)
		errs = append(errs, err)
	}
	if err := errors.Join(errs...); err != nil {
		return errcode.New(errcode.NotLeaderOrFollower, "not all brokers can verify their replicas; start or upgrade them, then retry: %w", err)
	}
	return nil
}
