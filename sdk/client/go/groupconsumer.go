package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
)

// GroupOptions configure a GroupConsumer. Group and Topics must be set; zero values of the others mean the defaults.
type GroupOptions struct {
	Group  string
	Topics []string // or views
	// Member is who this consumer is in the group. One that has the same name whenever it is started goes on at once with the
	// partitions that it had. Two with one name at the same time take turns in failing. None: another one each time.
	Member string
	// Start is where the group begins in topics that it has not read yet: Earliest (default), Latest, or a time in RFC 3339 form.
	Start    string
	Assignor string // how the group shares partitions, "sticky" or "range"; none leaves it as it is
	Rack     string // where this consumer is: it gets partitions that are read there, if it can
	// SessionTimeout is how long after a crash others get this consumer's partitions; default 45 s.
	SessionTimeout time.Duration
	// RebalanceTimeout is how long a handler may keep others from getting partitions; default 5 min.
	RebalanceTimeout time.Duration
	// CommitEvery is how often what was handled is committed, at most; default 1 s, negative for each Poll. What is not
	// committed when a consumer crashes is handled again by another.
	CommitEvery time.Duration
	// BeforeCommit is called before each commit, for handlers that keep back what they write: it is to finish that. When it fails
	// nothing is committed, and Poll, Commit and Close return the error. nil for nothing.
	BeforeCommit func() error
	MaxBytes     int           // per partition and fetch; default 1 MiB
	MinBytes     int           // default 1
	Wait         time.Duration // how long a fetch waits for records; default 10 s
	// OnRetry is told what Poll waits out, once for each outage, and of each refusal: what was not committed by then is handled
	// again, here or elsewhere. nil for nobody.
	OnRetry func(cause error)
}

func (o GroupOptions) withDefaults() GroupOptions {
	o.Member = cmp.Or(o.Member, strings.ToLower(rand.Text()))
	o.SessionTimeout = cmp.Or(o.SessionTimeout, 45*time.Second)
	o.RebalanceTimeout = cmp.Or(o.RebalanceTimeout, 5*time.Minute)
	o.CommitEvery = cmp.Or(o.CommitEvery, time.Second)
	o.Wait = cmp.Or(o.Wait, 10*time.Second)
	if o.OnRetry == nil {
		o.OnRetry = func(error) {}
	}
	return o
}

// checkpointInterval is how often a member that is busy with a fetch checks for a rebalance and for a commit that is due.
func (o GroupOptions) checkpointInterval() time.Duration {
	interval := min(time.Second, o.RebalanceTimeout/4)
	if o.CommitEvery > 0 {
		return min(interval, max(o.CommitEvery, 100*time.Millisecond))
	}
	return interval
}

// GroupConsumer is a member of a consumer group: consumers that share the partitions of topics. Each record goes to one of them,
// and to another one only if that has not committed it. The group remembers how far it has come. Not for concurrent use.
type GroupConsumer struct {
	c      *Client
	o      GroupOptions
	static bool // its name is its own

	at        GroupPosition // behind what was handled
	committed time.Time     // when at was last committed
	dirty     bool          // at is ahead of what is committed
	moving    bool          // the next fetch may give partitions up: at has to be committed before
	rebalance bool          // the last commit reported that the assignment has changed
	troubled  bool          // OnRetry was told of the outage that there is
	decoder   *record.Decoder
	records   []record.Record // reused
}

// JoinGroup makes a consumer a member of a group. The group is made when there is none.
func JoinGroup(ctx context.Context, c *Client, o GroupOptions) (*GroupConsumer, error) {
	g := &GroupConsumer{c: c, o: o.withDefaults(), static: o.Member != "", decoder: new(record.Decoder)}
	if err := g.join(ctx); err != nil {
		return nil, err
	}
	return g, nil
}

func (g *GroupConsumer) join(ctx context.Context) error {
	r := post("join consumer group "+g.o.Group, groupPath(g.o.Group)+"/join")
	r.repeatable = true // the second takes the place of the first
	r.required = "generation"
	var at GroupPosition
	err := g.c.doJSON(ctx, r, api.GroupJoin{
		Member: g.o.Member, Topics: g.o.Topics, Start: g.o.Start, Assignor: g.o.Assignor, Rack: g.o.Rack,
		SessionTimeoutMS: g.o.SessionTimeout.Milliseconds(), RebalanceTimeoutMS: g.o.RebalanceTimeout.Milliseconds(),
	}, &at)
	if err == nil {
		g.at, g.dirty, g.moving, g.committed = at, false, false, time.Now()
	}
	return err
}

