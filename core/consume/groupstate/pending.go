package groupstate

import (
	"slices"

	"github.com/wasmill/wasmill/core/metadata/immutable"
)

// Offsets that are committed in a transaction are pending until that ends. Meanwhile nobody may begin to read their partitions,
// as it is not known where (KIP-447).

// Offset is a place in a partition.
type Offset struct {
	Partition
	Offset int64  `json:"offset"`
	Detail Detail `json:"detail,omitzero"`
}

// Pending are the offsets that wait for the end of transactions, by transaction. They must not be changed.
func (g *Group) Pending() immutable.Map[string, []Offset] { return g.pending }

// Stage is Commit in a transaction: it is checked now, and takes effect with Resolve, whatever has become of the member by then.
// It replaces what the transaction has staged before.
func (g *Group) Stage(transaction, id string, generation int32, offsets map[Partition]int64) error {
	staged, err := g.committable(id, generation, offsets)
	if err == nil {
		slices.SortFunc(staged, func(a, b Offset) int { return a.Compare(b.Partition) })
		g.pending = g.pending.With(transaction, staged)
	}
	return err
}

// Resolve commits or drops what a transaction has staged, if anything.
func (g *Group) Resolve(transaction string, commit bool) {
	if commit {
		g.advance(g.pending.Get(transaction))
	}
	g.pending = g.pending.Without(transaction)
}

// Unstable reports whether an offset of a partition is pending.
func (g *Group) Unstable(p Partition) bool {
	for _, offsets := range g.pending.All() {
		if _, found := slices.BinarySearchFunc(offsets, p, Offset.Compare); found {
			return true
		}
	}
	return false
}

// dropPending drops the pending offsets that match: they must not undo a reset, nor count for another topic of their name.
func (g *Group) dropPending(match func(Offset) bool) {
	for transaction, offsets := range g.pending.All() {
		g.pending = g.pending.With(transaction, slices.DeleteFunc(slices.Clone(offsets), match))
	}
}
