package setups

import (
	"encoding/json"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// place is a kind of node, with its calls in the HTTP API. put and get return the whole response, which must not quote
// the secret.
type place struct {
	name     string
	policies []string // for on_error, besides dead_letter and pause
	put      func(*run, *node, []client.Stage) (any, error)
	get      func(*run, *node) (any, error)
	remove   func(*run, *node) error
	unknown  client.Code // the error for a node that does not exist
}

var inPipeline = &place{
	name: "pipeline", policies: []string{"reject", "drop", "skip"}, unknown: client.CodeNotFound,
	put: func(r *run, n *node, stages []client.Stage) (any, error) {
		return r.client.SetPipeline(r.ctx, n.name, stages, r.conditions()...)
	},
	get:    func(r *run, n *node) (any, error) { return r.client.Pipeline(r.ctx, n.name) },
	remove: func(r *run, n *node) error { return r.client.DeletePipeline(r.ctx, n.name, r.conditions()...) },
}

var inView = &place{
	name: "view", policies: []string{"drop", "skip"}, unknown: client.CodeUnknownView,
	put: func(r *run, n *node, stages []client.Stage) (any, error) {
		return r.client.PutViewSpec(r.ctx, n.name, client.ViewSpec{Topic: n.source.name, Stages: stages, HiddenRows: api.HiddenRowsOmit})
	},
	get:    func(r *run, n *node) (any, error) { return r.client.View(r.ctx, n.name) },
	remove: func(r *run, n *node) error { return r.client.DeleteView(r.ctx, n.name) },
}

// inDerivation turns the idle timeout off, because it would close windows early on a slow machine.
var inDerivation = &place{
	name: "derivation", policies: []string{"drop", "skip"}, unknown: client.CodeUnknownDerivation,
	put: func(r *run, n *node, stages []client.Stage) (any, error) {
		spec := client.DerivationSpec{Topic: n.source.name, Output: n.output.name, Stages: stages, IdleTimeoutMS: api.IdleTimeoutOff}
		spec.Reads = api.ReadsEvents // the model counts each record, also in a compacted topic
		return r.client.PutDerivation(r.ctx, n.name, spec, r.conditions()...)
	},
	get:    func(r *run, n *node) (any, error) { return r.client.Derivation(r.ctx, n.name) },
	remove: func(r *run, n *node) error { return r.client.DeleteDerivation(r.ctx, n.name) },
}

// conditions lets the stages of a set-up change while its windows are open.
func (s *setup) conditions() []client.Condition {
	if s.hasWindows() {
		return []client.Condition{client.AllowMixed()}
	}
	return nil
}

// status is the part of a response of get that the test reads.
type status struct {
	Account      *client.Account
	Progress     []client.DerivationProgress
	PauseReason  string                 `json:"pause_reason"`
	PausedRecord *client.RecordPosition `json:"paused_record"`
	Repartition  *struct{ Pending int64 }
}

func (r *run) status(n *node) (s status, err error) {
	res, err := n.place.get(r, n)
	if r.heard(res); err == nil {
		err = json.Unmarshal([]byte(asJSON(res)), &s)
	}
	return s, err
}

// create adds a node that has no state and an empty account.
func (r *run) create(n *node) {
	n.versions, n.state, n.tally, n.discarded = nil, map[string]bool{}, tally{}, 0
	if n.letters != nil {
		n.done = len(slices.Concat(n.letters.log...)) // the dead letters so far are those of a deleted node
	}
	r.put(n, n.stages)
}

// put gives a node a new version.
func (r *run) put(n *node, stages []*stage) {
	var specs []client.Stage
	for _, s := range stages {
		r.uploadScript(s.module)
		spec := client.Stage{Module: s.module, Config: []byte(s.config), OnError: s.onError, Decode: r.format.schema != nil && !s.undecoded}
		spec.Encode = s.encode
		if s.onError == client.OnErrorDeadLetter {
			spec.DeadLetterTopic = n.letters.name
		}
		specs = append(specs, spec)
	}
	next := &version{stages: stages, loaded: r.now()}
	if len(n.versions) > 0 && describe(stages) == describe(n.stages) { // the broker keeps its pipeline
		next.loaded = n.versions[len(n.versions)-1].loaded
	}
	n.stages = stages
	r.replace(n, next, func() {
		r.until("set "+n.name, func() error {
			res, err := n.place.put(r, n, specs)
			r.heard(res)
			return err
		})
	})
}

// sameVersion returns the behavior of the current stages while a topic, which may be nil, is missing.
func (n *node) sameVersion(missing *topic) *version {
	return &version{stages: n.stages, missing: missing, loaded: n.versions[len(n.versions)-1].loaded}
}

// replace makes a request that changes the behavior of a node. Both versions are allowed while the request runs.
func (r *run) replace(n *node, next *version, request func()) {
	next.from, next.until = r.now(), never
	request()
	if len(n.versions) > 0 {
		n.versions[len(n.versions)-1].until = r.now()
	}
	n.versions = append(n.versions, next)
}

func (r *run) createTopic(t *topic) {
	r.until("create "+t.name, func() error {
		_, err := r.client.CreateTopic(r.ctx, client.TopicSpec{Name: t.name, Partitions: t.partitions, Config: t.config})
		return ignore(err, client.CodeTopicAlreadyExists)
	})
}

func (r *run) deleteTopic(t *topic) {
	r.deleteSink(t)
	r.until("delete "+t.name, func() error {
		return ignore(r.client.DeleteTopic(r.ctx, t.name), client.CodeUnknownTopicOrPartition)
	})
	t.log = nil
	for _, n := range r.nodes {
		if n.output == t {
			n.marked = nil
		}
	}
}