// Position says which partitions the consumer reads, and what comes next in each.
func (g *GroupConsumer) Position() GroupPosition { return g.at }

// Run hands records to handle until ctx ends, which is no error, or handle fails. It commits what was handled.
func (g *GroupConsumer) Run(ctx context.Context, handle func(*ConsumedRecord) error) error {
	return g.run(ctx, func() (int, error) { return g.round(ctx, handle) })
}

func (g *GroupConsumer) run(ctx context.Context, round func() (int, error)) error {
	for {
		if _, err := g.poll(ctx, round); err != nil {
			if ctx.Err() != nil && errors.Is(err, ctx.Err()) {
				return nil
			}
			return err
		}
	}
}

// Poll asks once for records, waiting for some, and hands them to handle, partition by partition in offset order. It returns how
// many there were: 0 is normal. A record is done when handle returns nil; it may be handed out again, here or elsewhere, until
// that is committed. When handle fails, the consumer stays at that record and Poll returns the error.
//
// If the records take long, Poll commits between them. It returns early when the group rebalances or ctx ends.
//
// While the broker cannot be reached, Poll tries again until ctx ends. A consumer that was taken for gone joins again.
func (g *GroupConsumer) Poll(ctx context.Context, handle func(*ConsumedRecord) error) (int, error) {
	return g.poll(ctx, func() (int, error) { return g.round(ctx, handle) })
}

// poll makes rounds until one succeeds, has handled records, or fails for good.
func (g *GroupConsumer) poll(ctx context.Context, round func() (int, error)) (int, error) {
	for attempt := 0; ; attempt++ {
		n, err := round()
		if err == nil {
			g.troubled = false
			return n, nil
		}
		var cause retriable
		if !errors.As(err, &cause) {
			return n, err
		}
		if ctx.Err() != nil {
			return n, ctx.Err()
		}
		refused := IsCode(cause, errcode.UnknownMemberID) || IsCode(cause, errcode.IllegalGeneration)
		if !g.troubled || refused {
			g.troubled = !refused
			g.o.OnRetry(cause.error)
		}
		if IsCode(cause, errcode.UnknownMemberID) {
			if err := g.join(ctx); err != nil && !mayRepeat(err, true) {
				return n, err
			}
		} else if !refused && sleep(ctx, g.c.backoff(attempt, cause)) != nil {
			return n, ctx.Err()
		}
		if n > 0 {
			return n, nil
		}
	}
}

// retry marks what another attempt may not meet.
func (g *GroupConsumer) retry(err error) error {
	if err != nil && (transient(err) || IsCode(err, errcode.UnknownMemberID)) {
		return retriable{err}
	}
	return err
}

// retryCommit is retry for a commit. One that is refused as somebody has set the offsets, or the topic is another one, is followed
// by a fetch, which says where to go on; if another consumer has taken this one's name, that fails.
func (g *GroupConsumer) retryCommit(err error) error {
	if IsCode(err, errcode.IllegalGeneration) {
		return retriable{err}
	}
	return g.retry(err)
}

// round fetches and hands out once.
func (g *GroupConsumer) round(ctx context.Context, handle func(*ConsumedRecord) error) (n int, err error) {
	if g.moving {
		if err := g.Commit(ctx); err != nil {
			return 0, g.retryCommit(err)
		}
	}
	resp := fasthttp.AcquireResponse()
	defer fasthttp.ReleaseResponse(resp)
	got, err := g.fetch(ctx, resp)
	if err != nil {
		return 0, g.retry(err)
	}
	g.begin(got)
	defer g.keepAlive(ctx)()
	for more := true; more; {
		var handled int
		handled, more, err = g.process(ctx, got, handle)
		if n += handled; more {
			if more, err = g.checkpoint(ctx); err != nil {
				return n, g.retryCommit(err)
			}
		}
	}
	if err == nil {
		err = got.partitionErrors()
	}
	if n > 0 && err == nil && !g.moving && time.Since(g.committed) < g.o.CommitEvery {
		return n, nil
	}
	if err != nil && !errors.As(err, new(retriable)) {
		return n, errors.Join(err, g.Commit(ctx)) // not retriable: a retry would hide the handler's error
	}
	return n, cmp.Or(g.retryCommit(g.Commit(ctx)), err)
}

// checkpoint commits in the middle of a fetch if a commit is due. It reports whether the assignment is unchanged.
// Otherwise the member must discard the remaining records and fetch again, which is how it releases partitions.
func (g *GroupConsumer) checkpoint(ctx context.Context) (unchanged bool, err error) {
	if g.dirty && time.Since(g.committed) >= g.o.CommitEvery {
		err = g.Commit(ctx)
	} else {
		g.rebalance, err = g.commit(ctx, g.heartbeat())
	}
	return err == nil && !g.rebalance && g.at.Offsets != nil, err
}

