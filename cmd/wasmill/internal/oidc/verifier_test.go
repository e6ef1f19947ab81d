package oidc

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/wasmill/wasmill/core/errcode"
)

// These tests need malformed tokens, outages and a fake clock. e2e.TestOIDC uses a real provider.

const issuer = "https://idp.test"

type claims = map[string]any

// provider serves discovery and keys without a network.
type provider struct {
	mu      sync.Mutex // guards the fields below
	keys    []any
	keysURL string
	state   string // "", "down" or "hangs"
	fetches int
}

func (p *provider) RoundTrip(r *http.Request) (*http.Response, error) {
	p.mu.Lock()
	var body any = claims{"keys": p.keys}
	if strings.HasSuffix(r.URL.Path, "openid-configuration") {
		p.fetches++
		body = claims{"issuer": issuer, "jwks_uri": p.keysURL}
	}
	state := p.state
	p.mu.Unlock()
	if state == "hangs" {
		<-r.Context().Done()
	}
	if state != "" {
		return nil, errors.New("unreachable")
	}
	w := httptest.NewRecorder()
	err := json.NewEncoder(w).Encode(body)
	return w.Result(), err
}

func (p *provider) set(state string, keys ...jose.JSONWebKey) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.state, p.keys = state, []any{claims{"kty": "unknown"}}
	for _, key := range keys {
		p.keys = append(p.keys, key.Public())
	}
}

func newKey(id string) jose.JSONWebKey {
	return jose.JSONWebKey{KeyID: id, Key: ed25519.NewKeyFromSeed([]byte((rand.Text() + rand.Text())[:ed25519.SeedSize]))}
}

// sign returns a valid token with some claims changed; nil removes one.
func sign(t *testing.T, key jose.JSONWebKey, changes claims) string {
	t.Helper()
	all := claims{"iss": issuer, "aud": []string{"other", "wasmill"}, "sub": "alice", "exp": time.Now().Add(time.Hour).Unix()}
	maps.Copy(all, changes)
	maps.DeleteFunc(all, func(_ string, v any) bool { return v == nil })
	algorithm := jose.EdDSA
	if _, symmetric := key.Key.([]byte); symmetric {
		algorithm = jose.HS256
	}
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: algorithm, Key: key}, nil)
	if err != nil {
		t.Fatal(err)
	}
	payload, _ := json.Marshal(all)
	signed, err := signer.Sign(payload)
	if err != nil {
		t.Fatal(err)
	}
	token, _ := signed.CompactSerialize()
	return token
}

type fixture struct {
	*Verifier
	t        *testing.T
	provider *provider
	key      jose.JSONWebKey
}

func run(t *testing.T, state string, test func(f fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := fixture{t: t, provider: &provider{keysURL: issuer + "/keys"}, key: newKey("first")}
		f.provider.set(state, f.key)
		f.Verifier = Start(Options{
			Issuer: issuer, Audience: "wasmill", SubjectClaim: "sub", GroupsClaim: "groups",
			Logger: slog.New(slog.DiscardHandler), transport: f.provider,
		})
		defer f.Close()
		synctest.Wait()
		test(f)
	})
}

// want checks the outcome for a valid token of a key; 0 means accepted.
func (f fixture) want(code errcode.Code, key jose.JSONWebKey) {
	f.t.Helper()
	_, err := f.Verify(f.t.Context(), sign(f.t, key, nil))
	if code == 0 && err != nil || code != 0 && !errcode.Is(err, code) {
		f.t.Fatalf("key %s: %v, want code %d", key.KeyID, err, code)
	}
}

