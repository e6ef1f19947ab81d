package broker

import (
	"context"
	"encoding/json"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/witness"
)

// followBrokers keeps connections to the brokers that the metadata names.
func (svc *clusterService) followBrokers() {
	for image := svc.meta.Image(); ; {
		svc.member.node.SetPeers(svc.directory.Others())
		svc.witnessBrokers(image)
		svc.mover.Notify()
		next, _, err := svc.meta.WaitChange(svc.lifetime, image)
		if err != nil {
			return
		}
		image = next
	}
}

// announce tells the cluster where this broker is now, until it knows. A broker that has always been alone has nobody to
// tell.
func (svc *clusterService) announce(ctx context.Context) {
	for retries := remote.LeaderBackoff(); svc.meta.Image().Broker(string(svc.id)) != nil; {
		err := svc.register(ctx, true)
		if errcode.Is(err, errcode.BrokerIDNotRegistered) {
			svc.member.leave()
		}
		if err == nil || ctx.Err() != nil {
			return
		}
		retries.Wait(ctx.Done())
	}
}

// joinPeers begins to answer the other brokers, and to do what a cluster needs.
func (svc *clusterService) joinPeers() {
	if svc.member.node == nil {
		return
	}
	svc.repairer.Serve()
	svc.modules.Files.Serve()
	svc.tasks.Go(svc.modules.ReplicateModules)
	svc.member.node.Handle(remote.ServiceMetadata, func(ctx context.Context, _ raft.ServerID, entry []byte) ([]byte, error) {
		return svc.meta.Serve(ctx, entry)
	})
	svc.member.node.Handle(remote.ServiceStatus, func(context.Context, raft.ServerID, []byte) ([]byte, error) {
		return json.Marshal(svc.status())
	})
	svc.tasks.Go(svc.followBrokers)
	svc.tasks.Go(func() { svc.announce(svc.lifetime) })
	svc.member.node.Handle(remote.ServiceReaches, svc.succession.answerReaches)
	svc.member.node.Handle(remote.ServiceLed, svc.succession.answerLed)
	svc.member.node.Handle(remote.ServiceRemoved, svc.member.answerRemoved)
	svc.tasks.Go(svc.member.watchMembership)
	svc.tasks.Go(func() { svc.mover.Run(svc.lifetime) })
	svc.tasks.Go(func() { svc.elector.Run(svc.lifetime) })
	svc.tasks.Go(func() { svc.balancer.Run(svc.lifetime) })
}

// witnessBrokers tells the witness of the brokers in an image. Metadata from before the start may lack some, so it drops none.
func (svc *clusterService) witnessBrokers(image *metadata.Image) {
	members := map[string]witness.Member{}
	if !svc.fresh.IsCurrent() {
		members = svc.member.witness.Members()
	}
	for _, m := range image.Brokers() {
		if m.ID != string(svc.id) {
			members[m.ID] = witness.Member{Directory: m.Incarnation, Address: m.Peer}
		}
	}
	svc.member.witness.SetMembers(members)
}
