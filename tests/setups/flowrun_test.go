package setups

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// flowRun executes a flow. It resumes only what it has paused or what has stopped at a malformed event, and restarts only what it
// has killed.
type flowRun struct {
	*run
	*flow
	ledger ledger
	skips  []skip
	oldest atomic.Int64 // the last manifest that was applied
	newest int          // the last manifest that was attempted

	working context.Context // of the workers of queues
	workers sync.WaitGroup
}

const webhookToken = "token of the webhooks"

func (f *flow) inputs() []*stream { return append([]*stream{f.rows}, f.streams...) }

func (f *flow) linked() []*stream {
	return those(f.inputs(), func(s *stream) bool { return s.entry == byLink })
}

func (r *flowRun) linkName() string { return r.name + "-link" }

// on returns a run that sends its requests to a cluster, and shares the findings and the fate of r.
func (r *flowRun) on(c *cluster) *run {
	return &run{setup: r.setup, verdict: r.verdict, cluster: c, client: c.client, ctx: r.ctx, stop: r.stop}
}

// origin returns a run whose producers write to a stream.
func (r *flowRun) origin(s *stream) *run {
	at := r.on(r.cluster)
	if s.entry == byLink {
		at = r.on(r.cluster.other)
	}
	at.setup = &setup{name: s.name, source: s.topic, secret: r.secret}
	return at
}

// execute ends after the first round with a finding.
func (r *flowRun) execute(timeout *time.Timer) {
	var finish context.CancelFunc
	r.working, finish = context.WithCancel(r.ctx)
	defer r.workers.Wait()
	defer finish()
	r.deploy()
	for i, round := range r.flow.rounds {
		if r.ctx.Err() != nil || r.failed() {
			return
		}
		timeout.Reset(patience)
		r.setRound(i)
		sent := len(r.ledger.events)
		round.play(r, round.first, round.second)
		for _, e := range r.ledger.events[sent:] {
			e.newest = r.newest
		}
		r.catchUp("")
		out := r.collect()
		r.compare(&r.ledger, out, r.reporter(r.name))
		if r.totals != nil && !r.failed() {
			r.checkTotals(out)
		}
		if r.sums != nil && !r.failed() {
			r.checkSums()
		}
		if r.pairs != nil && !r.failed() {
			r.checkPairs(out)
		}
		if round.closes && !r.failed() {
			r.checkWindows(out)
			for _, a := range r.aggregations {
				r.checkAggregation(a, out)
			}
		}
	}
	r.checkUnchanged()
	if r.cluster.operated && len(r.linked()) > 0 && !r.failed() {
		timeout.Reset(patience)
		r.checkFailback()
	}
}

func (r *flowRun) deploy() {
	r.ledger.rows = map[string][]int{}
	for shop := range shops {
		r.ledger.rows[fmt.Sprint("shop", shop)] = []int{0}
	}
	r.until("store the secret", func() error {
		_, err := client.NewSecurity(r.client).PutSecret(r.ctx, r.name, webhookToken)
		return err
	})
	for _, s := range r.linked() {
		r.origin(s).createTopic(s.topic)
	}
	for _, o := range r.outlets {
		if prepare := outletKinds[o.kind].prepare; prepare != nil {
			prepare(r, o)
		}
	}
	r.apply(0, func() {})
	for _, o := range r.outlets {
		if start := outletKinds[o.kind].start; start != nil {
			start(r, o)
		}
	}
}

func (r *flowRun) send(t traffic) { r.sendDuring(t, func(func()) {}) }

// sendDuring sends the batches one after the other, from when the change calls begin or returns.
func (r *flowRun) sendDuring(t traffic, change func(begin func())) {
	senders := map[*stream]sender{}
	for _, s := range r.inputs() {
		r.until("open the "+t.producer+" of "+s.name, func() (err error) {
			if s.entry == byWebhook {
				senders[s] = r.webhookSender(s)
			} else {
				senders[s], err = producers[t.producer].open(r.origin(s))
			}
			return err
		})
		if r.ctx.Err() != nil {
			return
		}
		defer senders[s].close()
	}
	begun := make(chan struct{})
	begin := sync.OnceFunc(func() { close(begun) })
	var changing sync.WaitGroup
	changing.Go(func() {
		defer begin()
		change(begin)
	})
	defer changing.Wait()
	<-begun
	for _, b := range t.batches {
		r.sendBatch(senders[b.stream], b)
	}
}

