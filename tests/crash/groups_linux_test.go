package crash

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

const (
	worked           = "worked"
	workedGroup      = "g"
	workedPartitions = 6
	// memberSession is longer than a coordinator is away in this test, and short enough to wait for.
	memberSession = 12 * time.Second
)

// crew is the members of a group, who work until the test ends or they die.
type crew struct {
	t       *testing.T
	brokers []string // addresses
	sharing *sharing
	work    sync.WaitGroup
	hired   int
}

func (c *crew) client(first int) *client.Client {
	c.t.Helper()
	others := append(append([]string{}, c.brokers[first+1:]...), c.brokers[:first]...)
	cl, err := client.New(client.Options{Server: c.brokers[first], Others: others, Timeout: 5 * time.Second})
	if err != nil {
		c.t.Fatal(err)
	}
	return cl
}

// hire starts a member at one of the brokers. kill ends it without a word.
func (c *crew) hire() (kill func()) {
	c.hired++
	name, cl := fmt.Sprint("member-", c.hired), c.client(c.hired%len(c.brokers))
	ctx, cancel := context.WithCancel(c.t.Context())
	c.work.Go(func() {
		defer cl.Close()
		if err := c.toil(ctx, name, cl); err != nil && ctx.Err() == nil {
			c.t.Errorf("%s: %v", name, err)
		}
	})
	return cancel
}

// toil reads as a member and commits what it was given, sometimes later.
func (c *crew) toil(ctx context.Context, name string, cl *client.Client) error {
	var g *client.GroupConsumer
	var done []spot
	for g == nil {
		var err error
		g, err = client.JoinGroup(ctx, cl, client.GroupOptions{
			Group: workedGroup, Topics: []string{worked}, SessionTimeout: memberSession, CommitEvery: -1, Wait: time.Second, MaxBytes: 2000,
			OnRetry: func(cause error) {
				if client.IsCode(cause, errcode.UnknownMemberID) || client.IsCode(cause, errcode.IllegalGeneration) {
					done = done[:0] // it was taken for gone: others do it again
				}
			},
		})
		var refusal *client.Error
		if ctx.Err() != nil || errors.As(err, &refusal) && !refusal.Retriable {
			return err
		}
	}
	for ctx.Err() == nil {
		_, err := g.Poll(ctx, func(r *client.ConsumedRecord) error {
			at := spot{r.Partition, r.Offset}
			c.sharing.give(name, at)
			done = append(done, at)
			return nil
		})
		if err == nil {
			err = g.Commit(ctx)
		}
		switch {
		case err == nil:
			c.sharing.commit(name, done)
			done = done[:0]
		case client.IsCode(err, errcode.UnknownMemberID), client.IsCode(err, errcode.IllegalGeneration):
			done = done[:0] // others do it again
		case client.IsCode(err, errcode.RequestTimedOut), client.IsCode(err, errcode.NotLeaderOrFollower):
		default:
			var unheard *client.ConnError
			if !errors.As(err, &unheard) {
				return err
			}
		}
	}
	return nil
}

