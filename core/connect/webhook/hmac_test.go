package webhook

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"hash"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
)

const formType = "application/x-www-form-urlencoded; charset=UTF-8"

func custom(s api.SourceHMAC) api.SourceSpec {
	s.Header = cmp.Or(s.Header, "X-Mac")
	return api.SourceSpec{Scheme: api.SchemeHMAC, HMAC: &s}
}

// macOf signs with the key "key".
func macOf(algorithm func() hash.Hash, text string) []byte {
	mac := hmac.New(algorithm, []byte("key"))
	mac.Write([]byte(text))
	return mac.Sum(nil)
}

func TestCustomSignatures(t *testing.T) {
	const body = "{timestamp}"
	inHex, inBase64, plain := hex.EncodeToString, base64.StdEncoding.EncodeToString, macOf(sha256.New, body)
	for _, c := range []struct {
		settings          api.SourceHMAC
		secret, signature string
	}{
		{api.SourceHMAC{}, "key", strings.ToUpper(inHex(plain))},
		{api.SourceHMAC{Algorithm: "sha1", Prefix: "sha1="}, "key", "sha1=" + inHex(macOf(sha1.New, body))},
		{api.SourceHMAC{Algorithm: "sha384", SecretEncoding: "hex"}, "6b6579", inHex(macOf(sha512.New384, body))},
		{api.SourceHMAC{Algorithm: "sha512", Encoding: "base64"}, "key", base64.RawURLEncoding.EncodeToString(macOf(sha512.New, body))},
		{api.SourceHMAC{Prefix: "HMAC", Encoding: "base64", SecretEncoding: "base64"}, "a2V5", "HMAC " + inBase64(plain)},
		{api.SourceHMAC{Prefix: "v1,"}, "key", "v1," + inHex(macOf(sha256.New, "")) + "  v1," + inHex(plain)},
		{api.SourceHMAC{Content: "POST {url} {header:X-Id}.{body}!"}, "key", inHex(macOf(sha256.New, "POST https://example.com/v1/webhooks/in 7."+body+"!"))},
	} {
		e, h := endpoint(t, custom(c.settings), c.secret), headers{"x-mac": c.signature, "x-id": "7", "host": "example.com"}
		if _, _, err := accept(e, h, body); err != nil {
			t.Errorf("%+v: %v", c.settings, err)
		}
		if _, _, err := accept(e, h, body+" "); !errcode.Is(err, errcode.InvalidSignature) {
			t.Errorf("%+v with another body: %v", c.settings, err)
		}
	}
}

func TestCustomTimestamps(t *testing.T) {
	for age, ok := range map[time.Duration]bool{10 * time.Second: true, 11 * time.Second: false, -11 * time.Second: false} {
		at := now.Add(-age)
		for format, text := range map[string]string{"": fmt.Sprint(at.Unix()), "milliseconds": fmt.Sprint(at.UnixMilli()), "rfc3339": at.Format(time.RFC3339)} {
			e := endpoint(t, custom(api.SourceHMAC{
				Prefix: "h1=", Content: "{timestamp}:{body}", TimestampHeader: "X-Mac", TimestampPrefix: "ts=", TimestampFormat: format, ToleranceMS: 10_000,
			}), "key")
			h := headers{"x-mac": fmt.Sprintf("ts=%s;h1=%x", text, macOf(sha256.New, text+":x"))}
			if _, read, err := accept(e, h, "x"); (err == nil) != ok || read != ok {
				t.Errorf("%s at the age %v: read %v, %v", text, age, read, err)
			}
		}
	}
}

