package connectors

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/access"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/cluster/controller"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/outbound"
	"github.com/wasmill/wasmill/core/guard/secretkey"
	"github.com/wasmill/wasmill/core/metadata"
)

// Service administers the connectors of a cluster and runs this broker's share of them. It is safe for concurrent use.
// The facade authorizes its callers.
type Service struct {
	ID       raft.ServerID
	Peers    remote.Peers // nil for a broker that stays alone
	Meta     *controller.Controller
	Fresh    *reconcile.Freshness
	Changes  *reconcile.Proposer
	Rules    access.Connectors
	Outbound *outbound.Dialer
	Keys     *secretkey.Ring // decrypt secrets; nil for none
	Logger   *slog.Logger
	// MayDeliver fails if another copy of the data directory may be the original.
	MayDeliver func(context.Context) error

	kinds map[string]kind

	mu        sync.Mutex
	instances map[uint64]*Instance // the newest, by connector id; guarded by mu
}

// NewService completes s, whose dependencies must be set.
func NewService(s *Service) *Service {
	s.kinds, s.instances = map[string]kind{}, map[uint64]*Instance{}
	return s
}

func (s *Service) stored() metadata.Connectors { return metadata.Connectors{Image: s.Meta.Image()} }

func (s *Service) kind(name string) (kind, error) {
	if k := s.kinds[name]; k != nil {
		return k, nil
	}
	return nil, errcode.New(errcode.NotFound, "this broker has no connectors of the kind %.64q", name)
}

// instance returns the current instance of a connector, or nil if the connector does not exist.
func (s *Service) instance(id uint64) *Instance {
	s.mu.Lock()
	defer s.mu.Unlock()
	stored, old := s.stored(), s.instances[id] // under the lock, so that an older image cannot replace a newer one
	if old != nil && old.isIn(stored.Image) {
		return old
	}
	c := stored.ByID(id)
	if c == nil {
		delete(s.instances, id)
		return nil
	}
	in := s.newInstance(stored.Image, c)
	if old != nil {
		in.last, _ = old.health()
	}
	s.instances[id] = in
	return in
}

// Open returns the current instance of a connector, even if it is paused.
func (s *Service) Open(ctx context.Context, kind api.ConnectorKind, name string) (*Instance, error) {
	c, err := reconcile.LookUp(ctx, s.Fresh, func(i *metadata.Image) *metadata.Connector {
		return metadata.Connectors{Image: i}.Get(string(kind), name)
	})
	if err != nil {
		return nil, err
	}
	if c != nil {
		if in := s.instance(c.ID); in != nil {
			return in, nil
		}
	}
	return nil, errcode.New(errcode.NotFound, "there is no %s %.255q", kind, name)
}

// Draft is a valid definition that is not stored yet.
type Draft struct {
	// Connector has the definition with its defaults, its references and its creator.
	Connector *metadata.Connector

	kind     kind
	refs     References
	replaces uint64 // the version that the kind compared it with; 0 for none
}

// Prepare validates the caller's definition of a connector. expected is as in metadata.PutConnector.
func (s *Service) Prepare(ctx context.Context, kind api.ConnectorKind, name string, spec json.RawMessage, expected *uint64) (*Draft, error) {
	k, err := s.kind(string(kind))
	if err := cmp.Or(err, metadata.CheckName(errcode.InvalidRequest, string(kind), name)); err != nil {
		return nil, err
	}
	if err := s.Fresh.Refresh(ctx); err != nil {
		return nil, err
	}
	old, err := s.stored().Expect(string(kind), name, expected)
	if err != nil {
		return nil, err
	}
	spec, refs, err := k.prepare(spec, old)
	if err != nil {
		return nil, err
	}
	for _, topic := range slices.Concat(refs.Reads, refs.Writes) {
		if content := catalog.KeptIn(topic); content != "" {
			return nil, errcode.New(errcode.InvalidTopic, "%s is an internal topic (%s); a %s needs an ordinary topic", topic, content, kind)
		}
	}
	d := &Draft{kind: k, refs: refs, Connector: &metadata.Connector{
		Kind: string(kind), Name: name, Spec: spec, Reads: refs.Reads, Writes: refs.Writes, Secrets: refs.Secrets,
		Creator: s.Rules.Creator(ctx),
	}}
	if old != nil {
		d.replaces = old.Version
	}
	return d, nil
}

