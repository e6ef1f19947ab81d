package groups

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"hash/maphash"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/consume/classicgroup"
	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/errcode"
)

// recheckLeadership is how often a request that waits at a barrier checks that this broker still coordinates.
const recheckLeadership = 500 * time.Millisecond

// barrier times the current phase of a classic group. A new coordinator restarts the timer.
type barrier struct {
	state      classicgroup.State
	generation int32
	since      time.Time
	delayed    time.Time // the end of the delay of a first rebalance
}

func (b *barrier) holds(h classicgroup.Head) bool {
	return b.state == h.State && b.generation == h.Generation
}

func (b *barrier) follow(h classicgroup.Head) {
	if !b.holds(h) {
		*b = barrier{state: h.State, generation: h.Generation, since: time.Now()}
	}
}

// overdueLocked reports whether a classic group has waited at a barrier for too long.
func (e *entry) overdueLocked(now time.Time) bool {
	waits := e.barrier.state == classicgroup.Preparing || e.barrier.state == classicgroup.Completing
	delayed := e.barrier.delayed
	if delayed.IsZero() { // the join that sets it has not returned yet, or another coordinator has served it
		delayed = e.barrier.since.Add(time.Second)
	}
	return waits && now.Sub(e.barrier.since) > e.group.Classic.RebalanceTimeout() ||
		now.After(delayed) && e.group.Classic.Gathering()
}

// delay extends the wait of a gathering group for further members.
func (k kafka) delay(group string, d time.Duration) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if e := k.groups[group]; e != nil {
		e.barrier.delayed = time.Now().Add(d)
	}
}

// issuedIDs are the member ids that clients have been given and have not joined with. They are not written: a client
// whose id is forgotten asks for another. Safe for concurrent use.
type issuedIDs struct {
	mu     sync.Mutex // guards the fields below
	groups map[string]uint64
	order  []string // oldest first; includes ids that were taken
}

const maxIssuedIDs = 4096

func (s *issuedIDs) add(group, id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.groups == nil {
		s.groups = map[string]uint64{}
	}
	if len(s.order) == maxIssuedIDs {
		delete(s.groups, s.order[0])
		s.order = s.order[1:]
	}
	s.groups[id], s.order = maphash.String(groupSeed, group), append(s.order, id)
}

// take reports whether an id was issued for a group, and forgets it.
func (s *issuedIDs) take(group, id string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if hash, issued := s.groups[id]; !issued || hash != maphash.String(groupSeed, group) {
		return false
	}
	delete(s.groups, id)
	return true
}

// groupSeed hashes group names, which can be long.
var groupSeed = maphash.MakeSeed()

// newMemberID begins with the client's name, like Kafka's, so that people can recognize it.
func newMemberID(c classicgroup.Client) string {
	name := cmp.Or(c.Instance, c.ClientID)
	return strings.ToValidUTF8(name[:min(len(name), 200)], "") + "-" + strings.ToLower(rand.Text())
}

func (k kafka) classicJoin(ctx context.Context, r *Request) (*Answer, error) {
	j := *r.Join
	isNew := j.Member == ""
	if isNew {
		j.Member = newMemberID(j.Client)
	}
	if isNew && r.Handshake && j.Instance == "" {
		return k.issue(r.Group, &j)
	}
	isNew = isNew || k.issued.take(r.Group, j.Member)
	var replaced string
	_, err := k.update(r, func(g *groupstate.Group) (err error) {
		switch {
		case !g.Become(groupstate.Classic):
			return classicgroup.InconsistentProtocol
		case isNew:
			replaced, err = g.Classic.Add(&j)
			return err
		}
		return g.Classic.Rejoin(&j)
	})
	if err != nil {
		return nil, err
	}
	if isNew && j.Delay > 0 {
		k.delay(r.Group, j.Delay)
	}
	answer := &Answer{}
	err = k.wait(ctx, r, j.Member, func(g *classicgroup.Group) (done bool, err error) {
		answer.Joined, err = g.Joined(classicgroup.Caller{Member: j.Member, Instance: j.Instance})
		return answer.Joined != nil, err
	})
	if err != nil {
		return nil, err
	}
	if answer.Joined.State == classicgroup.Stable {
		answer.Joined.Replaced = replaced
	}
	return answer, nil
}

