package recovery

import (
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/wasmill/wasmill/core/cluster/placement"
	"github.com/wasmill/wasmill/core/cluster/witness"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/derive"
)

// termGap separates the new term from those that lost brokers may have reached. Consumers tell by the leader epoch
// that records were replaced.
const termGap = 1000

// plan says what every survivor writes.
type plan struct {
	Request    Request           `json:"request"`
	Cluster    string            `json:"cluster"`
	Term       uint64            `json:"term"`
	Brokers    map[string]member `json:"brokers"`
	Image      []byte            `json:"image"`
	Voters     []string          `json:"voters"` // of the metadata
	Partitions []partitionPlan   `json:"partitions"`
	Report     string            `json:"report"`
}

type member struct {
	Peer   string `json:"peer"`
	Digest string `json:"digest"` // of its inventory
}

// partitionPlan continues a partition from its longest log. Without voters, it is recreated empty.
type partitionPlan struct {
	Topic   metadata.TopicID `json:"topic"`
	Number  int32            `json:"number"`
	Index   uint64           `json:"index,omitempty"`   // where that log ends
	Voters  []string         `json:"voters,omitempty"`  // the brokers that have it
	Discard []string         `json:"discard,omitempty"` // the brokers whose files cannot be used
	Rewind  []rewind         `json:"rewind,omitempty"`
}

// rewind moves a derivation's position in an output back to the end of its source. The derivation would otherwise
// skip the new records that take the lost offsets.
type rewind struct {
	Origin string `json:"origin"`
	Next   int64  `json:"next"`
}

// survivors are inventories by broker id.
type survivors map[string]*inventory

func (s survivors) ids() []string { return slices.Sorted(maps.Keys(s)) }

// newest is the broker with the most advanced metadata, the first by id among equals.
func (s survivors) newest() (best *inventory) {
	for _, id := range s.ids() {
		if best == nil || s[id].Metadata.compare(best.Metadata) > 0 {
			best = s[id]
		}
	}
	return best
}

// planner makes a plan from the inventories of all members that are not lost.
type planner struct {
	plan
	survivors survivors
	newest    *inventory
	chosen    map[string]replica // by group name
	findings  findings
}

// makePlan returns ErrNoReplica together with a plan, for its report.
func makePlan(request Request, all survivors, newest *inventory) (*plan, error) {
	p := &planner{
		plan:      plan{Request: request, Brokers: map[string]member{}},
		survivors: all, newest: newest, chosen: map[string]replica{},
	}
	var brokers []*metadata.Broker
	for _, id := range all.ids() {
		inv, b := all[id], *newest.image.Broker(id)
		b.HTTP, b.Draining, b.Maintenance, b.Generation = inv.HTTP, false, false, 0
		if inv.Peer != "" {
			b.Peer = inv.Peer
		}
		brokers, p.Brokers[id] = append(brokers, &b), member{b.Peer, inv.digest()}
		p.Term, p.findings.restored = max(p.Term, inv.Term+termGap), p.findings.restored || inv.Restored
	}
	// A restored cluster keeps its generation, which can exceed all of its terms.
	p.Term = max(p.Term, witness.Generation(newest.image.ClusterID())+termGap)
	origin := rand.Text() // a copy must never make its original look obsolete
	if len(request.Lost) > 0 && !p.findings.restored {
		origin = newest.image.ClusterID()
	}
	p.Cluster = witness.SuccessorID(origin, p.Term)
	var topics []*metadata.Topic
	for _, old := range newest.image.Topics() {
		t := *old
		t.Assignments = make([]metadata.Assignment, t.Partitions)
		for n := range t.Partitions {
			t.Assignments[n] = p.place(old, n)
		}
		topics = append(topics, &t)
	}
	p.rewindDerivations()
	image, err := metadata.Successor(newest.image, p.Cluster, brokers, topics)
	if err != nil {
		return nil, err
	}
	image = metadata.Lineage{Image: image}.Recovered(newest.image)
	p.Voters, p.Report = placement.Voters(image, newest.Voters), p.report()
	if p.Image, err = image.Encode(); err == nil && p.findings.needsConsent && !request.RecreateEmpty {
		err = ErrNoReplica
	}
	return &p.plan, err
}

