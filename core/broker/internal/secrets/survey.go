package secrets

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// report is a broker's response to remote.ServiceSecretKeys.
type report struct {
	Keys    []string `json:"keys,omitempty"` // ids, in their configured order
	Version uint64   `json:"version"`        // of its metadata image
	Erasing bool     `json:"erasing,omitempty"`
}

// report reads the version first, so that Erasing covers all changes up to that version.
func (s *Service) report() *report {
	version := s.Meta.Image().Version()
	return &report{Keys: s.Keys.IDs(), Version: version, Erasing: s.Meta.ErasingSecrets()}
}

// Answer handles remote.ServiceSecretKeys.
func (s *Service) Answer(context.Context, raft.ServerID, []byte) ([]byte, error) {
	return json.Marshal(s.report())
}

// survey is the secrets of a cluster and the keys of its brokers.
type survey struct {
	secrets []*metadata.Secret
	brokers []raft.ServerID           // those that responded, sorted; includes this one
	reports map[raft.ServerID]*report // of brokers
	silent  []raft.ServerID           // the others, sorted
}

func (s *Service) survey(ctx context.Context) survey {
	v := survey{reports: map[raft.ServerID]*report{}}
	v.secrets, v.reports[s.ID] = s.Meta.Image().Access().Secrets(), s.report()
	if s.Peers != nil {
		for id, r := range remote.AskAll[report](ctx, s.Peers, s.Fresh.Others(), remote.ServiceSecretKeys, nil) {
			if r == nil {
				v.silent = append(v.silent, id)
				continue
			}
			v.reports[id] = r
			s.lastKeys.Store(id, r.Keys)
		}
	}
	slices.Sort(v.silent)
	v.brokers = slices.Sorted(maps.Keys(v.reports))
	return v
}

// lastKeysOf returns the key ids that another broker last reported.
func (s *Service) lastKeysOf(id raft.ServerID) []string {
	stored, _ := s.lastKeys.Load(id)
	keys, _ := stored.([]string)
	return keys
}