func (f fixture) advance(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

func TestInvalidTokens(t *testing.T) {
	for _, state := range []string{"", "down"} {
		run(t, "", func(f fixture) {
			f.provider.set(state, f.key)
			parts := strings.Split(sign(f.t, f.key, nil), ".")
			asAdmin := strings.Split(sign(f.t, f.key, claims{"sub": "admin"}), ".")[1]
			public := []byte(f.key.Public().Key.(ed25519.PublicKey))
			for name, token := range map[string]string{
				"empty":             "",
				"garbage":           "a.b.c",
				"alg none":          base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`)) + "." + parts[1] + ".",
				"HMAC":              sign(f.t, jose.JSONWebKey{KeyID: "first", Key: public}, nil),
				"no signature":      parts[0] + "." + parts[1] + ".",
				"changed payload":   parts[0] + "." + asAdmin + "." + parts[2],
				"forged":            sign(f.t, newKey("first"), nil),
				"issuer":            sign(f.t, f.key, claims{"iss": issuer + "/"}),
				"foreign":           sign(f.t, newKey("foreign"), claims{"iss": "https://other.test"}),
				"audience":          sign(f.t, f.key, claims{"aud": "other"}),
				"no audience":       sign(f.t, f.key, claims{"aud": nil}),
				"expired":           sign(f.t, f.key, claims{"exp": time.Now().Unix() - 1}),
				"no expiry":         sign(f.t, f.key, claims{"exp": nil}),
				"not yet valid":     sign(f.t, f.key, claims{"nbf": time.Now().Add(time.Hour).Unix()}),
				"no subject":        sign(f.t, f.key, claims{"sub": nil}),
				"malformed groups":  sign(f.t, f.key, claims{"groups": []any{"a", 1}}),
				"groups, elsewhere": sign(f.t, f.key, claims{"_claim_names": claims{"groups": "s"}, "_claim_sources": claims{"s": claims{}}}),
			} {
				if _, err := f.Verify(f.t.Context(), token); !errcode.Is(err, errcode.AuthenticationFailed) {
					f.t.Errorf("%s, provider %q: %v", name, state, err)
				}
			}
			f.want(0, f.key)
		})
	}
}

func TestClaims(t *testing.T) {
	run(t, "", func(f fixture) {
		for _, c := range []struct {
			subjectClaim, groupsClaim string
			claims                    claims
			want                      []string // subject, then groups; nil if refused
		}{
			{"sub", "groups", nil, []string{"alice"}},
			{"sub", "groups", claims{"groups": []string{"a", "b"}}, []string{"alice", "a", "b"}},
			{"sub", "groups", claims{"groups": "a"}, []string{"alice", "a"}},
			{"sub", "", claims{"groups": "a"}, []string{"alice"}},
			{"sub", "realm.roles", claims{"realm": claims{"roles": []string{"a"}}}, []string{"alice", "a"}},
			{"sub", "https://a.test/g", claims{"https://a.test/g": []string{"a"}}, []string{"alice", "a"}},
			{"email", "groups", claims{"email": "a@b", "email_verified": true}, []string{"a@b"}},
			{"email", "groups", claims{"email": "a@b", "email_verified": false}, nil},
		} {
			f.options.SubjectClaim, f.options.GroupsClaim = c.subjectClaim, c.groupsClaim
			got, err := f.Verify(f.t.Context(), sign(f.t, f.key, c.claims))
			if (err != nil) != (c.want == nil) || err == nil &&
				(!slices.Equal(append([]string{got.Subject}, got.Groups...), c.want) || time.Until(got.Expires) != time.Hour) {
				f.t.Errorf("%+v: %+v, %v", c, got, err)
			}
		}
	})
}

func TestRotationAndWithdrawal(t *testing.T) {
	run(t, "", func(f fixture) {
		f.want(0, f.key)
		next := newKey("next")
		f.provider.set("", f.key, next)
		f.want(0, next)
		f.provider.set("", next)
		f.advance(refreshAfter)
		f.want(errcode.AuthenticationFailed, f.key)
		f.want(0, next)
	})
}

func TestProviderOutage(t *testing.T) {
	for _, state := range []string{"down", "hangs"} {
		run(t, state, func(f fixture) {
			f.want(errcode.AuthenticationUnavailable, f.key)
			f.provider.set("", f.key)
			f.advance(fetchEvery)
			f.want(0, f.key)

			f.provider.set(state, f.key)
			f.advance(time.Hour)
			f.want(0, f.key)
			began := time.Now()
			if f.want(0, f.key); time.Since(began) > 0 {
				f.t.Errorf("a cached key waited %v for a provider that is known to fail", time.Since(began))
			}
			f.want(errcode.AuthenticationUnavailable, newKey("next"))
			f.advance(expireAfter)
			f.want(errcode.AuthenticationUnavailable, f.key)
		})
	}
}

func TestUnknownKeysDoNotFloodTheProvider(t *testing.T) {
	for state, code := range map[string]errcode.Code{"": errcode.AuthenticationFailed, "down": errcode.AuthenticationUnavailable} {
		run(t, state, func(f fixture) {
			for range 200 {
				f.want(code, newKey(rand.Text()))
				f.advance(fetchEvery / 100)
			}
			if f.provider.fetches > fetchBurst+2 {
				f.t.Errorf("%d fetches", f.provider.fetches)
			}
		})
	}
}

func TestUnsafeKeySets(t *testing.T) {
	run(t, "down", func(f fixture) {
		f.provider.set("", f.key)
		f.provider.keysURL = "http://idp.test/keys"
		f.want(errcode.AuthenticationUnavailable, f.key)

		f.advance(time.Minute)
		f.provider.keysURL = issuer + "/keys"
		f.provider.keys = append(f.provider.keys, strings.Repeat("x", maxResponse))
		f.want(errcode.AuthenticationUnavailable, f.key)

		forEncryption := f.key
		forEncryption.Use = "enc"
		f.provider.set("", forEncryption)
		f.want(errcode.AuthenticationFailed, f.key)
	})
}
