package groups

import (
	"github.com/wasmill/wasmill/core/consume/classicgroup"
	"github.com/wasmill/wasmill/core/consume/groupstate"
)

const (
	detailBytes = 136
	tableBytes  = 4 << 10 // of an immutable map that is in use
	// sparseDetailBytes is sparseEntryBytes for the larger entries of the details.
	sparseDetailBytes = 448
	// guaranteedBytes is the size of the Kafka members that an existing group accepts even if the budget is exhausted.
	guaranteedBytes = 12 << 10
)

// chargedSize is the part of groupSize that needs admission. An exhausted budget thus stops neither commits without
// new metadata nor the restart of a few consumers.
func chargedSize(g *groupstate.Group) int64 {
	members := classicSize(g)
	for id, m := range g.Members().All() {
		members += memberSize(id, &m.Spec)
	}
	return groupSize(g) - detailsSize(g) - pendingSize(g) - min(members, guaranteedBytes)
}

// pendingSize excludes metadata. The transaction coordinator admits the transactions.
func pendingSize(g *groupstate.Group) (size int64) {
	for _, offsets := range g.Pending().All() {
		size += 2 * sparseEntryBytes
		for _, o := range offsets {
			size += int64(partitionBytes/2 + len(o.Topic))
		}
	}
	return size
}

// detailsSize excludes metadata.
func detailsSize(g *groupstate.Group) int64 {
	n := int64(g.Details().Len())
	return min(n, 1)*tableBytes + n*detailBytes + min(n, sparseEntries)*sparseDetailBytes
}

func classicSize(g *groupstate.Group) int64 {
	head := g.Classic.Head
	size := min(g.Classic.Members.Len(), 1)*tableBytes + len(head.ProtocolType) + len(head.Protocol)
	for id, m := range g.Classic.Members.All() {
		size += memberBytes + 2*len(id) + clientSize(m.Client) + namesSize(m.Topics) + len(m.Assignment.Data)
		for _, p := range m.Protocols {
			size += 64 + len(p.Name) + len(p.Metadata)
		}
		size += min(len(m.Assignment.Partitions), 1) * 2 * sparseEntryBytes
		for topic, numbers := range m.Assignment.Partitions {
			size += 96 + len(topic) + 8*len(numbers)
		}
	}
	return int64(size)
}

func clientSize(c classicgroup.Client) int {
	return 128 + len(c.Instance) + len(c.ClientID) + len(c.ClientHost)
}
