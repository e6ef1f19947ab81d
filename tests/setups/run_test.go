package setups

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

const (
	patience   = 5 * time.Minute // for one round; only a hang reaches it
	retryEvery = 25 * time.Millisecond
)

// run executes a set-up on a cluster. After a request has failed for good, all further steps do nothing.
type run struct {
	*setup
	*verdict
	description string
	cluster     *cluster
	client      *client.Client
	ctx         context.Context
	stop        context.CancelFunc
	clock       atomic.Int64
	schemaIDs   []int // by index in setup.schemas
	sinks       map[*topic]*sink

	sent    [][]input       // the batches of this round
	sentAt  map[string]tick // by event id
	retried bool            // a batch of this round was sent again
}

// verdict collects the findings of a run.
type verdict struct {
	mu       sync.Mutex
	round    int
	findings []finding
}

func (v *verdict) setRound(round int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.round = round
}

func (v *verdict) failed() bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return len(v.findings) > 0
}

// finding is a difference between the broker and the model.
type finding struct {
	check, subject, text string
}

func (f finding) String() string { return f.check + ": " + f.subject + ": " + f.text }

// The checks that report findings.
const (
	checkRequests = "requests"
	checkRecords  = "records"
	checkOrder    = "order"
	checkWindows  = "windows"
	checkAccount  = "account"
	checkLetters  = "dead letters"
	checkSecret   = "secret"
	checkSinks    = "sinks"
	checkJoins    = "joins"
	checkQueues   = "queues"
)

// reporter returns a function that records the first finding of each check about a subject.
func (r *run) reporter(subject string) func(check, format string, args ...any) {
	return func(check, format string, args ...any) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.ctx.Err() == nil && !slices.ContainsFunc(r.findings, func(f finding) bool { return f.check == check && f.subject == subject }) {
			r.findings = append(r.findings, finding{check, subject, fmt.Sprintf("round %d: ", r.round) + fmt.Sprintf(format, args...)})
		}
	}
}

// heard checks a response or error for the secret. Neither may quote a value, whether or not a stage redacts it.
func (r *run) heard(response any) {
	if text := asJSON(response); strings.Contains(text, r.secret) {
		r.reporter("a response")(checkSecret, "%s", text)
	}
}

func (r *run) now() tick { return r.clock.Add(1) }

// permanent marks an error that no retry can resolve.
type permanent struct{ error }

// until repeats an attempt until it succeeds. A permanent error or the end of the round's time stops the run.
func (r *run) until(what string, attempt func() error) {
	for last := context.Cause(r.ctx); ; {
		if r.ctx.Err() == nil {
			err := attempt()
			if err == nil {
				return
			}
			if r.heard(err.Error()); last == nil || r.ctx.Err() == nil {
				last = err
			}
		}
		_, isPermanent := errors.AsType[permanent](last)
		if refusal, ok := errors.AsType[*client.Error](last); isPermanent || ok && !refusal.Retriable || r.ctx.Err() != nil {
			r.fail(what, last)
			return
		}
		<-time.After(retryEvery)
	}
}

func (r *run) fail(what string, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.ContainsFunc(r.findings, func(f finding) bool { return f.check == checkRequests }) {
		r.findings = append(r.findings, finding{checkRequests, what, fmt.Sprintf("round %d: %v (%v)", r.round, err, r.ctx.Err())})
	}
	r.stop()
}

func newRun(c *cluster, s *setup) *run {
	r := &run{
		setup: s, verdict: &verdict{}, description: s.String(), cluster: c, client: c.client,
		sentAt: map[string]tick{}, sinks: map[*topic]*sink{},
	}
	r.ctx, r.stop = context.WithCancel(c.t.Context())
	return r
}

func (r *run) execute() {
	timeout := time.AfterFunc(patience, r.stop)
	defer timeout.Stop()
	if r.flow != nil {
		(&flowRun{run: r, flow: r.flow}).execute(timeout)
	} else {
		r.executeNodes(timeout)
	}
	if err := r.ctx.Err(); err != nil {
		r.fail("run the set-up", err)
	}
}

// executeNodes ends after the first round with a finding, because later rounds would report its consequences.
func (r *run) executeNodes(timeout *time.Timer) {
	r.schemaID(0)
	r.registerEncoding()
	r.createTable()
	for _, t := range r.topics {
		r.createTopic(t)
	}
	for _, n := range r.nodes {
		r.create(n)
	}
	for i := 0; i < len(r.rounds) && r.ctx.Err() == nil && !r.failed(); i++ {
		timeout.Reset(patience)
		r.setRound(i)
		r.play(r.rounds[i])
	}
	if r.cluster.operated && !r.failed() {
		timeout.Reset(patience)
		r.checkRestore()
	}
}

func (r *run) play(round *round) {
	call := func(step func(*run)) {
		if step != nil {
			step(r)
		}
	}
	r.sent, r.retried = nil, false
	call(round.before)
	r.startSinks()
	checkPipeline := r.watchPipeline()
	var s sender
	r.until("open the "+round.producer, func() (err error) {
		s, err = producers[round.producer].open(r)
		return err
	})
	if r.ctx.Err() != nil {
		return
	}
	defer s.close()
	var change sync.WaitGroup
	for i, b := range round.batches {
		if i == round.changeAt {
			change.Go(func() { call(round.during) })
		}
		if i == len(round.batches)-1 {
			change.Wait()
		}
		var rows sync.WaitGroup
		rows.Go(func() { r.writeRows(b.rows) })
		r.send(s, b)
		rows.Wait()
	}
	r.awaitRemoteBacklog(round.backlog)
	call(round.after)
	r.awaitRemote(r.topics...)
	r.check()
	r.checkSinks()
	checkPipeline()
	for _, n := range r.nodes {
		n.versions, n.replayed = n.versions[len(n.versions)-1:], nil
	}
	for _, t := range r.topics {
		t.fresh, t.grownAt = nil, 0
	}
}

func (r *run) send(s sender, b batch) {
	var records []*kgo.Record
	for _, m := range b.records {
		var frame []byte
		if r.format.schema != nil {
			frame = frameOf(r.schemaID(m.Schema))
		}
		records = append(records, &kgo.Record{
			Topic: r.source.name, Partition: m.partition, Timestamp: time.UnixMilli(m.Time),
			Key: []byte(m.Key), Value: append(frame, r.format.encode(r.schemas[m.Schema], m.Event)...),
		})
	}
	from := r.now()
	r.until("produce", func() error {
		receipts, err := s.send(records, b.abort)
		if err != nil {
			r.retried = true
			return err
		}
		var inputs []input
		for i, m := range b.records {
			inputs = append(inputs, input{message: m.message, partition: m.partition, from: from, until: r.now(), receipt: receipts[i]})
			r.sentAt[m.Event.ID] = from
		}
		r.sent = append(r.sent, inputs)
		return nil
	})
}

// schemaID registers a schema and its predecessors at their first use, as a serializer does.
func (r *run) schemaID(version int) int {
	if r.format.schema == nil {
		return 0
	}
	for len(r.schemaIDs) <= version {
		r.schemaIDs = append(r.schemaIDs, r.register(r.subject(), r.format.schema(r.schemas[len(r.schemaIDs)])))
	}
	return r.schemaIDs[version]
}

func (r *run) register(subject string, s sr.Schema) (id int) {
	r.until("register a schema", func() (err error) {
		id, err = r.cluster.registry.RegisterSchema(r.ctx, subject, s, -1, -1)
		if refusal, ok := errors.AsType[*sr.ResponseError](err); ok && refusal.StatusCode < 500 {
			return permanent{err}
		}
		return err
	})
	return id
}