// CheckAddresses returns OUTBOUND_NOT_ALLOWED unless this broker may connect to the addresses of a draft.
func (s *Service) CheckAddresses(ctx context.Context, d *Draft) error {
	for _, address := range d.refs.Addresses {
		if err := s.Outbound.Check(ctx, address); err != nil {
			return err
		}
	}
	return nil
}

// Store verifies and stores an authorized draft. paused applies only to a new connector.
func (s *Service) Store(ctx context.Context, d *Draft, paused bool) (_ *api.AnyConnector, created bool, _ error) {
	put, err := s.Command(ctx, s.Meta.Image(), d, paused)
	if err != nil {
		return nil, false, err
	}
	r, err := s.Changes.Spread(ctx, put)
	if err != nil {
		return nil, false, err
	}
	if in := s.instance(r.Connector.ID); in != nil && !in.Connector.Paused && in.SecretsErr == nil {
		d.kind.stored(ctx, in)
	}
	return &s.describe(ctx, r.Connector)[0], r.Created, nil
}

// Command verifies an authorized draft against an image, and returns the command that stores it.
func (s *Service) Command(ctx context.Context, image *metadata.Image, d *Draft, paused bool) (metadata.PutConnector, error) {
	c := d.Connector
	put := metadata.PutConnector{
		Kind: c.Kind, Name: c.Name, Spec: c.Spec, Reads: c.Reads, Writes: c.Writes, Secrets: c.Secrets, Creator: c.Creator,
		Paused: paused, Expected: &d.replaces,
	}
	for i, path := range d.refs.secretPaths {
		if image.Access().Secret(d.refs.Secrets[i]) == nil {
			return put, metadata.MissingSecret(errcode.InvalidRequest, path)
		}
	}
	image, trial, err := metadata.Apply(image, metadata.Entry{At: time.Now(), Command: put})
	if err == nil && trial.Changed {
		put.Setup, err = s.verify(ctx, d, image, trial)
	}
	return put, err
}

// verify checks the connector of a trial, and returns its setup.
func (s *Service) verify(ctx context.Context, d *Draft, image *metadata.Image, trial metadata.Result) ([]byte, error) {
	if err := s.CheckAddresses(ctx, d); err != nil {
		return nil, err
	}
	proposed := *trial.Connector
	if trial.Created {
		proposed.ID = 0 // another connector may get the id of the trial
	}
	in := s.newInstance(image, &proposed)
	in.Proposed = image
	if in.SecretsErr != nil {
		return nil, in.SecretsErr
	}
	setup, err := d.kind.verify(ctx, in)
	return setup, in.Secrets.ScrubError(err)
}

// Alter pauses or resumes a connector, or stores a skip that the caller has checked.
func (s *Service) Alter(
	ctx context.Context, kind api.ConnectorKind, name string, change api.ConnectorChange, expected *uint64,
) (*api.AnyConnector, error) {
	if change.Paused == nil && change.Skip == nil {
		return nil, errcode.New(errcode.InvalidRequest, "the request changes nothing; set paused to true or false")
	}
	in, err := s.Open(ctx, kind, name)
	if err != nil {
		return nil, err
	}
	command := metadata.AlterConnector{
		Kind: string(kind), Name: name, Paused: change.Paused != nil && *change.Paused, Skip: (*metadata.SinkSkip)(change.Skip), Expected: expected,
	}
	if err := s.CheckResume(in.Connector); err != nil && !command.Paused {
		return nil, err
	}
	r, err := s.Changes.Spread(ctx, command)
	if err != nil {
		return nil, err
	}
	return &s.describe(ctx, r.Connector)[0], nil
}

// CheckResume refuses to resume a connector whose creator has lost a permission.
func (s *Service) CheckResume(c *metadata.Connector) error {
	if err := s.Rules.CheckCreator(c); err != nil {
		return errcode.New(errcode.AuthorizationFailed, "%s", errcode.From(err).Detail).With("creator", c.Creator.Principal)
	}
	return nil
}

// Delete deletes a connector.
func (s *Service) Delete(ctx context.Context, kind api.ConnectorKind, name string, expected *uint64) error {
	if _, err := s.Open(ctx, kind, name); err != nil { // as in Alter
		return err
	}
	_, err := s.Changes.Spread(ctx, metadata.DeleteConnector{Kind: string(kind), Name: name, Expected: expected})
	return err
}