// keysInUse lists the ids of the keys that encrypt secrets, sorted.
func keysInUse(secrets []*metadata.Secret) (ids []string) {
	for _, secret := range secrets {
		if secret.KeyID != "" {
			ids = append(ids, secret.KeyID)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// missingKeys lists the ids of the keys that encrypt secrets and are not among keys. A broker that lacks one still
// starts, because the secrets could otherwise never be set again.
func missingKeys(secrets []*metadata.Secret, keys []string) []string {
	return slices.DeleteFunc(keysInUse(secrets), func(id string) bool { return slices.Contains(keys, id) })
}

// CheckKeys fails if this broker cannot decrypt a secret.
func (s *Service) CheckKeys() error {
	if missing := missingKeys(s.Meta.Image().Access().Secrets(), s.Keys.IDs()); len(missing) > 0 {
		return errcode.New(errcode.ModuleUnavailable, "the broker cannot decrypt secrets; restart it with key %s", missing[0])
	}
	return nil
}

// isOff reports whether the cluster has neither keys nor encrypted secrets.
func (v survey) isOff() bool {
	hasKey := func(id raft.ServerID) bool { return len(v.reports[id].Keys) > 0 }
	return !slices.ContainsFunc(v.brokers, hasKey) && len(keysInUse(v.secrets)) == 0
}

// holder returns the first broker that has a key, or "".
func (v survey) holder(keyID string) raft.ServerID {
	for _, id := range v.brokers {
		if slices.Contains(v.reports[id].Keys, keyID) {
			return id
		}
	}
	return ""
}

// isLost reports whether it is certain that no broker has a key.
func (v survey) isLost(keyID string) bool { return len(v.silent) == 0 && v.holder(keyID) == "" }

// mayBeLost reports whether only a broker that does not respond could have a key.
func (v survey) mayBeLost(keyID string) bool { return len(v.silent) > 0 && v.holder(keyID) == "" }

// targetKey returns the key that all brokers list first. If there is none, it returns the reason instead.
func (v survey) targetKey() (keyID, reason string) {
	if len(v.silent) > 0 {
		return "", v.silence(v.silent[0])
	}
	for _, id := range v.brokers {
		switch keys := v.reports[id].Keys; {
		case len(keys) == 0:
			return "", noKey(id)
		case keyID != "" && keys[0] != keyID:
			return "", fmt.Sprintf("broker %s lists key %s first, and broker %s key %s; restart all brokers with the same keys",
				v.brokers[0], keyID, id, keys[0])
		default:
			keyID = keys[0]
		}
	}
	return keyID, ""
}

// silence says why a broker has not reported its keys.
func (v survey) silence(id raft.ServerID) string {
	return fmt.Sprintf("broker %s does not respond, so its keys are unknown; start or remove it", id)
}

func noKey(id raft.ServerID) string {
	return fmt.Sprintf("broker %s has no key; restart it with --secret-key-file or WASMILL_SECRET_KEY", id)
}

// commonKey returns the first of this broker's keys that all brokers have.
func (s *Service) commonKey(v survey) (string, error) {
	refuse := func(code errcode.Code, reason string) (string, error) {
		return "", errcode.New(code, "cannot encrypt the secret: %s", reason)
	}
	common := s.Keys.IDs()
	retain := func(keys []string) bool {
		common = slices.DeleteFunc(common, func(id string) bool { return !slices.Contains(keys, id) })
		return len(common) > 0
	}
	if len(common) == 0 {
		return refuse(errcode.InvalidRequest, noKey(s.ID))
	}
	for _, id := range v.brokers {
		if keys := v.reports[id].Keys; len(keys) == 0 {
			return refuse(errcode.InvalidRequest, noKey(id))
		} else if !retain(keys) {
			return refuse(errcode.InvalidRequest, "the brokers have no key in common; restart all brokers with the same keys")
		}
	}
	for _, id := range v.silent {
		// A broker that is down needs the keys in use when it returns, whatever it had before.
		if !retain(slices.Concat(s.lastKeysOf(id), keysInUse(v.secrets))) {
			return refuse(errcode.NotLeaderOrFollower, v.silence(id))
		}
	}
	return common[0], nil
}

// Describe reports the state of encryption in the cluster.
func (s *Service) Describe(ctx context.Context) *api.SecretEncryption {
	v := s.survey(ctx)
	d := &api.SecretEncryption{State: api.EncryptionOff, Secrets: len(v.secrets)}
	d.Unencrypted = v.count(func(secret *metadata.Secret) bool { return secret.KeyID == "" })
	var all []string
	for _, id := range v.brokers {
		keys := v.reports[id].Keys
		all = append(all, keys...)
		d.Brokers = append(d.Brokers, api.BrokerKeys{ID: string(id), KeyIDs: keys, MissingKeyIDs: missingKeys(v.secrets, keys)})
	}
	if v.isOff() {
		return d
	}
	target, reason := v.targetKey()
	if reason == "" {
		reason = v.unfinished(target)
	}
	if d.State, d.Reason = api.EncryptionPending, reason; reason == "" {
		d.State, d.KeyID = api.EncryptionOn, target
		d.UnusedKeyIDs = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(all))), func(id string) bool { return id == target })
	}
	return d
}

func (v survey) count(matches func(*metadata.Secret) bool) (n int) {
	for _, secret := range v.secrets {
		if matches(secret) {
			n++
		}
	}
	return n
}

// unfinished says why a data directory may still hold a secret that is not encrypted with the target key, or returns "".
func (v survey) unfinished(target string) string {
	for _, id := range keysInUse(v.secrets) {
		if v.isLost(id) {
			return fmt.Sprintf("no broker has key %s; add it, or set its secrets again if it is lost", id)
		}
	}
	if n := v.count(func(secret *metadata.Secret) bool { return secret.KeyID != target }); n > 0 {
		return fmt.Sprintf("encrypting with key %s, %d left", target, n)
	}
	for _, id := range v.brokers {
		r := v.reports[id]
		if r.Erasing || v.count(func(secret *metadata.Secret) bool { return secret.Revision > r.Version }) > 0 {
			return fmt.Sprintf("broker %s is erasing earlier forms of secrets from its files", id)
		}
	}
	return ""
}
