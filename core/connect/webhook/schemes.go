package webhook

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"strings"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
)

// scheme is one way to sign webhooks.
type scheme struct {
	// signatures are alternatives, of which a request needs one.
	signatures []api.SourceHMAC
	// parse replaces parseHMAC. It checks what the headers alone can show. Its errors quote nothing from the request.
	parse func(e *Endpoint, r Request) (matcher, error)
	// key converts a secret to the signing key. Without it, the secret's bytes are the key.
	key func(secret string) ([]byte, error)

	stored    []string // headers that describe the event
	idHeaders []string // the first that is present identifies a delivery
	idField   string

	// reply is the response that the sender needs instead of a receipt.
	reply *Reply
	// handshake returns the response to a verified request that only tests the URL, or nil.
	handshake func(body []byte) *Reply
	// isProbe recognizes a request without a signature that only tests the URL.
	isProbe func(r Request) bool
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
		signatures: []api.SourceHMAC{{Header: "x-hub-signature-256", Prefix: "sha256=", Algorithm: "sha256", Encoding: "hex", Content: "{body}"}},
		stored:     []string{"x-github-delivery", "x-github-event"}, idHeaders: []string{"x-github-delivery"},
	},
	api.SchemeStripe: {
		signatures: []api.SourceHMAC{{
			Header: "stripe-signature", Prefix: "v1=", Algorithm: "sha256", Encoding: "hex", Content: "{timestamp}.{body}",
			TimestampHeader: "stripe-signature", TimestampPrefix: "t=",
		}},
		idField: "id",
	},
	api.SchemeShopify: {
		signatures: []api.SourceHMAC{
			{Header: "x-shopify-hmac-sha256", Algorithm: "sha256", Encoding: "base64", Content: "{body}"},
			{Header: "shopify-hmac-sha256", Algorithm: "sha256", Encoding: "base64", Content: "{body}"},
		},
		stored: shopifyHeaders("topic", "shop-domain", "api-version", "webhook-id", "event-id", "triggered-at"),
		// Different webhooks share an event id if one action caused them.
		idHeaders: shopifyHeaders("webhook-id"),
	},
	api.SchemeSlack: {
		signatures: []api.SourceHMAC{{
			Header: "x-slack-signature", Prefix: "v0=", Algorithm: "sha256", Encoding: "hex", Content: "v0:{timestamp}:{body}",
			TimestampHeader: "x-slack-request-timestamp",
		}},
		idField: "event_id", handshake: slackHandshake, isProbe: isSlackProbe,
		reply: &Reply{ContentType: plainText}, // Slack shows a body to the user of a slash command
	},
	api.SchemeTwilio: {
		signatures: []api.SourceHMAC{
			{Header: "x-twilio-signature", Algorithm: "sha1", Encoding: "base64", Content: "{url}{form}"},
			{Header: "x-twilio-signature", Algorithm: "sha256", Encoding: "base64", Content: "{url}{form}"}, // with a shared key
		},
		idHeaders: []string{"i-twilio-idempotency-token"},
		reply:     &Reply{ContentType: "text/xml", Body: `<?xml version="1.0" encoding="UTF-8"?><Response/>`}, // TwiML without instructions
	},
	api.SchemeHMAC:  {idHeaders: []string{"idempotency-key"}},
	api.SchemeToken: {parse: parseToken, idHeaders: []string{"idempotency-key"}},
}

// schemeOf returns the scheme of a definition, with its functions parse and key set.
func schemeOf(spec api.SourceSpec) scheme {
	s, encoding := schemes[spec.Scheme], "text"
	if spec.HMAC != nil {
		s.signatures, encoding = []api.SourceHMAC{*spec.HMAC}, spec.HMAC.SecretEncoding
	}
	if s.parse == nil {
		s.parse = parseHMAC
	}
	if s.key == nil {
		s.key = func(secret string) ([]byte, error) {
			key, ok := decode(encoding, secret)
			if !ok {
				return nil, fmt.Errorf("is not in %s; correct it, or change hmac.secret_encoding", encoding)
			}
			return key, nil
		}
	}
	return s
}

func (s scheme) signsURL() bool {
	return len(s.signatures) > 0 && strings.Contains(s.signatures[0].Content, urlPlaceholder)
}

// shopifyHeaders returns both spellings of Shopify's headers.
func shopifyHeaders(suffixes ...string) (names []string) {
	for _, suffix := range suffixes {
		names = append(names, "x-shopify-"+suffix, "shopify-"+suffix)
	}
	return names
}

const standardPrefix = "whsec_"

// standardKey returns the signing key in a Standard Webhooks secret. The error is a predicate for the secret's name.
func standardKey(secret string) ([]byte, error) {
	text, prefixed := strings.CutPrefix(secret, standardPrefix)
	key, ok := decode("base64", text)
	// Without the prefix and the padding, most passwords would pass for base64.
	if !ok || !prefixed && !isPaddedSecret(secret) {
		return nil, errors.New("is not a Standard Webhooks secret; set it to whsec_ followed by base64, or choose another scheme")
	}
	return key, nil
}

// isPaddedSecret reports whether a Standard Webhooks secret is in standard base64 with padding.
func isPaddedSecret(secret string) bool {
	_, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(secret, standardPrefix))
	return err == nil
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
	if err := checkTimestamp(headers.Get(standardwebhooks.HeaderWebhookTimestamp), "seconds", Tolerance, r.Time); err != nil {
		return nil, err
	}
	return func(key, body []byte) bool {
		verifier, err := standardwebhooks.NewWebhookRaw(key)
		return err == nil && verifier.VerifyIgnoringTimestamp(body, headers) == nil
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