func (r *flowRun) sendBatch(s sender, b flowBatch) {
	var records []*kgo.Record
	for i := range b.items {
		e := &b.items[i]
		if e.time == futureTime {
			e.time = time.Now().Add(futureLead).UnixMilli()
		}
		k := &kgo.Record{Topic: b.stream.name, Partition: partitionOf(e.Key, b.stream.partitions), Key: []byte(e.Key), Timestamp: time.UnixMilli(e.time)}
		if e.Key == "" {
			k.Key = nil
		}
		if e.Key == "" || e.scattered {
			k.Partition = int32(e.ID) % b.stream.partitions
		}
		if !e.deleted {
			k.Value = e.value()
		}
		records = append(records, k)
	}
	oldest := int(r.oldest.Load())
	var receipts []receipt
	r.until("write to "+b.stream.name, func() (err error) {
		receipts, err = s.send(records, b.abort)
		if !b.items[0].malformed() && (slices.Contains(receipts, refused) || slices.Contains(receipts, abandoned)) {
			return permanent{errors.New("a record was refused, although no stage refuses any")}
		}
		return err
	})
	for i, e := range b.items[:len(receipts)] {
		switch rows := r.ledger.rows[e.Shop]; {
		case b.abort:
		case b.stream != r.rows:
			r.ledger.add(&sentEvent{item: e, stream: b.stream, oldest: oldest, row: len(rows) - 1, receipt: receipts[i]}, r.grace())
		case e.deleted:
			r.ledger.rows[e.Shop] = append(rows, 0)
		default:
			r.ledger.rows[e.Shop] = append(rows, e.ID)
		}
	}
}

// webhookSender delivers each record until it is accepted or rejected. It repeats the first of several, as a sender may.
func (r *flowRun) webhookSender(s *stream) sender {
	turn := 0
	return sender{close: func() {}, send: func(records []*kgo.Record, _ bool) ([]receipt, error) {
		receipts := allOf(accepted, records)
		if len(records) > 1 {
			records = append(records, records[0])
		}
		for i, k := range records {
			r.until("deliver a webhook to "+s.name, func() error {
				turn++
				err := r.deliver(r.cluster.urls[turn%len(r.cluster.urls)]+"/v1/webhooks/"+s.name, k)
				if errors.Is(err, errRejected) {
					receipts[i%len(receipts)], err = refused, nil
				}
				return err
			})
		}
		return receipts, nil
	}}
}

var errRejected = errors.New("the webhook was rejected")

func (r *flowRun) deliver(url string, k *kgo.Record) error {
	request, err := http.NewRequestWithContext(r.ctx, http.MethodPost, url, bytes.NewReader(k.Value))
	if err != nil {
		return permanent{err}
	}
	e, err := parseItem(string(k.Value))
	if err != nil {
		return permanent{err}
	}
	request.Header.Set("Authorization", "Bearer "+webhookToken)
	request.Header.Set("Idempotency-Key", strconv.Itoa(e.ID))
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	switch status := response.StatusCode; {
	case status == http.StatusOK:
		return nil
	case status == http.StatusUnprocessableEntity:
		r.heard(string(body))
		return errRejected
	case status == http.StatusServiceUnavailable || err != nil:
		return fmt.Errorf("status %d: %s", status, body)
	default:
		return permanent{fmt.Errorf("status %d: %s", status, body)}
	}
}

func (r *run) awaitEnds(t *topic) (ends []int64) {
	r.until("find the end of "+t.name, func() (err error) {
		var described *client.Topic // a link may not have added all partitions yet
		if described, err = r.client.Topic(r.ctx, t.name); err == nil {
			ends, err = r.ends(t.name, described.Partitions)
		}
		return err
	})
	return ends
}

