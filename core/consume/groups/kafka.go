package groups

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/consume/classicgroup"
	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/errcode"
)

// kafka serves the operations of Kafka clients.
type kafka struct{ *Coordinator }

func (k kafka) serve(ctx context.Context, r *Request) (*Answer, error) {
	switch {
	case r.Do == StoreOffsets:
		return k.storeOffsets(r)
	case r.Do == CopyOffsets, r.Do == YieldOffsets:
		return k.copyOffsets(r)
	case r.Do == FetchOffsets:
		return k.fetchOffsets(r)
	case r.Do == DeleteOffsets:
		return k.deleteOffsets(r)
	case r.Do == ClassicJoin && r.Join != nil:
		return k.classicJoin(ctx, r)
	case r.Do == ClassicSync && r.Sync != nil:
		return k.classicSync(ctx, r)
	case r.Do == ClassicBeat:
		return k.classicBeat(r)
	case r.Do == Remove:
		return k.remove(r)
	case r.Do == Reconcile && r.Beat != nil:
		return k.reconcile(r)
	case r.Do == ShareBeat && r.Beat != nil:
		return k.shareBeat(r)
	case r.Do == OpenShare:
		return k.openShare(r)
	case r.Do == Configure:
		return k.configure(r)
	case r.Do == Inspect:
		return k.inspect(r)
	}
	return nil, errcode.New(errcode.InvalidRequest, "%s consumer group %q: the request is incomplete", r.Do, r.Group)
}

func errKafkaMembers(action, group string) error {
	return errcode.New(errcode.NonEmptyGroup,
		"cannot %s consumer group %q while Kafka clients are members; stop them and retry", action, group)
}

// read returns a group as it is written. A missing group is returned as an empty one.
func (k kafka) read(name string) (*groupstate.Group, error) {
	g, err := k.current(name)
	if errcode.Is(err, errcode.GroupIDNotFound) {
		return &groupstate.Group{}, nil
	}
	return g, err
}

// update changes a group, or creates it, if the growth fits into the budget.
func (k kafka) update(r *Request, apply func(*groupstate.Group) error) (*groupstate.Group, error) {
	g, err := k.change(r.Group, func(g *groupstate.Group, isNew bool) (*groupstate.Group, error) {
		admit, before := k.account.AdmitGrowth, chargedSize(g)
		if isNew {
			admit, before, g.Assignor = k.account.AdmitNew, -int64(len(r.Group)), groupstate.Sticky
		}
		if g.Kind == groupstate.Share && !r.Do.forShareGroups() {
			return nil, ErrShareGroup(r.Group)
		}
		if err := apply(g); err != nil {
			return nil, err
		}
		g.NoteEmptiness(time.Now().UTC())
		g.Track(k.topics)
		if growth := chargedSize(g) - before; growth > 0 {
			if err := admit(fmt.Sprintf("%s consumer group %q", r.Do, r.Group), k.admitted.bytes+growth); err != nil {
				return nil, err
			}
			k.admitted.bytes += growth
		}
		return g, nil
	})
	if g == nil { // a later change of the same turn may have deleted it
		g = &groupstate.Group{}
	}
	return g, err
}

// beat applies a heartbeat to a group. Most heartbeats change nothing, so they are tried on a copy and need no turn.
func (k kafka) beat(r *Request, apply func(*groupstate.Group) (changed bool, _ error)) (*groupstate.Group, error) {
	if err := k.refresh(r.Group); err != nil {
		return nil, err
	}
	g, err := k.read(r.Group)
	if err != nil {
		return nil, err
	}
	if g.Kind == groupstate.Share && !r.Do.forShareGroups() {
		return nil, ErrShareGroup(r.Group)
	}
	trial := *g
	if changed, err := apply(&trial); !changed {
		return g, err
	}
	return k.update(r, func(g *groupstate.Group) error {
		_, err := apply(g)
		return err
	})
}

// alive restarts the session timer of a member.
func (k kafka) alive(group, member string, released bool) {
	k.touch(&Request{Group: group, Member: member}, released)
}

func (k kafka) storeOffsets(r *Request) (*Answer, error) {
	_, err := k.update(r, func(g *groupstate.Group) error {
		if err := g.CheckCommit(r.By, r.Offsets, r.Transaction != ""); err != nil {
			return err
		}
		g.Store(r.Transaction, withEpochs(g, r), k.topics, time.Now())
		return nil
	})
	if err == nil {
		k.alive(r.Group, r.By.Member, false)
	}
	return &Answer{}, err
}