// place plans one partition and returns its new assignment.
func (p *planner) place(t *metadata.Topic, number int32) metadata.Assignment {
	name, old := datadir.GroupName(uint64(t.ID), number), p.newest.image.Assignment(t, number)
	part, best := p.choose(name)
	part.Topic, part.Number = t.ID, number
	p.Partitions, p.chosen[name] = append(p.Partitions, part), best
	p.findings.note(t.Name, part, best, old, p.survivors)

	candidates := slices.Concat(old.Replicas, old.Target, part.Voters)
	if len(part.Voters) == 0 { // spread over the survivors
		ids := p.survivors.ids()
		first := len(p.Partitions) % len(ids)
		candidates = slices.Concat(candidates, ids[first:], ids[:first])
	}
	var replicas []string
	for _, id := range candidates {
		if p.survivors[id] != nil && !slices.Contains(replicas, id) {
			replicas = append(replicas, id)
		}
	}
	if len(part.Voters) == 0 {
		return metadata.Assignment{Replicas: replicas[:min(len(replicas), int(t.Replication))]}
	}
	return metadata.Assignment{Replicas: replicas, Moved: old.Moved + 1}
}

// choose finds the most advanced log of a group. It has every committed entry that any survivor has.
func (p *planner) choose(name string) (part partitionPlan, best replica) {
	for _, id := range p.survivors.ids() {
		r := p.survivors[id].Replicas[name]
		switch order := r.End.compare(best.End); {
		case r.End.Index == 0:
		case order > 0:
			best, part.Voters = r, []string{id}
		case order == 0:
			part.Voters = append(part.Voters, id)
		}
	}
	part.Index = best.End.Index
	for _, id := range p.survivors.ids() {
		if r := p.survivors[id].Replicas[name]; r.Problem != "" || r.Snapshot > part.Index {
			part.Discard = append(part.Discard, id)
		}
	}
	return part, best
}

func (p *planner) rewindDerivations() {
	for n := range p.Partitions {
		part := &p.Partitions[n]
		for _, position := range p.chosen[datadir.GroupName(uint64(part.Topic), part.Number)].Positions {
			if d, end, ok := p.sourceEnd(position); ok && position.Next > end {
				part.Rewind = append(part.Rewind, rewind{position.Origin, end})
				p.findings.rewound = append(p.findings.rewound, d.Name)
			}
		}
	}
}

// sourceEnd returns the derivation that a position belongs to, and where its source partition will end.
func (p *planner) sourceEnd(position partition.Position) (d *metadata.Derivation, end int64, ok bool) {
	id, _ := derive.DerivationOf(position.Origin)
	number, err := strconv.ParseInt(position.Origin[strings.LastIndexByte(position.Origin, '/')+1:], 10, 32)
	if d = p.newest.image.DerivationByID(id); d == nil || err != nil || p.newest.image.Topic(d.Topic) == nil {
		return nil, 0, false
	}
	source, ok := p.chosen[datadir.GroupName(uint64(p.newest.image.Topic(d.Topic).ID), int32(number))]
	return d, source.Offset, ok
}

// checkMembers refuses lost brokers that the newest metadata does not know, and a broker that it has removed.
func checkMembers(lost []string, own *inventory, image *metadata.Image) error {
	for _, id := range lost {
		if image.Broker(id) == nil {
			return fmt.Errorf("the cluster has no broker %q; correct the list of lost brokers", id)
		}
	}
	if b := image.Broker(own.Broker); b == nil || b.Incarnation != own.Directory {
		return fmt.Errorf("this directory of broker %s was removed from the cluster or replaced; "+
			"start the broker with an empty directory after the recovery", own.Broker)
	}
	return nil
}