// catchUp waits until the link and the derivations have passed on all records, upstream first. If one is paused, a derivation
// may instead report that it waits for that one.
func (r *flowRun) catchUp(paused string) {
	for _, s := range r.linked() {
		if paused != r.linkName() {
			r.awaitCopy(s)
		}
	}
	for _, s := range r.manifests[r.oldest.Load()].derivations() {
		if s.name != paused {
			r.awaitDerivation(s, paused)
		}
	}
}

func (r *flowRun) awaitCopy(s *stream) {
	want := r.origin(s).awaitEnds(s.topic)
	r.until("wait for the copy of "+s.name, func() error {
		got := r.awaitEnds(s.topic)
		for p, end := range want {
			if p >= len(got) || got[p] < end {
				return fmt.Errorf("it ends at %v, want %v", got, want)
			}
		}
		return nil
	})
}

func (r *flowRun) awaitDerivation(s step, paused string) {
	ends := r.awaitEnds(s.source)
	r.until("wait for "+s.name, func() error {
		d, err := r.describe(s)
		if err != nil {
			return err
		}
		if d.PausedRecord != nil {
			return cmp.Or(r.skipIn(d), errors.New("it had paused itself: "+d.PauseReason))
		}
		if paused != "" && slices.ContainsFunc(d.Progress, func(p client.DerivationProgress) bool {
			return strings.Contains(p.Error, strconv.Quote(paused))
		}) {
			return nil
		}
		for number, end := range ends {
			if !slices.ContainsFunc(d.Progress, func(p client.DerivationProgress) bool { return int(p.Partition) == number && p.NextOffset >= end }) {
				return fmt.Errorf("partition %d has not reached offset %d: %s", number, end, asJSON(d.Progress))
			}
		}
		return nil
	})
}

// describe checks that a derivation has paused only at a record, has discarded only skipped records, and has found no timely
// record late.
func (r *flowRun) describe(s step) (*client.Derivation, error) {
	d, err := r.client.Derivation(r.ctx, s.name)
	skipped := len(those(r.skips, func(k skip) bool { return k.step == s.name }))
	behind := len(those(r.ledger.events, func(e *sentEvent) bool { return e.behind }))
	switch r.heard(d); {
	case err != nil:
		return nil, err
	case d.PauseReason != "" && d.PausedRecord == nil:
		return nil, permanent{errors.New("it has paused itself: " + d.PauseReason)}
	case d.Account != nil && (d.Account.Discarded.Records > int64(skipped) || d.Account.Late > int64(behind)):
		r.reporter(s.name)(checkAccount, "want at most %d discarded and %d late records: %s", skipped, behind, asJSON(d.Account))
	}
	return d, nil
}

func (r *flowRun) windowStep() step { return r.writerOf(r.windows) }

func (r *flowRun) writerOf(output *topic) step {
	return those(r.manifests[r.oldest.Load()].steps, func(s step) bool { return s.output == output })[0]
}

// awaitWindowsHeld waits until the windows report that an input holds them back, or have reached a time nevertheless.
func (r *flowRun) awaitWindowsHeld(reached int64) {
	r.until("wait for the cause that holds the windows", func() error {
		d, err := r.describe(r.windowStep())
		if err == nil && !slices.ContainsFunc(d.Progress, func(p client.DerivationProgress) bool {
			return p.StreamTimeMS >= reached || strings.Contains(p.WaitingFor, "link") || strings.Contains(p.WaitingFor, "behind")
		}) {
			err = errors.New(asJSON(d.Progress))
		}
		return err
	})
}

func (r *flowRun) collect() outcomes {
	out := outcomes{at: map[*outlet]map[int]observed{}}
	for _, o := range r.outlets {
		r.skipInView(o)
		out.at[o] = r.ledger.observe(o, outletKinds[o.kind].collect(r, o), r.reporter("the "+o.kind+" of "+o.source.name))
	}
	out.skips = r.skips
	return out
}
