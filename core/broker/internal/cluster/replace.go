package cluster

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/admin"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// livenessTimeout is how long a broker may take to show that it still uses its id.
const livenessTimeout = 3 * time.Second

// predecessor returns the incarnation that a joining broker replaces, or "" if it replaces none. An empty data
// directory may take over the id of a broker that nobody reaches.
func (svc *Service) predecessor(ctx context.Context, spec api.BrokerSpec) (string, error) {
	image, id := svc.Meta.Image(), raft.ServerID(spec.ID)
	old := image.Broker(spec.ID)
	if old == nil || old.Incarnation == spec.Directory || spec.ClusterID != "" || id == svc.ID {
		return "", nil
	}
	call, cancel := context.WithTimeout(ctx, livenessTimeout)
	defer cancel()
	if _, err := svc.Peers.Call(call, id, remote.ServiceStatus); err == nil {
		return "", nil // the registration is refused as a duplicate
	}
	if reachable, _ := svc.Succession.Reaches(ctx, id); reachable {
		return "", errcode.New(errcode.RequestTimedOut,
			"broker %s may still be running; stop it, or retry when the cluster has noticed its loss", id)
	}
	return old.Incarnation, nil
}

// drain returns the command that drains a broker. Internal topics shrink with the cluster, because users cannot alter
// them.
func (svc *Service) drain(image *metadata.Image, id string) (metadata.Command, error) {
	if err := svc.MinReplication.CheckLeaving(image, id); err != nil {
		return nil, err
	}
	shrink := metadata.DrainAndShrink{ID: id}
	for _, t := range image.Topics() {
		if catalog.KeptIn(t.Name) != "" && t.Replication >= admin.Accepting(image) && t.Replication > 1 {
			shrink.Topics = append(shrink.Topics, t.Name)
		}
	}
	if b := image.Broker(id); b == nil || b.Draining || len(shrink.Topics) == 0 {
		return metadata.DrainBroker{ID: id, Draining: true}, nil
	}
	for _, b := range image.Brokers() {
		if b.ID != id && !b.Draining && !svc.Directory.Reachable(raft.ServerID(b.ID)) {
			return nil, errcode.New(errcode.BrokerInUse, "broker %s is needed: internal topics would lose their majority "+
				"while broker %s is unreachable; start or drain that broker first", id, b.ID)
		}
	}
	return shrink, nil
}
