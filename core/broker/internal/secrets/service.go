// Package secrets stores secrets and keeps them encrypted with the brokers' keys. The facade authorizes its calls.
//
// The metadata holds only ciphertext and key ids. Brokers ask each other for the ids of their keys, and encrypt only with
// a key that all of them have.
package secrets

import (
	"context"
	"crypto/rand"
	"log/slog"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/cluster/controller"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/secretkey"
	"github.com/wasmill/wasmill/core/metadata"
)

// putAttempts bounds the retries of a change that competes with a re-encryption.
const putAttempts = 5

// Service is safe for concurrent use.
type Service struct {
	ID      raft.ServerID
	Keys    *secretkey.Ring // nil for none
	Peers   remote.Peers    // nil for a broker that stays alone
	Meta    *controller.Controller
	Fresh   *reconcile.Freshness
	Changes *reconcile.Proposer
	Logger  *slog.Logger

	lastKeys sync.Map // broker id → the key ids that it last reported
}

// Put sets a secret. It stores plaintext only in a cluster that has neither keys nor encrypted secrets.
func (s *Service) Put(ctx context.Context, name, value string) (_ *api.Secret, created bool, err error) {
	var result metadata.Result
	var keyID string
	if v := s.survey(ctx); v.isOff() {
		result, err = s.Changes.Spread(ctx, metadata.PutSecret{Name: name, Value: value})
	} else if keyID, err = s.prepare(ctx, v, name, value); err == nil {
		for range putAttempts {
			result, err = s.putEncrypted(ctx, v, keyID, name, value)
			if !errcode.Is(err, errcode.VersionConflict) {
				break
			}
		}
	}
	if err != nil {
		return nil, false, err
	}
	return &api.Secret{Name: name, UpdatedAt: result.At, KeyID: keyID}, result.Created, nil
}

// Generate creates a secret with a random value, unless it exists. If two brokers do so at once, the value that a stage uses
// first stays.
func (s *Service) Generate(ctx context.Context, name string) error {
	exists := func() bool { return s.Meta.Image().Access().Secret(name) != nil }
	if exists() {
		return nil
	}
	if err := s.Fresh.Refresh(ctx); err != nil || exists() {
		return err
	}
	_, _, err := s.Put(ctx, name, rand.Text())
	if errcode.Is(err, errcode.SecretInUse) {
		return s.Fresh.Refresh(ctx)
	}
	return err
}

// prepare validates a secret and selects its key.
func (s *Service) prepare(ctx context.Context, v survey, name, value string) (keyID string, err error) {
	plain := metadata.Entry{At: time.Now(), Command: metadata.PutSecret{Name: name, Value: value}}
	if _, _, err := metadata.Apply(metadata.NewImage(), plain); err != nil { // a ciphertext cannot be validated
		return "", err
	}
	if keyID, err = s.commonKey(v); err == nil {
		err = s.Fresh.Refresh(ctx)
	}
	return keyID, err
}

func (s *Service) putEncrypted(ctx context.Context, v survey, keyID, name, value string) (metadata.Result, error) {
	put := metadata.PutSecret{Name: name, KeyID: keyID, Ciphertext: s.Keys.Encrypt(keyID, name, value)}
	old := s.Meta.Image().Access().Secret(name)
	if old == nil {
		return s.Changes.Spread(ctx, put)
	}
	switch stored, err := old.Plaintext(s.Keys); {
	case err == nil && stored == value:
		put.Replaces, put.SameValue = new(old.Revision), true
		if old.KeyID == keyID {
			put.Ciphertext = old.Ciphertext // the command then changes nothing
		}
	case err != nil && (s.Keys.Has(old.KeyID) || v.isLost(old.KeyID)):
		// No broker can run the stages that reference the old value. Serve makes them load the new one.
		put.Replaces = new(old.Revision)
		return s.Changes.Serve(ctx, put, "")
	}
	result, err := s.Changes.Spread(ctx, put)
	if errcode.Is(err, errcode.SecretInUse) && old.KeyID != "" && v.mayBeLost(old.KeyID) {
		err = errcode.New(errcode.NotLeaderOrFollower, "cannot tell whether the key of secret %s is lost: %s", name, v.silence(v.silent[0]))
	}
	return result, err
}
