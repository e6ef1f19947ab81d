package remote

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/metadata"
)

// Directory knows where the other brokers are. Safe for concurrent use.
type Directory struct {
	self    raft.ServerID
	cluster string                                 // "" for a broker that founds its cluster
	Image   atomic.Pointer[func() *metadata.Image] // nil before the metadata is open

	onLost func() // a broker cannot be reached any more

	mu          sync.Mutex // covers the fields below
	unreachable map[raft.ServerID]bool
	hints       map[raft.ServerID]string     // see Hint
	disks       map[raft.ServerID]string     // see NoteDisk
	moved       map[raft.ServerID]relocation // brokers that have said where they are now
}

// relocation is a broker's change of address. It holds for as long as the metadata has the old one.
type relocation struct{ from, to string }

func NewDirectory(self raft.ServerID, others []api.Broker, cluster string, onLost func()) *Directory {
	d := &Directory{
		self: self, cluster: cluster, onLost: onLost, hints: map[raft.ServerID]string{},
		unreachable: map[raft.ServerID]bool{}, moved: map[raft.ServerID]relocation{},
		disks: map[raft.ServerID]string{},
	}
	for _, b := range others {
		d.Hint(b.ID, b.Peer)
	}
	return d
}

// Hint gives the address of a broker for as long as the metadata does not have that broker. The first hint counts.
func (d *Directory) Hint(id, address string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if id := raft.ServerID(id); d.hints[id] == "" {
		d.hints[id] = address
	}
}

// ClusterID is the id of the cluster, "" before it has one.
func (d *Directory) ClusterID() string {
	if image := d.Image.Load(); d.cluster == "" && image != nil {
		return (*image)().ClusterID()
	}
	return d.cluster
}

// Address is where a broker listens for the others.
func (d *Directory) Address(id raft.ServerID) (string, error) {
	if image := d.Image.Load(); image != nil {
		if b := (*image)().Broker(string(id)); b != nil {
			return d.now(id, b.Peer), nil
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if address := d.hints[id]; address != "" {
		return address, nil
	}
	return "", fmt.Errorf("the address of broker %s is not known", id) // no code: a client's request goes to another broker
}

// Learn takes over the address of a member that has come back at another one. When all of them have, nobody leads the
// metadata who could record that, before they have found each other.
func (d *Directory) Learn(member *metadata.Broker, address string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.moved[raft.ServerID(member.ID)] = relocation{member.Peer, address}
}

// now is where a broker is whose address in the metadata is recorded.
func (d *Directory) now(id raft.ServerID, recorded string) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	if m := d.moved[id]; m.from == recorded {
		return m.to
	}
	return recorded
}

// Note is peer.Options.OnReachable.
func (d *Directory) Note(id raft.ServerID, reachable bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if reachable {
		delete(d.unreachable, id)
		return
	}
	d.unreachable[id] = true
	d.onLost()
}

// Reachable reports whether a broker answers, as far as is known.
func (d *Directory) Reachable(id raft.ServerID) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return !d.unreachable[id]
}

// UnreachableNow are the brokers that do not answer, sorted.
func (d *Directory) UnreachableNow() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	ids := make([]string, 0, len(d.unreachable))
	for id := range d.unreachable {
		ids = append(ids, string(id))
	}
	slices.Sort(ids)
	return ids
}

// Others are all brokers of the cluster but this one. The metadata must be open.
func (d *Directory) Others() []raft.ServerID {
	var ids []raft.ServerID
	for _, other := range (*d.Image.Load())().Brokers() {
		if id := raft.ServerID(other.ID); id != d.self {
			ids = append(ids, id)
		}
	}
	return ids
}

// Generation returns how often a broker has been replaced, and its data directory; zero values if it is not known.
func (d *Directory) Generation(id raft.ServerID) (generation int, directory string) {
	if image := d.Image.Load(); image != nil {
		if b := (*image)().Broker(string(id)); b != nil {
			return b.Generation, b.Incarnation
		}
	}
	return 0, ""
}
