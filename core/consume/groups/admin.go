package groups

import (
	"cmp"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/errcode"
)

func (c *Coordinator) reset(r *Request) (*Answer, error) {
	offsets := offsetsOf(r)
	g, err := c.change(r.Group, func(g *groupstate.Group, isNew bool) (*groupstate.Group, error) {
		if isNew || onlySettings(g) {
			g.Assignor, g.EmptySince = groupstate.Sticky, time.Now().UTC()
		}
		if g.Kind == groupstate.Share {
			return nil, ErrShareGroup(r.Group)
		}
		if g.Kind != groupstate.Native && g.Size() > 0 { // they would not notice, and overwrite the offsets
			return nil, errKafkaMembers("reset", r.Group)
		}
		epochs, err := c.epochsOf(r)
		if err == nil {
			err = c.admit(g, isNew, r)
		}
		if err != nil {
			return nil, err
		}
		g.Reset(offsets)
		g.SetLeaderEpochs(epochs)
		return g, nil
	})
	if err != nil {
		return nil, err
	}
	return &Answer{Generation: g.Generation}, nil
}

func (c *Coordinator) delete(r *Request) (*Answer, error) {
	_, err := c.change(r.Group, func(g *groupstate.Group, isNew bool) (*groupstate.Group, error) {
		switch n := g.Size(); {
		case isNew, onlySettings(g):
			return nil, errcode.New(errcode.GroupIDNotFound, "there is no consumer group %q", r.Group)
		case n > 0:
			return nil, errcode.New(errcode.NonEmptyGroup, "consumer group %q has %d members; stop them, and delete it when they have left", r.Group, n)
		}
		return deleted(g), nil
	})
	return &Answer{}, err
}

func (c *Coordinator) describe(r *Request) (*Answer, error) {
	_ = c.refresh(r.Group) // a group can be described even if its log takes no writes
	g, err := c.current(r.Group)
	if err != nil {
		return nil, err
	}
	v := viewOf(r.Group, g)
	for id, m := range g.Members().All() {
		v.Members = append(v.Members, memberView(id, m))
	}
	for id, m := range g.Classic.Members.All() {
		v.Members = append(v.Members, classicView(id, m, g.Classic.Head))
	}
	slices.SortFunc(v.Members, func(a, b MemberView) int { return cmp.Compare(a.ID, b.ID) })
	return &Answer{Groups: []View{v}}, nil
}

func memberView(id string, m *groupstate.Member) MemberView {
	return MemberView{ID: id, Spec: m.Spec, Claims: m.Claims, Epoch: m.Changed}
}

func viewOf(name string, g *groupstate.Group) View {
	v := View{Name: name, Generation: g.Generation, Assignor: g.Assignor, Count: g.Size(), EmptySince: g.EmptySince, Topics: g.Topics()}
	v.Kind, v.Classic, v.Settings = g.Kind, g.Classic.Head, g.Settings
	for _, m := range g.Members().All() {
		v.Owes = v.Owes || m.Owes()
	}
	for p, offset := range g.Committed().All() {
		detail := groupstate.Detail{Gap: g.Details().Get(p).Gap}
		v.Offsets = append(v.Offsets, Offset{Partition: p, Offset: offset, Detail: detail})
	}
	slices.SortFunc(v.Offsets, func(a, b Offset) int { return a.Compare(b.Partition) })
	return v
}

func (c *Coordinator) list() (*Answer, error) {
	if err := c.log.Load(); err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	answer := &Answer{}
	for name, e := range c.groups {
		if !onlySettings(e.group) {
			answer.Groups = append(answer.Groups, viewOf(name, e.group))
		}
	}
	slices.SortFunc(answer.Groups, func(a, b View) int { return cmp.Compare(a.Name, b.Name) })
	return answer, nil
}
