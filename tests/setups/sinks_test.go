package setups

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/wasmill/wasmill/core/api"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// sink receives the records of one topic or view. Every seventh request fails after the records have arrived.
type sink struct {
	*httptest.Server
	moves bool // the brokers can move, after which a sink repeats records under new ids

	mu       sync.Mutex
	requests int
	arrived  map[string]delivery // by id
	order    []delivery          // first arrivals
}

type delivery struct {
	ID        string
	Partition int32
	Offset    int64
	Key       string
	Value     string
	Binary    []byte `json:"value_b64"`
}

func (d delivery) value() []byte { return append([]byte(d.Value), d.Binary...) }

func (d delivery) sameRecord(other delivery) bool {
	return d.Partition == other.Partition && d.Offset == other.Offset && d.Key == other.Key && bytes.Equal(d.value(), other.value())
}

func (s *sink) receive(w http.ResponseWriter, request *http.Request, report func(check, format string, args ...any)) {
	var body struct{ Records []delivery }
	if json.NewDecoder(request.Body).Decode(&body) != nil { // the broker was killed
		w.WriteHeader(http.StatusInternalServerError)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range body.Records {
		if earlier, repeated := s.arrived[d.ID]; !repeated {
			if s.arrived[d.ID] = d; !s.moves || !slices.ContainsFunc(s.order, d.sameRecord) {
				s.order = append(s.order, d)
			}
		} else if asJSON(earlier) != asJSON(d) {
			report(checkSinks, "one id names %s and %s", asJSON(earlier), asJSON(d))
		}
	}
	if s.requests++; s.requests%7 == 0 {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
}

// hasSinks takes nothing from the generator, so that the seeds of other tests keep their set-ups.
func (r *run) hasSinks() bool { return r.seed%3 != 0 }

// startSinks gives the source and the output of each derivation a sink, which lives through all later changes. In a
// tiered set-up the sinks start late, so that their first records are remote.
func (r *run) startSinks() {
	if !r.hasSinks() || r.tiered && r.round < 2 {
		return
	}
	r.createSink(r.source, "")
	for _, n := range r.nodes {
		if n.place == inDerivation && !n.output.results {
			r.createSink(n.output, "")
		}
	}
}

func (r *run) startEndpoint(t *topic) *sink {
	s := &sink{moves: r.cluster.operated, arrived: map[string]delivery{}}
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		s.receive(w, request, r.reporter("the sink of "+t.name))
	}))
	r.cluster.t.Cleanup(s.Close)
	return s
}

func (r *run) createSink(t *topic, deadLetterTopic string) {
	if r.sinks[t] != nil {
		return
	}
	s := r.startEndpoint(t)
	r.sinks[t] = s
	to := &api.HTTPDestination{URL: s.URL, Format: api.SinkFormatText}
	if r.seed%2 == 0 {
		to.Method, to.RateLimit = http.MethodPut, "500/s"
	}
	if deadLetterTopic != "" {
		to.MaxAttempts = 5 // the endpoint's failures must not exhaust them
	}
	r.until("create the sink of "+t.name, func() error {
		_, err := r.client.Sinks().Put(r.ctx, t.name, api.SinkSpec{
			Topic: t.name, BatchSize: 5, DeadLetterTopic: deadLetterTopic, HTTP: to,
		})
		return err
	})
}

func (r *run) deleteSink(t *topic) {
	if r.sinks[t] != nil {
		delete(r.sinks, t)
		r.until("delete the sink of "+t.name, func() error {
			return ignore(r.client.Sinks().Delete(r.ctx, t.name), client.CodeNotFound)
		})
	}
}

// checkSinks compares each sink with a consumer of its source. A view gets a new sink in each round, because its
// current version also applies to old records.
func (r *run) checkSinks() {
	for t := range r.sinks {
		r.checkSink(t, t)
	}
	if !r.hasSinks() || r.table != nil { // the brokers see a changed row at different times
		return
	}
	for _, n := range those(r.nodes, func(n *node) bool { return n.place == inView }) {
		withheld := &topic{name: r.name + "-withheld", partitions: 1}
		r.createTopic(withheld)
		r.createSink(n.output, withheld.name)
		r.checkSink(n.output, n.source)
		r.deleteSink(n.output)
		for _, letter := range r.consume(withheld) {
			if text := fmt.Sprintf("%s %s %s", letter.Key, letter.Value, letter.Headers); len(letter.Value) > 0 || bytes.Contains([]byte(text), []byte(r.secret)) {
				r.reporter(withheld.name)(checkSecret, "a dead letter of a failed view is %q", text)
			}
		}
	}
}

// consume returns the current records of a topic or view.
func (r *run) consume(t *topic) (records []*kgo.Record) {
	r.until("read "+t.name, func() error {
		ends, err := r.ends(t.name, t.partitions)
		if err == nil {
			records, err = consumeHTTP(r, t.name, ends)
		}
		return err
	})
	return records
}

func (r *run) checkSink(t, stored *topic) {
	report, s, want := r.reporter("the sink of "+t.name), r.sinks[t], r.consume(t)
	var counts api.SinkCounts
	// Only the sink of a view has dead letters: the view may fail on all of a partition's last records.
	unexpected := func(warning string) bool { return t == stored || !strings.Contains(warning, "were all dead-lettered") }
	r.until("wait for the sink of "+t.name, func() error {
		found, err := r.client.Sinks().Describe(r.ctx, t.name)
		switch {
		case err != nil:
			return err
		case found.State == api.ConnectorHalted:
			return permanent{fmt.Errorf("it has halted: %s", found.LastError)}
		case found.Status.Lag > 0 || slices.ContainsFunc(found.Warnings, unexpected) || len(found.Status.Partitions) < int(t.partitions) ||
			slices.ContainsFunc(want, func(k *kgo.Record) bool { return k.Offset >= found.Status.Partitions[k.Partition].NextOffset }):
			return fmt.Errorf("it is behind: %s", asJSON(found))
		}
		counts = found.Status.SinkCounts
		return nil
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	last := map[string]int64{}
	for _, d := range s.order {
		lane := fmt.Sprint(d.Partition, " ", d.Key)
		if d.Offset < last[lane] {
			report(checkSinks, "%s arrived after offset %d", asJSON(d), last[lane])
		}
		if last[lane] = d.Offset; t.redacted && bytes.Contains(d.value(), []byte(r.secret)) {
			report(checkSecret, "%s", asJSON(d))
		}
	}
	for _, k := range want {
		superseded := stored.superseded(record{message: message{Key: string(k.Key)}, partition: k.Partition, offset: k.Offset})
		wanted := delivery{Partition: k.Partition, Offset: k.Offset, Key: string(k.Key), Binary: k.Value}
		if !superseded && !slices.ContainsFunc(s.order, wanted.sameRecord) {
			report(checkSinks, "partition %d, offset %d has not arrived: %q", k.Partition, k.Offset, k.Value)
		}
	}
	if !stored.compacted() && (len(s.order) != len(want) || counts.Delivered != int64(len(want)) || counts.Skipped != 0) {
		report(checkSinks, "%d records have arrived and the counts are %+v, want %d", len(s.order), counts, len(want))
	}
}