func TestTwilio(t *testing.T) {
	const public, path = "https://example.com/sms", "/v1/webhooks/in"
	const form, sorted = "b=2&From=%2B1+5&b=1&E=&b=2", "EFrom+1 5b1b2"
	hashed := fmt.Sprintf("bodySHA256=%x", sha256.Sum256([]byte("{}")))
	for name, c := range map[string]struct {
		public       string
		h            headers
		body, signed string
		ok           bool
	}{
		"form":             {public, headers{}, form, public + sorted, true},
		"added port":       {public, headers{}, form, "https://example.com:443/sms" + sorted, true},
		"removed port":     {"https://example.com:8443/sms", headers{}, form, public + sorted, true},
		"query":            {public, headers{"?": "z=%2f&a"}, form, public + "?z=%2f&a" + sorted, true},
		"added parameter":  {public, headers{}, form + "&c=1", public + sorted, false},
		"added garbage":    {public, headers{}, form + "&c=%", public + sorted, false},
		"many parameters":  {public, headers{}, strings.Repeat("a&", maxFormParameters), public, false},
		"JSON":             {public, headers{"?": hashed}, "{}", public + "?" + hashed, true},
		"other JSON":       {public, headers{"?": hashed}, "[]", public + "?" + hashed, false},
		"removed JSON":     {public, headers{"?": hashed, "content-type": formType}, "", public + "?" + hashed, false},
		"unsigned JSON":    {public, headers{"content-type": "application/json"}, "{}", public, false},
		"host":             {"", headers{"host": "a.example:80"}, "", "http://a.example:80" + path, true},
		"forwarded host":   {"", headers{"host": "broker", "x-forwarded-host": "a.example, proxy"}, "", "https://a.example" + path, true},
		"path in the host": {"", headers{"host": "a.example/test"}, "", "https://a.example/test" + path, false},
		"not the set host": {public, headers{"host": "a.example"}, "", "https://a.example" + path, false},
	} {
		e := endpoint(t, api.SourceSpec{Scheme: api.SchemeTwilio, PublicURL: c.public}, "key")
		for _, algorithm := range []func() hash.Hash{sha1.New, sha256.New} {
			_, _, err := accept(e, c.h.with("x-twilio-signature", base64.StdEncoding.EncodeToString(macOf(algorithm, c.signed))), c.body)
			if (err == nil) != c.ok || err != nil && !strings.Contains(err.Error(), "public_url") {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

func TestAnUnsignedDigestDoesNotReplaceTheForm(t *testing.T) {
	h := headers{"x-mac": hex.EncodeToString(macOf(sha256.New, "")), "?": fmt.Sprintf("bodySHA256=%x", sha256.Sum256([]byte("{}")))}
	if _, _, err := accept(endpoint(t, custom(api.SourceHMAC{Content: "{form}"}), "key"), h, "{}"); err == nil {
		t.Error("the signature of an empty form covers any body")
	}
}

func TestSlackHandshakes(t *testing.T) {
	e := endpoint(t, api.SourceSpec{Scheme: api.SchemeSlack}, current)
	for body, want := range map[string]struct {
		handshake, unsigned bool
		reply               string
	}{
		`{"challenge":"abc","type":"url_verification"}`:                {handshake: true, reply: "abc"},
		"token=x&ssl_check=1":                                          {handshake: true, unsigned: true},
		`{"event":{"type":"url_verification","text":"&ssl_check=1&"}}`: {},
		"command=%2Fa&text=ssl_check%3D1":                              {},
	} {
		d, _, err := accept(e, signed(api.SchemeSlack, current, now, body), body)
		if err != nil || d.Handshake != want.handshake || d.Reply.Body != want.reply {
			t.Errorf("%s: %+v, %v", body, d, err)
		}
		if d, _, err := accept(e, headers{"content-type": formType}, body); (err == nil) != want.unsigned || d.Handshake != want.unsigned {
			t.Errorf("%s without a signature: %+v, %v", body, d, err)
		}
	}
}

func TestOnlyNewerSchemesReadFormFields(t *testing.T) {
	const body = "user=a+b&id=1&id=2"
	for scheme, key := range map[api.SourceScheme]string{api.SchemeSlack: "a b", api.SchemeGitHub: ""} {
		e := endpoint(t, api.SourceSpec{Scheme: scheme, KeyField: "user", IDField: "id"}, current)
		d, _, err := accept(e, signed(scheme, current, now, body).with("content-type", formType), body)
		if err != nil || string(d.Record.Key) != key || d.ID != nil {
			t.Errorf("%s: key %q, id %q, %v", scheme, d.Record.Key, d.ID, err)
		}
	}
}

func TestUnpaddedSecrets(t *testing.T) {
	const padded = "whsec_a+b/cw=="
	for _, secret := range []string{padded + "\n", "a+b/cw==", "whsec_a+b/cw", "whsec_a-b_cw"} {
		if _, _, err := accept(endpoint(t, api.SourceSpec{}, secret), signed(api.SchemeStandard, padded, now, "x"), "x"); err != nil {
			t.Errorf("%q: %v", secret, err)
		}
	}
}