func (k kafka) copyOffsets(r *Request) (*Answer, error) {
	answer := &Answer{}
	_, err := k.update(r, func(g *groupstate.Group) error {
		if r.Do == YieldOffsets {
			k.yield(g, r.Offsets)
		} else {
			answer.Moved = g.Copy(r.Offsets, k.topics, time.Now())
		}
		return nil
	})
	return answer, err
}

func (k kafka) fetchOffsets(r *Request) (*Answer, error) {
	if err := k.refresh(r.Group); err != nil {
		return nil, err
	}
	g, err := k.read(r.Group)
	if err == nil && g.Kind == groupstate.Share {
		err = ErrShareGroup(r.Group)
	}
	if err == nil && g.Kind == groupstate.Consumer && !r.By.Outside() {
		err = g.CheckCommit(r.By, nil, false)
	}
	if err != nil {
		return nil, err
	}
	answer := &Answer{}
	for p, offset := range g.Committed().All() {
		detail, has := g.Details().Lookup(p)
		if !has {
			detail.LeaderEpoch = -1
		}
		detail.LogEpoch = g.LeaderEpoch(p)
		answer.Offsets = append(answer.Offsets, Offset{Partition: p, Offset: offset, Detail: detail})
	}
	slices.SortFunc(answer.Offsets, func(a, b Offset) int { return a.Compare(b.Partition) })
	for _, offsets := range g.Pending().All() {
		for _, o := range offsets {
			answer.Unstable = append(answer.Unstable, o.Partition)
		}
	}
	return answer, nil
}

func (k kafka) deleteOffsets(r *Request) (*Answer, error) {
	answer := &Answer{Refusals: make([]classicgroup.Refusal, len(r.Offsets))}
	_, err := k.change(r.Group, func(g *groupstate.Group, isNew bool) (*groupstate.Group, error) {
		if isNew || onlySettings(g) || g.Kind == groupstate.Share {
			return nil, errcode.New(errcode.GroupIDNotFound, "there is no consumer group %q", r.Group)
		}
		if g.Classic.Members.Len() > 0 &&
			g.Classic.ProtocolType != classicgroup.ConsumerType { // their topics are unknown
			return nil, errKafkaMembers("delete offsets of", r.Group)
		}
		subscribed, deleted := g.Subscribed(), map[groupstate.Partition]bool{}
		for i, o := range r.Offsets {
			if subscribed[o.Topic] {
				answer.Refusals[i] = classicgroup.SubscribedToTopic
			} else {
				deleted[o.Partition] = true
			}
		}
		g.DeleteOffsets(deleted)
		return g, nil
	})
	return answer, err
}

// remove takes members of either Kafka protocol out of a group. An administrator names them by instance id alone.
func (k kafka) remove(r *Request) (*Answer, error) {
	answer := &Answer{Refusals: make([]classicgroup.Refusal, len(r.Leaving))}
	_, err := k.change(r.Group, func(g *groupstate.Group, isNew bool) (*groupstate.Group, error) {
		now := time.Now().UTC()
		var classic []string
		for i, by := range r.Leaving {
			id := by.Member
			if by.Instance != "" {
				id = g.Classic.Static(by.Instance) + g.Static(by.Instance) // at most one is set
			}
			switch {
			case id != "" && by.Member != "" && id != by.Member:
				answer.Refusals[i] = classicgroup.FencedInstance
			case g.Classic.Members.Get(id) != nil:
				classic = append(classic, id)
			case g.Kind == groupstate.Consumer && g.Member(id) != nil:
				g.Leave(id, now)
			case !k.issued.take(r.Group, id):
				answer.Refusals[i] = classicgroup.UnknownMember
			}
		}
		if isNew {
			return nil, nil
		}
		g.Classic.Leave(classic...)
		g.NoteEmptiness(now)
		return g, nil
	})
	return answer, err
}

// yield marks the group's current offsets in some partitions as copied, so that a link may replace them.
func (k kafka) yield(g *groupstate.Group, in []Offset) {
	var marked []Offset
	for _, o := range in {
		if committed, has := g.Committed().Lookup(o.Partition); has && !g.Unstable(o.Partition) {
			o.Offset, o.Detail = committed, g.Details().Get(o.Partition)
			o.Detail.Copied, o.Detail.LeaderEpoch, o.Detail.Recovery = true, -1, k.recovery()
			marked = append(marked, o)
		}
	}
	g.Store("", marked, k.topics, time.Now())
}
