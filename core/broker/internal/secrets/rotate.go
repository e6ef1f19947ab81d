package secrets

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/task/backoff"
)

const firstRetry, lastRetry = 100 * time.Millisecond, 3 * time.Second

// Run encrypts all secrets with the key that every broker lists first, and logs missing keys, until ctx ends.
func (s *Service) Run(ctx context.Context) {
	keys := s.Keys.IDs()
	if len(keys) > 0 {
		s.Logger.Info("loaded the keys for secrets", "key_ids", keys)
	}
	var lastMissing []string
	var lastFailure string
	for retries := backoff.New(firstRetry, lastRetry); ctx.Err() == nil; {
		if !s.Fresh.IsCurrent() { // an old snapshot may name keys that are no longer needed
			retries.Wait(ctx.Done())
			continue
		}
		image := s.Meta.Image()
		missing := missingKeys(image.Access().Secrets(), keys)
		if len(missing) > 0 && !slices.Equal(missing, lastMissing) {
			s.Logger.Error("cannot decrypt secrets, so their stages and connectors do not run on this broker; restart it "+
				"with the missing keys, or set the secrets again if the keys are lost", "missing_key_ids", missing, "key_ids", keys)
		}
		lastMissing = missing
		if len(keys) == 0 || s.isSettled(image, keys[0]) {
			retries.Reset()
			_, _ = s.Meta.WaitVersion(ctx, image.Version()) // it fails only when ctx ends
			continue
		}
		if err := s.reencrypt(ctx); err != nil && ctx.Err() == nil && err.Error() != lastFailure {
			lastFailure = err.Error()
			s.Logger.Warn("cannot encrypt the stored secrets yet; retrying", "error", err)
		}
		retries.Wait(ctx.Done())
	}
}

// isSettled reports whether all secrets have the key, and all brokers are known to have it. That knowledge lets Put use
// the key while a broker is down.
func (s *Service) isSettled(image *metadata.Image, keyID string) bool {
	return !slices.ContainsFunc(image.Access().Secrets(), func(secret *metadata.Secret) bool { return secret.KeyID != keyID }) &&
		!slices.ContainsFunc(s.Fresh.Others(), func(id raft.ServerID) bool { return !slices.Contains(s.lastKeysOf(id), keyID) })
}

// reencrypt does this broker's share of the work, provided that all brokers list the same key first. Each secret falls to
// the first broker that can read it.
func (s *Service) reencrypt(ctx context.Context) error {
	v := s.survey(ctx)
	target, _ := v.targetKey()
	if target == "" {
		return nil // Describe gives the reason
	}
	var damaged error
	for _, secret := range s.Meta.Image().Access().Secrets() {
		reader := v.brokers[0]
		if secret.KeyID != "" {
			reader = v.holder(secret.KeyID)
		}
		if secret.KeyID == target || reader != s.ID {
			continue
		}
		value, err := secret.Plaintext(s.Keys)
		if err != nil {
			damaged = errors.Join(damaged, err)
			continue
		}
		_, err = s.Changes.Propose(ctx, metadata.PutSecret{
			Name: secret.Name, KeyID: target, Ciphertext: s.Keys.Encrypt(target, secret.Name, value),
			Replaces: new(secret.Revision), SameValue: true,
		})
		if err != nil && !errcode.Is(err, errcode.VersionConflict) {
			return err
		}
	}
	return damaged
}
