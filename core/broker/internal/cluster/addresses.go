package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/broker/internal/remote"
)

// addressInterval is how often relocations are sent, and the timeout of each call.
const addressInterval = 500 * time.Millisecond

// relocation is the peer address of a broker for which the metadata has another one.
type relocation struct {
	ID        raft.ServerID `json:"id"`
	Directory string        `json:"directory"`
	Address   string        `json:"address"`
}

// addressExchange lets brokers find each other after all their addresses have changed. The metadata can record the new
// addresses only after an election. Until then only the broker in --join knows them, and it cannot win the election if
// its log is behind.
type addressExchange struct{ *Membership }

// run sends the relocations that this broker knows, if there are any, to all other brokers until ctx ends.
func (x addressExchange) run(ctx context.Context) {
	tick := time.NewTicker(addressInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		if known := x.relocations(); len(known) > 0 {
			x.send(ctx, known)
		}
	}
}

// relocations lists only reachable brokers, so that an outdated address does not spread.
func (x addressExchange) relocations() (known []relocation) {
	for _, member := range x.Meta.Image().Brokers() {
		id := raft.ServerID(member.ID)
		address, err := x.Directory.Address(id)
		if id == x.ID {
			address = x.Options.Address
			if member.Incarnation != x.Identity.Directory {
				continue
			}
		}
		if err == nil && address != member.Peer && x.Directory.Reachable(id) {
			known = append(known, relocation{id, member.Incarnation, address})
		}
	}
	return known
}

func (x addressExchange) send(ctx context.Context, known []relocation) {
	ctx, cancel := context.WithTimeout(ctx, addressInterval)
	defer cancel()
	message, _ := json.Marshal(known) // only strings
	var calls sync.WaitGroup
	for _, id := range x.Directory.Others() {
		calls.Go(func() { _, _ = x.Node.Call(ctx, id, remote.ServiceAddresses, message) }) // run repeats it
	}
	calls.Wait()
}

// receive accepts addresses only for unreachable brokers, so that a clone does not displace its running original.
func (x addressExchange) receive(_ context.Context, from raft.ServerID, message []byte) ([]byte, error) {
	var known []relocation
	if err := json.Unmarshal(message, &known); err != nil {
		return nil, fmt.Errorf("decode the addresses from broker %s: %w", from, err)
	}
	for _, r := range known {
		member := x.Meta.Image().Broker(string(r.ID))
		if member != nil && member.Incarnation == r.Directory && !x.Directory.Reachable(r.ID) {
			x.Directory.Learn(member, r.Address)
		}
	}
	return nil, nil
}
