package cluster

import (
	"context"
	"encoding/json"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/cluster/witness"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// followBrokers keeps connections to the brokers that the metadata names.
func (svc *Service) followBrokers() {
	for image := svc.Meta.Image(); ; {
		svc.Member.Node.SetPeers(svc.Directory.Others())
		svc.witnessBrokers(image)
		svc.Mover.Notify()
		next, _, err := svc.Meta.WaitChange(svc.Lifetime, image)
		if err != nil {
			return
		}
		image = next
	}
}

// announce tells the cluster where this broker is now, until it knows. A broker that has always been alone has nobody to
// tell.
func (svc *Service) announce(ctx context.Context) {
	for retries := remote.LeaderBackoff(); svc.Meta.Image().Broker(string(svc.ID)) != nil; {
		err := svc.register(ctx, true)
		if errcode.Is(err, errcode.BrokerIDNotRegistered) {
			svc.Member.leave()
		}
		if err == nil || ctx.Err() != nil {
			return
		}
		retries.Wait(ctx.Done())
	}
}

// JoinPeers begins to answer the other brokers, and to do what a cluster needs.
func (svc *Service) JoinPeers() {
	if svc.Member.Node == nil {
		return
	}
	svc.Repairer.Serve()
	svc.Modules.Files.Serve()
	svc.Tasks.Go(svc.Modules.ReplicateModules)
	svc.Member.Node.Handle(remote.ServiceStatus, func(context.Context, raft.ServerID, []byte) ([]byte, error) {
		return json.Marshal(svc.status())
	})
	svc.Member.Node.Handle(remote.ServiceFinalize, Finalizer{svc}.Answer)
	svc.Tasks.Go(svc.followBrokers)
	svc.Tasks.Go(func() { svc.announce(svc.Lifetime) })
	addresses := addressExchange{svc.Member}
	svc.Member.Node.Handle(remote.ServiceAddresses, addresses.receive)
	svc.Tasks.Go(func() { addresses.run(svc.Lifetime) })
	svc.Member.Node.Handle(remote.ServiceReaches, svc.Succession.answerReaches)
	svc.Member.Node.Handle(remote.ServiceLed, svc.Succession.answerLed)
	svc.Member.Node.Handle(remote.ServiceRemoved, svc.Member.answerRemoved)
	svc.Tasks.Go(svc.Member.watchMembership)
	svc.Tasks.Go(func() { svc.Mover.Run(svc.Lifetime) })
	svc.Tasks.Go(func() { svc.Elector.Run(svc.Lifetime) })
	svc.Tasks.Go(func() { svc.Balancer.Run(svc.Lifetime) })
}

// witnessBrokers tells the witness of the brokers in an image. Metadata from before the start may lack some, so it drops none.
func (svc *Service) witnessBrokers(image *metadata.Image) {
	members := map[string]witness.Member{}
	if !svc.Fresh.IsCurrent() {
		members = svc.Member.witness.Members()
	}
	for _, m := range image.Brokers() {
		if m.ID != string(svc.ID) {
			members[m.ID] = witness.Member{Directory: m.Incarnation, Address: m.Peer}
		}
	}
	svc.Member.witness.SetMembers(members)
}
