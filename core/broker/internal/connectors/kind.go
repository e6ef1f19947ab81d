// Package connectors stores, runs and describes links, sinks and sources. Each of them implements Kind.
package connectors

import (
	"bytes"
	"context"
	"encoding/json"
	"strings"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/access"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/task/supervise"
)

// Kind is one kind of connector. Its methods must be safe for concurrent use. It may also implement Verifier,
// Initializer, Starter and Warner.
type Kind[Spec, Report, Status any] interface {
	// Prepare validates a definition and fills in its defaults. It depends only on its arguments, because the topics may
	// not exist yet. old is the stored definition, or nil. The tags of Spec name the References.
	Prepare(spec Spec, old *Spec) (Spec, error)
	// Run does this broker's share of the work until ctx ends, or returns nil if there is none. Every broker calls it for
	// each connector that may run, never twice at a time. ctx ends when the connector, one of its secrets or the
	// permission of its creator changes. After an error, Run is called again, unless the error comes from Halt.
	Run(ctx context.Context, in *Instance, spec Spec) error
	// Report returns this broker's state of a connector, which may be paused. It must not wait.
	Report(c *metadata.Connector) Report
	// Merge combines the reports of the brokers that responded, by broker id.
	Merge(ctx context.Context, c *metadata.Connector, spec Spec, reports map[string]Report, sight Sight) Status
}

// Verifier checks an authorized definition against secrets, topics or the remote system before it is stored. The
// connector of in has the id 0 if it is new.
type Verifier[Spec any] interface {
	Verify(ctx context.Context, in *Instance, spec Spec) error
}

// Initializer computes metadata.Connector.Setup for a new connector, after its verification.
type Initializer[Spec any] interface {
	Setup(ctx context.Context, in *Instance, spec Spec) ([]byte, error)
}

// Starter does work that the response to a put should follow, such as creating topics. It is skipped for a paused
// connector and after a failure of the broker, so Run must be able to do the same work.
type Starter[Spec any] interface {
	Stored(ctx context.Context, in *Instance, spec Spec)
}

// Warner finds the warnings of a description.
type Warner[Status any] interface {
	Warnings(status Status) []string
}

// Sight is what the caller of Merge may see.
type Sight = access.Sight

// Halt marks an error of Run that a retry cannot overcome. The connector stays paused until a user resumes it.
func Halt(err error) error { return &supervise.Halt{Err: err} }

// kind is a Kind whose types are JSON.
type kind interface {
	prepare(spec json.RawMessage, old *metadata.Connector) (json.RawMessage, References, error)
	// verify returns the setup of a new connector.
	verify(ctx context.Context, in *Instance) ([]byte, error)
	stored(ctx context.Context, in *Instance)
	run(ctx context.Context, in *Instance) error
	report(c *metadata.Connector) (json.RawMessage, error)
	merge(ctx context.Context, c *metadata.Connector, reports map[string]json.RawMessage, sight Sight) (json.RawMessage, []string, error)
}

// Register adds a kind to a service that does not run yet.
func Register[Spec, Report, Status any](s *Service, name api.ConnectorKind, k Kind[Spec, Report, Status]) {
	s.kinds[string(name)] = typedKind[Spec, Report, Status]{k}
}

type typedKind[Spec, Report, Status any] struct{ Kind[Spec, Report, Status] }

// decodeSpec refuses unknown members. A connector that ignored a setting could send records to the wrong place.
func decodeSpec[Spec any](text json.RawMessage) (spec Spec, _ error) {
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(&spec); err != nil {
		return spec, errcode.New(errcode.InvalidJSON, "the definition is invalid: %.300s", strings.TrimPrefix(err.Error(), "json: "))
	}
	return spec, nil
}

func (k typedKind[Spec, Report, Status]) prepare(text json.RawMessage, old *metadata.Connector) (_ json.RawMessage, refs References, _ error) {
	spec, err := decodeSpec[Spec](text)
	var stored *Spec
	if err == nil && old != nil {
		stored = new(Spec)
		*stored, err = decodeSpec[Spec](old.Spec)
	}
	if err == nil {
		spec, err = k.Prepare(spec, stored)
	}
	if err == nil {
		refs, err = ReferencesOf(spec)
	}
	if err == nil {
		text, err = json.Marshal(spec)
	}
	return text, refs, err
}

func (k typedKind[Spec, Report, Status]) verify(ctx context.Context, in *Instance) ([]byte, error) {
	spec, err := decodeSpec[Spec](in.Connector.Spec)
	if v, ok := k.Kind.(Verifier[Spec]); ok && err == nil {
		err = v.Verify(ctx, in, spec)
	}
	if i, ok := k.Kind.(Initializer[Spec]); ok && err == nil && in.Connector.ID == 0 {
		return i.Setup(ctx, in, spec)
	}
	return nil, err
}

func (k typedKind[Spec, Report, Status]) stored(ctx context.Context, in *Instance) {
	spec, err := decodeSpec[Spec](in.Connector.Spec) // run reports the error
	if starter, ok := k.Kind.(Starter[Spec]); ok && err == nil {
		starter.Stored(ctx, in, spec)
	}
}

func (k typedKind[Spec, Report, Status]) run(ctx context.Context, in *Instance) error {
	spec, err := decodeSpec[Spec](in.Connector.Spec)
	if err != nil {
		return err
	}
	return k.Run(ctx, in, spec)
}

func (k typedKind[Spec, Report, Status]) report(c *metadata.Connector) (json.RawMessage, error) {
	return json.Marshal(k.Report(c))
}

func (k typedKind[Spec, Report, Status]) merge(
	ctx context.Context, c *metadata.Connector, encoded map[string]json.RawMessage, sight Sight,
) (_ json.RawMessage, warnings []string, _ error) {
	spec, err := decodeSpec[Spec](c.Spec)
	if err != nil {
		return nil, nil, err
	}
	reports := map[string]Report{}
	for broker, text := range encoded {
		var r Report
		if err := json.Unmarshal(text, &r); err != nil {
			return nil, nil, errcode.New(errcode.Unknown, "the report of broker %s on %s: %w", broker, c, err)
		}
		reports[broker] = r
	}
	status := k.Merge(ctx, c, spec, reports, sight)
	if w, ok := k.Kind.(Warner[Status]); ok {
		warnings = w.Warnings(status)
	}
	text, err := json.Marshal(status)
	return text, warnings, err
}
