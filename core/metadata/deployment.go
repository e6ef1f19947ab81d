package metadata

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
)

// Deployment is the lease of the one client that may deploy. It needs FlowVersion. The metadata has no clock: a broker
// that sees no renewal for a while proposes EndDeployment, and every other command names the lease that it needs.
type Deployment struct {
	ID        uint64    `json:"id"` // never reused
	Principal string    `json:"principal"`
	StartedAt time.Time `json:"started_at"`
	Renewals  uint64    `json:"renewals,omitempty"`
	// Attempt identifies the switch that owns Holds. It is 0 without holds.
	Attempt uint64 `json:"attempt,omitempty"`
	Holds   []Hold `json:"holds,omitempty"`
	// Switched means that the attempt's changes are committed. The holds remain until every broker acts on them.
	Switched bool `json:"switched,omitempty"`
}

// Hold stops one step of a flow during a deployment.
type Hold struct {
	Kind HoldKind `json:"kind"`
	Name string   `json:"name"`
}

// HoldKind says what a Hold stops.
type HoldKind string

// The kinds of holds. A topic gets HoldRequests before HoldAppends, so that requests that brokers have already accepted
// can finish.
const (
	HoldRequests   HoldKind = "requests" // new produce requests to a topic wait
	HoldAppends    HoldKind = "appends"  // a topic accepts no records from anywhere
	HoldDerivation HoldKind = "derivation"
	HoldTail       HoldKind = "tail" // of a repartitioned derivation, whose head HoldDerivation stops
	HoldSink       HoldKind = "sink"
)

// Deployments answers questions about the deployments of an image.
type Deployments struct{ Image *Image }

// deploymentCounter is a key of Image.counters.
var deploymentCounter = counterKey("cluster", "deployments")

// Active returns the current lease, or nil.
func (ds Deployments) Active() *Deployment { return ds.Image.deployment }

// LastID returns the id of the most recent lease, or 0.
func (ds Deployments) LastID() uint64 { return ds.Image.counters.Get(deploymentCounter) }

// Find returns a copy of the current lease, or VERSION_CONFLICT if that has another id.
func (ds Deployments) Find(id uint64) (Deployment, error) {
	if d := ds.Active(); d != nil && d.ID == id {
		return *d, nil
	}
	return Deployment{}, errcode.New(errcode.VersionConflict, "deployment %d has ended or its lease has expired; begin another", id)
}

// mark sets or clears the Held fields that holds stand for, and reports whether it changed any.
func (ds Deployments) mark(holds []Hold, held bool) (changed bool) {
	i, topics := ds.Image, map[string]HoldKind{}
	for _, h := range holds {
		switch h.Kind {
		case HoldDerivation:
			if old := i.derivations.Get(h.Name); old != nil && old.Held != held {
				d := *old
				d.Held, changed = held, true
				i.putDerivation(&d)
			}
		case HoldTail:
			if old := i.derivations.Get(h.Name); old != nil && old.HeldTail != held {
				d := *old
				d.HeldTail, changed = held, true
				i.putDerivation(&d)
			}
		case HoldSink:
			if old := (Connectors{i}).Get("sink", h.Name); old != nil && old.Held != held {
				c := *old
				c.Held, changed = held, true
				Connectors{i}.put(&c)
			}
		default:
			if topics[h.Name] != HoldAppends {
				topics[h.Name] = h.Kind
			}
		}
	}
	for name, kind := range topics { // the order does not matter
		if !held {
			kind = ""
		}
		if old := i.topics.Get(name); old != nil && old.Held != kind {
			t := *old
			t.Held, changed = kind, true
			i.putTopic(&t)
		}
	}
	return changed
}

// BeginDeployment takes the lease. It is refused with VERSION_CONFLICT while another client has it.
type BeginDeployment struct {
	Principal string `json:"principal"`
	// After is the LastID that the client saw before it read the cluster; nil accepts any.
	After *uint64 `json:"after,omitempty"`
}

// RenewDeployment extends the lease. It does nothing during holds, so that they expire if the broker that placed them
// fails.
type RenewDeployment struct {
	ID uint64 `json:"id"`
}

// HoldSteps adds holds and extends the lease. With Release, it removes all holds instead.
type HoldSteps struct {
	ID      uint64 `json:"id"`
	Attempt uint64 `json:"attempt"`
	Holds   []Hold `json:"holds,omitempty"`
	Release bool   `json:"release,omitempty"`
}

// SwitchFlow applies all its commands or none. A refusal has the index of the command in its field "command".
type SwitchFlow struct {
	ID       uint64   `json:"id"`
	Attempt  uint64   `json:"attempt,omitempty"` // 0 if it needs no holds
	Commands Commands `json:"commands"`
	// Unmasked is added to Topic.Unmasked, and Switched to Revision.Switched of each replaced version of a pipeline. The keys
	// are topics.
	Unmasked map[string]Unmasked `json:"unmasked,omitempty"`
	Switched map[string][]string `json:"switched,omitempty"`
}

// EndDeployment ends the lease and its holds. It does nothing if the lease has already ended.
type EndDeployment struct {
	ID uint64 `json:"id"`
	// Expired is the value of Renewals that has not changed in time. Without it, the holds of a committed switch keep
	// the lease, because a broker may still run the old flow.
	Expired *uint64 `json:"expired,omitempty"`
}

