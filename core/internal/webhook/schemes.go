package webhook

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
)

// Tolerance is the largest difference between a signed timestamp and the broker's clock.
const Tolerance = 5 * time.Minute

// scheme is one way to sign webhooks.
type scheme struct {
	// key converts a secret to the signing key.
	key func(secret string) ([]byte, error)
	// parse checks what the headers alone can show. Its errors quote nothing from the request.
	parse func(e *Endpoint, r Request) (matcher, error)

	stored    []string // headers that describe the event
	idHeaders []string // the first that is present identifies a delivery
	idField   string
}

// matcher reports, in constant time for a body, whether the request's signature was made with a key.
type matcher func(key, body []byte) bool

const svixID = "svix-id"

var schemes = map[api.SourceScheme]scheme{
	api.SchemeStandard: {
		key: standardKey, parse: parseStandard,
		stored: []string{standardwebhooks.HeaderWebhookID, svixID}, idHeaders: []string{standardwebhooks.HeaderWebhookID, svixID},
	},
	api.SchemeGitHub: {
		key: plainKey, parse: parseGitHub,
		stored: []string{"x-github-delivery", "x-github-event"}, idHeaders: []string{"x-github-delivery"},
	},
	api.SchemeStripe: {key: plainKey, parse: parseStripe, idField: "id"},
	api.SchemeToken:  {key: plainKey, parse: parseToken, idHeaders: []string{"idempotency-key"}},
}

func plainKey(secret string) ([]byte, error) { return []byte(secret), nil }

func standardKey(secret string) ([]byte, error) {
	key, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(secret, "whsec_"))
	if err != nil { // its text has a position in the secret
		return nil, errors.New("is not a Standard Webhooks secret; set it to whsec_ followed by base64, or choose another scheme")
	}
	return key, nil
}

func unverified(format string, args ...any) error {
	return errcode.New(errcode.InvalidSignature, format, args...)
}

// parseStandard also accepts the header names of Svix, from which the standard derives.
func parseStandard(_ *Endpoint, r Request) (matcher, error) {
	prefix := "webhook-"
	if len(r.Headers.Peek(standardwebhooks.HeaderWebhookID)) == 0 {
		prefix = "svix-"
	}
	headers := http.Header{}
	for _, suffix := range []string{"id", "timestamp", "signature"} {
		value := r.Headers.Peek(prefix + suffix)
		if len(value) == 0 {
			return nil, unverified("the request is not signed; send the headers webhook-id, webhook-timestamp and webhook-signature")
		}
		headers.Set("webhook-"+suffix, string(value))
	}
	if err := checkTimestamp(headers.Get(standardwebhooks.HeaderWebhookTimestamp), r.Time); err != nil {
		return nil, err
	}
	return func(key, body []byte) bool {
		verifier, err := standardwebhooks.NewWebhookRaw(key)
		return err == nil && verifier.VerifyIgnoringTimestamp(body, headers) == nil
	}, nil
}

func parseGitHub(_ *Endpoint, r Request) (matcher, error) {
	text, found := bytes.CutPrefix(r.Headers.Peek("x-hub-signature-256"), []byte("sha256="))
	signature := decodeDigest(string(text))
	if !found || signature == nil {
		return nil, unverified("the header X-Hub-Signature-256 is missing or malformed; set the webhook's secret at the sender")
	}
	return func(key, body []byte) bool { return hmac.Equal(signature, digest(key, "", body)) }, nil
}

// parseStripe reads "t=SECONDS,v1=HEX". There is one v1 for each active secret, and other versions are ignored.
func parseStripe(_ *Endpoint, r Request) (matcher, error) {
	var timestamps []string
	var signatures [][]byte
	for item := range strings.SplitSeq(string(r.Headers.Peek("stripe-signature")), ",") {
		switch name, value, _ := strings.Cut(strings.TrimSpace(item), "="); name {
		case "t":
			timestamps = append(timestamps, value)
		case "v1":
			if signature := decodeDigest(value); signature != nil {
				signatures = append(signatures, signature)
			}
		}
	}
	if len(timestamps) != 1 || len(signatures) == 0 {
		return nil, unverified("the header Stripe-Signature is missing or malformed; it needs one t and at least one v1")
	}
	if err := checkTimestamp(timestamps[0], r.Time); err != nil {
		return nil, err
	}
	return func(key, body []byte) (matches bool) {
		want := digest(key, timestamps[0]+".", body)
		for _, signature := range signatures {
			matches = hmac.Equal(signature, want) || matches
		}
		return matches
	}, nil
}

// parseToken needs no body, and so refuses a wrong token at once. The parameter takes precedence over the
// Authorization header, which may be a proxy's.
func parseToken(e *Endpoint, r Request) (matcher, error) {
	token, where := r.Token, `send "Authorization: Bearer TOKEN", or add ?token=TOKEN to the URL`
	if e.spec.TokenHeader != "" {
		token, where = r.Headers.Peek(e.spec.TokenHeader), "send it in the source's token header"
	} else if kind, value, _ := bytes.Cut(r.Headers.Peek("authorization"), []byte(" ")); len(token) == 0 && bytes.EqualFold(kind, []byte("Bearer")) {
		token = bytes.TrimSpace(value)
	}
	sent := sha256.Sum256(token) // digests have one length, so the comparison does not reveal the secret's
	matches := func(key, _ []byte) bool {
		want := sha256.Sum256(key)
		return hmac.Equal(sent[:], want[:])
	}
	if !e.anyKey(matches, nil) {
		return nil, unverified("the token is missing or wrong; %s", where)
	}
	return matches, nil
}

func checkTimestamp(text string, now time.Time) error {
	seconds, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return unverified("the signature's timestamp is malformed; send seconds since 1970")
	}
	if seconds < now.Add(-Tolerance).Unix() || seconds > now.Add(Tolerance).Unix() {
		return unverified("the signature's timestamp differs from the broker's clock by more than %d minutes; "+
			"sign the request again, and check both clocks", Tolerance/time.Minute)
	}
	return nil
}

// decodeDigest returns nil unless text is a SHA-256 digest in hexadecimal.
func decodeDigest(text string) []byte {
	if sum, err := hex.DecodeString(text); err == nil && len(sum) == sha256.Size {
		return sum
	}
	return nil
}

func digest(key []byte, prefix string, body []byte) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(prefix))
	mac.Write(body)
	return mac.Sum(nil)
}
