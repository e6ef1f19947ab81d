package groups

import (
	"fmt"

	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/consume/statebudget"
)

// Estimates of live heap memory. TestBudgetCoversTheHeap compares them with measurements.
const (
	groupBytes     = 8 << 10 // mostly the tables of its immutable maps
	topicBytes     = 256
	memberBytes    = 640
	partitionBytes = 128 // an offset, a claim and a leader epoch
	// An immutable map allocates a small map for each of its first entries.
	sparseEntryBytes = 288
	sparseEntries    = 256
)

// guaranteedMembers is the number of members that an existing group accepts even if the budget is exhausted.
const guaranteedMembers = 4

// UseBudget counts the groups against a budget. Call it before the first request.
func (c *Coordinator) UseBudget(b *statebudget.Budget) { c.account = b.Account() }

// Unload frees the groups if this broker has lost the leadership under which it read them.
func (c *Coordinator) Unload() { c.log.Unload() }

// groupSize includes an offset and a claim for every partition of the group's topics, so commits need no admission.
func groupSize(g *groupstate.Group) int64 {
	if g == nil {
		return 0
	}
	size := groupBytes + classicSize(g) + detailsSize(g) + int64(g.MetadataBytes())
	for key, value := range g.Settings.Values {
		size += int64(sparseEntryBytes + len(key) + len(value))
	}
	for name, t := range g.Topics() {
		size += topicSize(name, t)
	}
	for id, m := range g.Members().All() {
		size += memberSize(id, &m.Spec)
	}
	for _, offsets := range g.Pending().All() {
		for _, o := range offsets {
			size += int64(len(o.Detail.Metadata))
		}
	}
	return size + pendingSize(g)
}

func topicSize(name string, t groupstate.Topic) int64 {
	n := int64(t.Partitions)
	return topicBytes + n*int64(partitionBytes+2*len(name)) + min(n, sparseEntries)*sparseEntryBytes
}

func memberSize(id string, s *groupstate.Spec) int64 {
	size := memberBytes + 2*len(id) + len(s.Rack) + namesSize(s.Topics)
	if k := s.Kafka; k != nil {
		size += clientSize(k.Client) + len(k.Pattern) + namesSize(k.Names)
	}
	return int64(size)
}

func namesSize(names []string) (size int) {
	for _, name := range names {
		size += 32 + len(name)
	}
	return size
}

// admit refuses a Join or Reset whose state does not fit into the budget. The caller has the log's turn.
func (c *Coordinator) admit(g *groupstate.Group, isNew bool, r *Request) error {
	var growth int64
	topics := map[string]bool{}
	for _, o := range r.Offsets {
		topics[o.Topic] = true
	}
	if r.Spec != nil {
		for _, name := range r.Spec.Topics {
			topics[name] = true
		}
		if old := g.Member(r.Member); old != nil {
			growth = memberSize(r.Member, r.Spec) - memberSize(r.Member, &old.Spec)
		} else if isNew || g.Members().Len() >= guaranteedMembers {
			growth = memberSize(r.Member, r.Spec)
		}
	}
	for name := range topics {
		if _, known := g.Topics()[name]; !known && !c.admitted.topics[[2]string{r.Group, name}] {
			growth += topicSize(name, c.topics.Topic(name))
		}
	}
	admit := c.account.AdmitGrowth
	if isNew {
		admit, growth = c.account.AdmitNew, growth+groupBytes
	}
	if growth <= 0 {
		return nil
	}
	if err := admit(fmt.Sprintf("%s consumer group %q", r.Do, r.Group), c.admitted.bytes+growth); err != nil {
		return err
	}
	c.admitted.add(r.Group, topics, growth)
	return nil
}

// admitted is the state that the current turn has admitted and not yet written.
type admitted struct {
	bytes  int64
	topics map[[2]string]bool // group and topic
}

func (a *admitted) add(group string, topics map[string]bool, bytes int64) {
	if a.topics == nil {
		a.topics = map[[2]string]bool{}
	}
	for name := range topics {
		a.topics[[2]string{group, name}] = true
	}
	a.bytes += bytes
}