// TestGroupFaults: members of a group come, go and die while brokers, their network and a disk fail, also those that coordinate
// the group: no record is skipped, none is done by two, and nothing committed goes back.
func TestGroupFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	seed := setting(t, seedVariable, rand.Uint64())
	t.Logf("seed: %s=%d", seedVariable, seed)
	f := newFleet(t, seed, 3, "")
	c := &crew{t: t, brokers: f.urls[:3], sharing: newSharing()}
	admin := c.client(0)
	defer admin.Close()
	harness.CreateTopic(t, f.client(), client.TopicSpec{Name: worked, Partitions: workedPartitions})
	producing, stop := context.WithCancel(t.Context())
	defer stop()
	var produced sync.WaitGroup
	produced.Go(func() { produceWorked(producing, admin) })

	members := []func(){c.hire(), c.hire(), c.hire()}
	for end := time.Now().Add(time.Duration(setting(t, secondsVariable, 15)) * time.Second); time.Now().Before(end); f.wait(time.Second) {
		switch f.rng.IntN(4) {
		case 0:
			f.done["members came"]++
			members = append(members, c.hire())
		case 1:
			if len(members) > 1 {
				f.done["members died"]++
				members[0]()
				members = members[1:]
			}
		default:
			f.fail()
		}
		c.look(admin)
	}
	stop()
	produced.Wait()
	f.heal()
	if f.disk != nil {
		f.disk.free()
	}
	ends := c.finish(admin)
	for _, kill := range members {
		kill()
	}
	c.work.Wait()
	total := int64(0)
	for _, end := range ends {
		total += end
	}
	t.Logf("%v, %d records, %d given to a second member", f.done, total, c.sharing.again)
	for i, fault := range c.sharing.end(ends) {
		if t.Errorf("%s", fault); i > 20 {
			break
		}
	}
	if total == 0 {
		t.Error("nothing was produced: the test tests nothing")
	}
}

func produceWorked(ctx context.Context, c *client.Client) {
	for n := 0; ctx.Err() == nil; n++ {
		// An error leaves it open whether the record is there: what is there counts.
		_, _ = c.ProduceRecords(ctx, worked, []client.JSONRecord{client.NewJSONRecord(fmt.Appendf(nil, "%d", n%100), fmt.Appendf(nil, "%d", n))})
	}
}

// look notes what the group has committed, if somebody can say it.
func (c *crew) look(cl *client.Client) *client.Group {
	ctx, cancel := context.WithTimeout(c.t.Context(), 5*time.Second)
	defer cancel()
	g, err := cl.Group(ctx, workedGroup)
	if err != nil {
		return nil
	}
	for _, p := range g.Partitions {
		c.sharing.see(p.Partition, p.Offset)
	}
	return g
}

// finish waits until the group has committed everything, and returns the ends of the partitions.
func (c *crew) finish(cl *client.Client) map[int32]int64 {
	c.t.Helper()
	late := time.After(patience)
	for {
		if g := c.look(cl); g != nil && g.Lag == 0 && len(g.Partitions) == workedPartitions {
			ends := map[int32]int64{}
			for _, p := range g.Partitions {
				ends[p.Partition] = p.HighWatermark
			}
			return ends
		}
		select {
		case <-late:
			c.t.Fatalf("the group does not come to the end: %+v", c.look(cl))
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// TestPlainMembers: consumers that send back what they were answered, as curl can. One falls silent with records in hand and
// comes back when others have its partition.
func TestPlainMembers(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	cl := b.Client(t)
	harness.CreateTopic(t, cl, client.TopicSpec{Name: worked, Partitions: 2})
	group := b.URL + "/v1/groups/" + workedGroup
	zombie := postJSON(t, 200, group+"/join", `{"topics":["worked"],"member":"zombie","session_timeout_ms":6000}`)
	if _, err := cl.ProduceRecords(t.Context(), worked, []client.JSONRecord{client.NewJSONRecord(nil, []byte("a"))}); err != nil {
		t.Fatal(err)
	}
	zombie = positionIn(t, postJSON(t, 200, group+"/fetch", zombie))
	next := postJSON(t, 200, group+"/join", `{"topics":["worked"],"member":"next"}`)
	for given := 0; given == 0; { // until the zombie's session is over
		got := postJSON(t, 200, group+"/fetch", next)
		next, given = positionIn(t, got), recordsIn(t, got)
	}
	postJSON(t, 409, group+"/commit", zombie)
	postJSON(t, 409, group+"/fetch", zombie)
	postJSON(t, 204, group+"/commit", next)
	postJSON(t, 204, group+"/leave", next)
	if g, err := cl.Group(t.Context(), workedGroup); err != nil || g.Lag != 0 || g.MemberCount != 0 {
		t.Errorf("the group is %+v, %v", g, err)
	}
}