func (g *GroupConsumer) fetch(ctx context.Context, resp *fasthttp.Response) (*fetched, error) {
	wait := g.o.Wait.Milliseconds()
	body, err := json.Marshal(api.GroupFetch{
		Member: g.at.Member, Generation: g.at.Generation, Offsets: g.at.Offsets, WaitMS: &wait, MinBytes: g.o.MinBytes, MaxBytes: g.o.MaxBytes,
	})
	if err != nil {
		return nil, fmt.Errorf("fetch: encode: %w", err)
	}
	r := post("fetch for consumer group "+g.o.Group, groupPath(g.o.Group)+"/fetch")
	r.body, r.contentType, r.accept, r.wait, r.repeatable = body, typeJSON, typeFetch, g.o.Wait, true
	var got *fetched
	r.decode = func(resp *fasthttp.Response) (err error) {
		got, err = parseFetched(resp.Body())
		if err == nil && (len(got.Position.Offsets) < len(got.Partitions) || len(got.From) != len(got.Partitions)) {
			err = fmt.Errorf("%d partitions with %d offsets", len(got.Partitions), len(got.Position.Offsets))
		}
		return err
	}
	r.verify = func() error { return verifyAll(got.Partitions) }
	err = g.c.do(ctx, r, resp)
	if !g.static && IsCode(err, errcode.IllegalGeneration) {
		// No other process has this id: an attempt to join was delayed and has replaced its own retry.
		return nil, cmp.Or(g.join(ctx), error(retriable{err}))
	}
	return got, err
}

// heartbeat is a position whose commit only renews the session.
func (g *GroupConsumer) heartbeat() GroupPosition {
	return GroupPosition{Member: g.at.Member, Generation: g.at.Generation, Offsets: []GroupOffset{}}
}

// keepAlive says that the consumer is alive while its handler takes long, until stop is called.
func (g *GroupConsumer) keepAlive(ctx context.Context) (stop func()) {
	alive := g.heartbeat()
	ctx, cancel := context.WithCancel(ctx)
	every := g.o.SessionTimeout / 3
	var beat func()
	beat = func() {
		if ctx.Err() == nil {
			time.AfterFunc(every, beat)
			ctx, cancel := context.WithTimeout(ctx, every*3/4) // the next heartbeat avoids a hung server
			defer cancel()
			_, _ = g.commit(ctx, alive) // the next fetch meets the error, if there is one
		}
	}
	first := time.AfterFunc(every, beat)
	return func() {
		first.Stop()
		cancel()
	}
}

// Commit says that everything is done that was handed out without an error, if that is not known. CodeIllegalGeneration says
// that it is somebody else's now, or was to be done again from another offset on.
func (g *GroupConsumer) Commit(ctx context.Context) error {
	if !g.dirty {
		return nil
	}
	if g.o.BeforeCommit != nil {
		if err := g.o.BeforeCommit(); err != nil {
			return err
		}
	}
	rebalance, err := g.commit(ctx, g.at)
	switch {
	case err == nil:
		g.dirty, g.rebalance, g.committed = false, rebalance, time.Now()
	case IsCode(err, errcode.IllegalGeneration):
		g.at.Offsets, g.dirty, g.moving = nil, false, false // it is not to be repeated
	}
	return err
}

// commit reports whether the member's assignment has changed since the generation of at.
func (g *GroupConsumer) commit(ctx context.Context, at GroupPosition) (rebalance bool, err error) {
	r := post("commit for consumer group "+g.o.Group, groupPath(g.o.Group)+"/commit")
	r.repeatable = true
	r.decode = func(resp *fasthttp.Response) error {
		rebalance = string(resp.Header.Peek("Wasmill-Rebalance")) == "true"
		return expectNoContent(resp)
	}
	err = g.c.doJSON(ctx, r, at, nil)
	return rebalance, err
}

// Close commits what was handled and leaves the group, so that others go on at once. A consumer with a name of its own stays a
// member, as it is expected back: its partitions wait for it until its session ends. The consumer cannot be used afterwards.
func (g *GroupConsumer) Close(ctx context.Context) error {
	err := g.Commit(ctx)
	if g.static {
		return err
	}
	r := post("leave consumer group "+g.o.Group, groupPath(g.o.Group)+"/leave")
	r.repeatable = true
	return errors.Join(err, g.c.doJSON(ctx, r, g.at, nil))
}