// issue answers the first request of a handshake. The answer has both a refusal and the id.
func (k kafka) issue(group string, j *classicgroup.Join) (*Answer, error) {
	current, err := k.read(group)
	if err != nil {
		return nil, err
	}
	if g := *current; !g.Become(groupstate.Classic) || g.Classic.Accepts(j) != nil {
		return nil, classicgroup.InconsistentProtocol
	}
	k.issued.add(group, j.Member)
	return &Answer{Refusal: classicgroup.MemberIDRequired, Joined: &classicgroup.Joined{Member: j.Member}}, nil
}

func (k kafka) classicSync(ctx context.Context, r *Request) (*Answer, error) {
	g, err := k.read(r.Group)
	if err == nil && g.Classic.Assigns(r.Sync) {
		_, err = k.update(r, func(g *groupstate.Group) error { return g.Classic.Assign(r.Sync) })
	}
	if err != nil {
		return nil, err
	}
	answer := &Answer{}
	return answer, k.wait(ctx, r, r.Sync.Member, func(g *classicgroup.Group) (done bool, err error) {
		answer.Synced, err = g.Synced(r.Sync)
		return answer.Synced != nil, err
	})
}

func (k kafka) classicBeat(r *Request) (*Answer, error) {
	g, err := k.read(r.Group)
	if err != nil {
		return nil, err
	}
	if err = g.Classic.Heartbeat(r.By); err == nil || errors.Is(err, classicgroup.RebalanceInProgress) {
		k.alive(r.Group, r.By.Member, false)
	}
	return &Answer{}, err
}

// wait asks passed after each change of the group, until it is done or fails. The member is alive meanwhile.
func (k kafka) wait(
	ctx context.Context, r *Request, member string, passed func(*classicgroup.Group) (bool, error),
) error {
	ctx, cancel := context.WithTimeout(ctx, r.Wait)
	defer cancel()
	recheck := time.NewTicker(recheckLeadership)
	defer recheck.Stop()
	for {
		g, err := k.read(r.Group)
		if err != nil {
			return err
		}
		if done, err := passed(&g.Classic); err != nil {
			return err
		} else if done {
			k.alive(r.Group, member, false)
			return nil
		}
		if ctx.Err() != nil {
			return errcode.New(
				errcode.CoordinatorNotAvailable, "consumer group %q is still rebalancing; retry", r.Group,
			)
		}
		changed, leave := k.poll(g, &Request{Group: r.Group, Member: member})
		select {
		case <-changed:
		case <-recheck.C:
		case <-ctx.Done():
		}
		leave()
	}
}

func classicView(id string, m *classicgroup.Member, head classicgroup.Head) MemberView {
	v := MemberView{ID: id, Spec: groupstate.Spec{
		Topics: m.Topics, SessionTimeout: m.SessionTimeout, RebalanceTimeout: m.RebalanceTimeout,
		Kafka: &groupstate.Subscription{Client: m.Client},
	}}
	if head.State != classicgroup.Stable {
		return v
	}
	v.Metadata, _ = m.Metadata(head.Protocol)
	if v.Assignment = m.Assignment.Data; head.ProtocolType != classicgroup.ConsumerType {
		return v // its Partitions are a misreading
	}
	for _, topic := range slices.Sorted(maps.Keys(m.Assignment.Partitions)) {
		for _, number := range m.Assignment.Partitions[topic] {
			v.Claims = append(
				v.Claims, groupstate.Claim{Partition: groupstate.Partition{Topic: topic, Number: number}},
			)
		}
	}
	return v
}
