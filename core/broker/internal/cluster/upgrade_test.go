package cluster_test

import (
	"fmt"
	"testing"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

func holdFloor(o *broker.Options) { o.HoldFormatVersion = metadata.FloorVersion }

func wantFormat(t *testing.T, b *brokertest.Broker, want int) {
	t.Helper()
	if got := b.Parts.Meta.Image().AgreedVersion(); got != want {
		t.Fatalf("the format version is %d, want %d", got, want)
	}
}

func TestANewClusterStartsAtTheNewestFormat(t *testing.T) {
	t.Parallel()
	wantFormat(t, brokertest.Start(t, broker.Options{}), metadata.KnownVersion)
	wantFormat(t, brokertest.Start(t, broker.Options{HoldFormatVersion: metadata.FloorVersion}), metadata.FloorVersion)
}

func TestFormatRisesWhenTheLastHoldEnds(t *testing.T) {
	for _, removed := range []bool{false, true} {
		t.Run(fmt.Sprint("removed=", removed), func(t *testing.T) {
			t.Parallel()
			first, o := brokertest.MemberAt(t, nil, holdFloor)
			second, other := brokertest.MemberAt(t, first, holdFloor)
			restart := func(b *brokertest.Broker, o broker.Options) *brokertest.Broker {
				brokertest.CloseBroker(t, b)
				o.HoldFormatVersion = 0
				b = brokertest.OpenMember(t, brokertest.ListenAgain(t, o))
				replicatest.Await(t, "the broker is ready", func() bool { return b.Ready() == nil })
				return b
			}
			first = restart(first, o)
			wantFormat(t, first, metadata.FloorVersion)
			if !removed {
				wantFormat(t, restart(second, other), metadata.KnownVersion)
				return
			}
			_, err := first.Parts.Meta.Propose(t.Context(), metadata.RemoveBroker{ID: other.BrokerID})
			must(t, 0, err)
			replicatest.Await(t, "the format version rises", func() bool { return first.Parts.Meta.Image().Upgraded() })
		})
	}
}

func TestTheLastBrokerRaisesTheFormatWithoutAPeerPort(t *testing.T) {
	t.Parallel()
	var identity datadir.Identity
	var err error
	b, o := brokertest.MemberAt(t, nil, holdFloor, func(o *broker.Options) { identity, err = datadir.Identify(vfs.OS(), o.DataDir, "test") })
	must(t, 0, err)
	_, err = b.Parts.Meta.Propose(t.Context(), metadata.RegisterBroker{
		ID: "1", Incarnation: identity.Directory, Peer: o.Peer.Address, HTTP: o.Advertise, Knows: metadata.FloorVersion,
	})
	must(t, 0, err)
	brokertest.CloseBroker(t, b)
	o.Peer, o.HoldFormatVersion = broker.PeerOptions{}, 0
	wantFormat(t, brokertest.OpenMember(t, o), metadata.KnownVersion)
}
