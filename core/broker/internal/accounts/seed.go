package accounts

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/authn"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// Seeder gives the superuser its token.
type Seeder struct {
	Changes *reconcile.Proposer
	Token   string // from the configuration; "" to generate one if the cluster has never had any
	FS      vfs.FS
	File    string // receives a generated token
	Logger  *slog.Logger
}

// Run retries Seed until it succeeds or ctx ends. It fails, for example, until all brokers support authentication.
func (s *Seeder) Run(ctx context.Context) {
	for tries := 0; ; tries++ {
		err := s.Seed(ctx)
		if err == nil || ctx.Err() != nil {
			return
		}
		if tries%60 == 1 {
			s.Logger.Warn("cannot register the admin token yet; retrying", "error", err)
		}
		request.Rest(ctx, time.Second)
	}
}

// Seed registers the token. It is idempotent.
func (s *Seeder) Seed(ctx context.Context) error {
	if err := s.Changes.Fresh.Refresh(ctx); err != nil {
		return err
	}
	if s.Token == "" {
		return s.generate(ctx)
	}
	if err := s.register(ctx, s.Token, false); err != nil {
		return err
	}
	if s.access().Token(authn.HashToken(s.Token)) == nil {
		s.Logger.Warn("the configured admin token was revoked or replaced; to restore access, configure a new token")
	}
	return nil
}

func (s *Seeder) access() *metadata.Access { return s.Changes.Meta.Image().Access() }

func (s *Seeder) seeded(token string) bool {
	return slices.Contains(s.access().Seeds(), authn.HashToken(token))
}

func (s *Seeder) register(ctx context.Context, token string, ifFirst bool) error {
	if s.seeded(token) {
		return nil
	}
	_, err := s.Changes.Spread(ctx, metadata.SeedAdminToken{
		ID: authn.NewTokenID(), SHA256: authn.HashToken(token), Principal: auth.Admin, IfFirst: ifFirst,
	})
	return err
}

// generate writes the file before it registers the token, so that a crash cannot lose a registered token.
func (s *Seeder) generate(ctx context.Context) error {
	if len(s.access().Seeds()) > 0 {
		return nil
	}
	token, err := s.readFile() // of an attempt that may still commit
	if errors.Is(err, fs.ErrNotExist) || err == nil && !authn.IsGenerated(token) {
		token = authn.NewToken()
		err = vfs.ReplaceFileSynced(s.FS, s.File, []byte(token+"\n"))
	}
	if err == nil {
		err = s.register(ctx, token, true)
	}
	if err != nil {
		return err
	}
	if !s.seeded(token) { // another broker was first
		return s.FS.Remove(s.File)
	}
	s.Logger.Info("generated the admin token", "file", s.File)
	return nil
}

func (s *Seeder) readFile() (string, error) {
	f, err := s.FS.OpenReadOnly(s.File)
	if err != nil {
		return "", err
	}
	content, err := io.ReadAll(io.NewSectionReader(f, 0, 1<<10))
	return strings.TrimSpace(string(content)), errors.Join(err, f.Close())
}
