package connectors

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/access"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/guard/outbound"
	"github.com/wasmill/wasmill/core/guard/quota"
	"github.com/wasmill/wasmill/core/metadata"
)

// maxErrorBytes bounds a stored error, whose text a remote system may have chosen.
const maxErrorBytes = 1024

var errorLogRate = quota.Rate{PerSecond: 1, Burst: 20}

// Instance is one state of a connector on this broker, with the values that its secrets had. It is safe for concurrent
// use.
type Instance struct {
	Connector *metadata.Connector
	Secrets   outbound.Secrets
	Outbound  *outbound.Dialer
	Logger    *slog.Logger // names the connector
	// SecretsErr is why this broker cannot decrypt the secrets. Secrets is then empty, and the connector must not run.
	SecretsErr error
	// Proposed is the metadata with the connector while it is being verified, and nil afterwards.
	Proposed *metadata.Image

	service *Service
	lineage string                         // metadata.Lineage.Name, from which sinks derive ids
	checked atomic.Pointer[metadata.Image] // the last image for which Check succeeded
	lines   request.LogBudget

	mu       sync.Mutex // guards the fields below
	failures map[string]failure
	last     failure // also of earlier instances
}

// failure is an error as descriptions show it.
type failure struct {
	Text string    `json:"text"`
	At   time.Time `json:"at"`
	// Since is when the part began to fail, with whichever error.
	Since time.Time `json:"since,omitzero"`
}

func (s *Service) newInstance(image *metadata.Image, c *metadata.Connector) *Instance {
	in := &Instance{
		Connector: c, Outbound: s.Outbound, Logger: s.Logger.With(c.Kind, c.Name),
		service: s, lineage: metadata.Lineage{Image: image}.Name(), failures: map[string]failure{}, lines: request.LogBudget{Rate: errorLogRate},
	}
	in.Secrets, in.SecretsErr = s.secretsOf(image, c)
	return in
}

// secretsOf returns the values of all secrets of a connector, or none.
func (s *Service) secretsOf(image *metadata.Image, c *metadata.Connector) (outbound.Secrets, error) {
	secrets := outbound.Secrets{}
	for _, name := range c.Secrets {
		value, err := image.Access().Secret(name).Plaintext(s.Keys) // a referenced secret cannot be deleted
		if err != nil {
			return nil, errcode.New(errcode.ConnectorStopped, "%w", err)
		}
		secrets[name] = value
	}
	return secrets, nil
}

// isIn reports whether an image has the connector and its secrets in the state of the instance.
func (in *Instance) isIn(image *metadata.Image) bool {
	was := in.Connector
	now := metadata.Connectors{Image: image}.ByID(was.ID)
	if now == nil || now.Version != was.Version || now.Resumed != was.Resumed || now.Paused != was.Paused ||
		now.Held != was.Held || now.Halted != was.Halted || now.Creator.Deleted != was.Creator.Deleted ||
		(metadata.Lineage{Image: image}).Name() != in.lineage {
		return false
	}
	secrets, err := in.service.secretsOf(image, was) // values are compared, so re-encryption restarts nothing
	if err != nil {
		return in.SecretsErr != nil && in.SecretsErr.Error() == err.Error()
	}
	return maps.Equal(secrets, in.Secrets)
}

// Check returns nil if the connector may send or store records now. It must precede each batch, so that none begins
// after a pause, a change or a revocation has returned. The error is CONNECTOR_STOPPED, or that of a fenced or
// copied broker.
func (in *Instance) Check(ctx context.Context) error {
	s, c := in.service, in.Connector
	if err := s.Fresh.Lease.Await(ctx); err != nil {
		return err
	}
	if c.Kind == string(api.KindSink) {
		if err := s.MayDeliver(ctx); err != nil {
			return err
		}
	}
	image := s.Meta.Image()
	switch {
	case image == in.checked.Load():
		return nil
	case c.Paused:
		return errcode.New(errcode.ConnectorStopped, "%s is paused; retry after it has been resumed", c)
	case !in.isIn(image):
		return errcode.New(errcode.ConnectorStopped, "%s was changed, paused or deleted; retry", c)
	case in.SecretsErr != nil:
		return in.SecretsErr
	}
	err := s.Rules.CheckCreator(c)
	if err == nil {
		in.checked.Store(image)
	}
	return err
}

// Allow requires a permission of the creator, for a resource that the definition does not name.
func (in *Instance) Allow(op auth.Operation, r auth.Resource) error {
	return in.service.Rules.AllowCreator(in.Connector, op, r)
}

// AsCreator makes the creator the caller of ctx, for ACLs, quotas and write pipelines.
func (in *Instance) AsCreator(ctx context.Context) context.Context {
	caller, _ := request.CallerOf(ctx)
	caller.Identity = nil
	if !in.service.Rules.Off() {
		caller.Identity = access.IdentityOf(in.Connector)
	}
	return request.CalledBy(ctx, caller)
}

// SetError records the error of one part of the work, such as a partition, or clears it with nil. The connector is
// failing while any part has an error. The part "" is the connector as a whole.
func (in *Instance) SetError(part string, err error) {
	var text string
	if err != nil {
		if errors.Is(err, context.Canceled) || !in.isIn(in.service.Meta.Image()) {
			return // the result of being stopped
		}
		if text = in.describe(err); part != "" {
			text = part + ": " + text
		}
	}
	if !in.record(part, text) {
		return
	}
	if suppressed, ok := in.lines.Take(); ok && err != nil {
		in.Logger.Warn(in.Connector.Kind+" is failing; retrying", "error", text, "suppressed", suppressed)
	} else if ok {
		in.Logger.Info(in.Connector.Kind+" has recovered", "part", part)
	}
}

// record stores the error of a part, or "" for none, and reports whether it has changed.
func (in *Instance) record(part, text string) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	changed := in.failures[part].Text != text
	if text == "" {
		delete(in.failures, part)
	} else {
		now := time.Now().UTC().Truncate(time.Millisecond)
		in.last = failure{Text: text, At: now, Since: earlier(in.failures[part].Since, now)}
		in.failures[part] = in.last
	}
	return changed
}

// describe returns the text of an error without credentials.
func (in *Instance) describe(err error) string {
	text := errcode.From(in.Secrets.ScrubError(err)).Detail
	return strings.ToValidUTF8(text[:min(len(text), maxErrorBytes)], "")
}

// clearParts forgets the errors of a run that has ended, except that of the whole.
func (in *Instance) clearParts() {
	in.mu.Lock()
	defer in.mu.Unlock()
	for part := range in.failures {
		if part != "" {
			delete(in.failures, part)
		}
	}
}

// health returns the newest error that lasts, with the beginning of the oldest, or else the last error.
func (in *Instance) health() (newest failure, failing bool) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if len(in.failures) == 0 {
		return in.last, false
	}
	var since time.Time
	for _, f := range in.failures {
		if since = earlier(since, f.Since); f.At.After(newest.At) {
			newest = f
		}
	}
	newest.Since = since
	return newest, true
}

// earlier ignores a zero time.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
