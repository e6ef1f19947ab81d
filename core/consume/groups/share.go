package groups

import (
	"cmp"
	"reflect"
	"time"

	"github.com/wasmill/wasmill/core/consume/classicgroup"
	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/consume/shareconfig"
	"github.com/wasmill/wasmill/core/errcode"
)

// The operations for share groups. Each is answered with Groups, of one, without members.
const (
	ShareBeat Do = "share_beat" // Beat; also answered with Own, and Topics has only the member's
	OpenShare Do = "open_share" // creates an empty share group unless there is one
	Configure Do = "configure"  // Settings, Replace
	Inspect   Do = "inspect"    // also describes a missing group
)

func (d Do) forShareGroups() bool { return d == ShareBeat || d == OpenShare || d == Configure }

// ErrShareGroup is the error for a request that needs a consumer group and names a share group.
func ErrShareGroup(name string) error {
	return errcode.New(errcode.GroupIDNotFound, "%q is a share group, not a consumer group; the list of queues shows its progress", name)
}

// ErrNoShareGroup is the error for a request that needs a share group and names another group, or none.
func ErrNoShareGroup(name string) error {
	return errcode.New(errcode.GroupIDNotFound, "%q is not a share group; a share group and a consumer group cannot have the same id", name)
}

// neverUsed reports whether nobody has joined a group or stored an offset since it was created or deleted.
func neverUsed(g *groupstate.Group) bool {
	return g.Kind == groupstate.Native && g.Generation == 0 && g.Committed().Len()+g.Pending().Len() == 0
}

// onlySettings reports whether a group exists only because it was configured. It then counts as missing.
func onlySettings(g *groupstate.Group) bool { return neverUsed(g) && g.Settings.Revision > 0 }

// becomeShare reports false for a consumer group, whose offsets a share group would not use.
func becomeShare(g *groupstate.Group) bool {
	return g.Kind == groupstate.Share || neverUsed(g) && g.Become(groupstate.Share)
}

// deleted returns the state after a group's deletion. As in Kafka, the settings remain.
func deleted(g *groupstate.Group) *groupstate.Group {
	if len(g.Settings.Values) == 0 {
		return nil
	}
	return &groupstate.Group{Assignor: groupstate.Sticky, Settings: g.Settings}
}

func (k kafka) shareBeat(r *Request) (*Answer, error) {
	b := r.Beat
	g, err := k.beat(r, func(g *groupstate.Group) (bool, error) { return b.applyShare(r.Group, g) })
	if err != nil {
		return nil, err
	}
	v := View{Name: r.Group, Kind: g.Kind, Settings: g.Settings, Topics: map[string]groupstate.Topic{}}
	if b.Epoch == EpochLeave {
		return &Answer{Groups: []View{v}, Own: &MemberView{ID: b.Member, Epoch: b.Epoch}}, nil
	}
	m := g.Member(b.Member)
	if m == nil {
		return nil, classicgroup.UnknownMember
	}
	k.alive(r.Group, b.Member, false)
	for _, name := range m.Topics {
		v.Topics[name] = g.Topics()[name]
	}
	return &Answer{Groups: []View{v}, Own: new(memberView(b.Member, m))}, nil
}

// applyShare is apply for a share group. A member keeps its epoch, because no partition has to be handed over.
func (b *Beat) applyShare(name string, g *groupstate.Group) (changed bool, _ error) {
	session := shareconfig.Of(g.Settings.Values).SessionTimeout
	if b.Epoch == EpochJoin {
		if !becomeShare(g) {
			return false, ErrNoShareGroup(name)
		}
		first := groupstate.Spec{SessionTimeout: session, Kafka: &groupstate.Subscription{Client: b.Client}}
		err := g.Join(b.Member, b.spec(first), nil)
		return err == nil, err
	}
	m := g.Member(b.Member)
	switch {
	case g.Kind != groupstate.Share && !neverUsed(g):
		return false, ErrNoShareGroup(name)
	case m == nil:
		return false, classicgroup.UnknownMember
	case b.Epoch == EpochLeave:
		g.Leave(b.Member, time.Now().UTC())
		return true, nil
	case b.Epoch != m.Changed:
		return false, classicgroup.FencedEpoch
	}
	s := b.spec(m.Spec)
	s.SessionTimeout = session
	if reflect.DeepEqual(s, m.Spec) {
		return false, nil
	}
	g.Resubscribe(b.Member, s)
	return true, nil
}

func (k kafka) openShare(r *Request) (*Answer, error) {
	g, err := k.update(r, func(g *groupstate.Group) error {
		if !becomeShare(g) {
			return ErrNoShareGroup(r.Group)
		}
		return nil
	})
	return &Answer{Groups: []View{viewOf(r.Group, g)}}, err
}

func (k kafka) configure(r *Request) (*Answer, error) {
	g, err := k.update(r, func(g *groupstate.Group) error {
		values := shareconfig.Changed(g.Settings.Values, r.Settings, r.Replace)
		g.Settings = groupstate.Settings{Values: values, Revision: g.Settings.Revision + 1}
		return shareconfig.Check(values)
	})
	return &Answer{Groups: []View{viewOf(r.Group, g)}}, err
}

func (k kafka) inspect(r *Request) (*Answer, error) {
	if err := k.log.Load(); err != nil {
		return nil, err
	}
	v := viewOf(r.Group, cmp.Or(k.written(r.Group), &groupstate.Group{}))
	v.Offsets = nil
	return &Answer{Groups: []View{v}}, nil
}