func (BeginDeployment) kind() (string, int) { return "begin_deployment", 1 }
func (RenewDeployment) kind() (string, int) { return "renew_deployment", 1 }
func (HoldSteps) kind() (string, int)       { return "hold_steps", 1 }
func (SwitchFlow) kind() (string, int)      { return "switch_flow", 1 }
func (EndDeployment) kind() (string, int)   { return "end_deployment", 1 }

func (c BeginDeployment) apply(next *Image, at time.Time) (Result, error) {
	last := Deployments{next}.LastID()
	if d := next.deployment; d != nil {
		return Result{}, errcode.New(errcode.VersionConflict, "deployment %d is in progress; retry when it has ended", d.ID)
	}
	if c.After != nil && *c.After != last {
		return Result{}, errcode.New(errcode.VersionConflict, "deployment %d has run in the meantime; read the cluster again", last)
	}
	next.counters = next.counters.With(deploymentCounter, last+1)
	next.deployment = &Deployment{ID: last + 1, Principal: c.Principal, StartedAt: at}
	return Result{Changed: true, Created: true, Deployment: next.deployment}, nil
}

func (c RenewDeployment) apply(next *Image, _ time.Time) (Result, error) {
	d, err := Deployments{next}.Find(c.ID)
	if err != nil || d.Attempt != 0 {
		return Result{}, err
	}
	d.Renewals++
	next.deployment = &d
	return Result{Changed: true}, nil
}

func (c HoldSteps) apply(next *Image, _ time.Time) (Result, error) {
	all := Deployments{next}
	d, err := all.Find(c.ID)
	if err != nil {
		return Result{}, err
	}
	if c.Attempt == 0 || d.Attempt != 0 && d.Attempt != c.Attempt {
		return Result{}, errcode.New(errcode.VersionConflict, "another switch of deployment %d is in progress; retry when it has ended", c.ID)
	}
	d.Renewals++
	if c.Release {
		all.mark(d.Holds, false)
		d.Attempt, d.Holds, d.Switched = 0, nil, false
	} else {
		for _, h := range c.Holds {
			if !slices.Contains([]HoldKind{HoldRequests, HoldAppends, HoldDerivation, HoldTail, HoldSink}, h.Kind) {
				return Result{}, errcode.New(errcode.InvalidRequest, "there are no holds of the kind %q", clip(string(h.Kind)))
			}
		}
		d.Attempt, d.Holds = c.Attempt, slices.Concat(d.Holds, c.Holds)
		all.mark(d.Holds, true)
	}
	next.deployment = &d
	return Result{Changed: true}, nil
}

func (c SwitchFlow) apply(next *Image, at time.Time) (Result, error) {
	all := Deployments{next}
	d, err := all.Find(c.ID)
	if err != nil {
		return Result{}, err
	}
	if d.Attempt != c.Attempt || d.Switched || all.mark(d.Holds, true) {
		return Result{}, errcode.New(errcode.VersionConflict, "the steps that deployment %d held have changed; repeat it", c.ID)
	}
	for n, command := range c.Commands {
		if err = checkSwitchable(command); err == nil {
			_, err = command.apply(next, at)
		}
		if err != nil {
			return Result{}, errcode.From(err).With("command", n)
		}
	}
	for topic, u := range c.Unmasked { // the order does not matter
		u.addTo(next, topic)
	}
	for topic, destinations := range c.Switched {
		retired := slices.Clone(next.retired.Get(topic))
		for n := range retired {
			retired[n].Switched = sortedSet(slices.Concat(retired[n].Switched, destinations))
		}
		if len(retired) > 0 {
			next.retired = next.retired.With(topic, retired)
		}
	}
	all.mark(d.Holds, true) // new versions and new steps
	d.Renewals++
	d.Switched = d.Attempt != 0
	next.deployment = &d
	return Result{Changed: true}, nil
}

func checkSwitchable(c Command) error {
	switch c.(type) {
	case AlterTopic, SetPipeline, DeletePipeline, PutView, DeleteView, PutDerivation, AlterDerivation, DeleteDerivation,
		BeginRebuild, OrderRows, PutConnector, AlterConnector, DeleteConnector:
		return nil
	}
	return errcode.New(errcode.InvalidRequest, "a switch cannot contain the command %s", Kind(c))
}

func (c EndDeployment) apply(next *Image, _ time.Time) (Result, error) {
	d := next.deployment
	if d == nil || d.ID != c.ID || c.Expired == nil && d.Switched || c.Expired != nil && *c.Expired != d.Renewals {
		return Result{}, nil
	}
	Deployments{next}.mark(d.Holds, false)
	next.deployment = nil
	return Result{Changed: true}, nil
}

// Commands is a list of commands within a command. Each is encoded as an entry without a time.
type Commands []Command

// MarshalJSON implements json.Marshaler.
func (cs Commands) MarshalJSON() ([]byte, error) {
	entries := make([]json.RawMessage, len(cs))
	for n, c := range cs {
		var err error
		if entries[n], err = EncodeEntry(Entry{Command: c}); err != nil {
			return nil, err
		}
	}
	return marshal(entries)
}

// UnmarshalJSON implements json.Unmarshaler.
func (cs *Commands) UnmarshalJSON(data []byte) error {
	var entries []json.RawMessage
	if err := strict(data, &entries); err != nil {
		return err
	}
	*cs = nil
	for _, text := range entries {
		var nested envelope
		if strict(text, &nested) == nil && nested.Type == Kind(SwitchFlow{}) { // it bounds the recursion
			return checkSwitchable(SwitchFlow{})
		}
		entry, err := DecodeEntry(text)
		if err != nil {
			return err
		}
		*cs = append(*cs, entry.Command)
	}
	return nil
}
