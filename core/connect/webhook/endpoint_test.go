package webhook

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/api/settings"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record/hopcount"
)

// headers has names in lower case. A newline separates the values of a repeated header.
type headers map[string]string

func (h headers) Peek(name string) []byte { return h.PeekAll(name)[0] }

func (h headers) PeekAll(name string) (values [][]byte) {
	for value := range strings.SplitSeq(h[name], "\n") {
		values = append(values, []byte(value))
	}
	return values
}

func (h headers) with(name, value string) headers {
	other := maps.Clone(h)
	other[name] = value
	return other
}

var (
	now = time.Unix(1614265330, 0)
	// These are valid in every scheme.
	current, former, foreign = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw", "whsec_Zm9ybWVy", "whsec_Zm9yZWlnbg=="
	allSchemes               = []api.SourceScheme{api.SchemeStandard, api.SchemeGitHub, api.SchemeStripe, api.SchemeToken, api.SchemeShopify, api.SchemeSlack}
)

func endpoint(t testing.TB, spec api.SourceSpec, secrets ...string) *Endpoint {
	t.Helper()
	values := map[string]string{}
	for i, value := range secrets {
		spec.Secrets = append(spec.Secrets, fmt.Sprint(i))
		values[fmt.Sprint(i)] = value
	}
	spec.Topic = "events"
	spec, err := Prepare(spec)
	if err != nil {
		t.Fatal(err)
	}
	e, err := NewEndpoint(spec, values)
	if err != nil {
		t.Fatal(err)
	}
	return e
}

// accept also reports whether the body was read.
func accept(e *Endpoint, h headers, body string) (d Delivery, read bool, err error) {
	r := Request{Headers: h, Token: []byte(h["?token"]), Path: []byte("/v1/webhooks/in"), Query: []byte(h["?"]), Time: now}
	r.ReadBody = func(int) ([]byte, error) {
		read = true
		return []byte(body), nil
	}
	d, err = e.Accept(r)
	return d, read, err
}

// signed follows each sender's documentation, and shares no code with the verifiers.
func signed(scheme api.SourceScheme, secret string, at time.Time, body string) headers {
	sum := func(key []byte, text string) []byte {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(text))
		return mac.Sum(nil)
	}
	seconds := fmt.Sprint(at.Unix())
	switch scheme {
	case api.SchemeStandard:
		key, _ := base64.StdEncoding.DecodeString(secret[len("whsec_"):])
		signature := base64.StdEncoding.EncodeToString(sum(key, "msg_1."+seconds+"."+body))
		return headers{"webhook-id": "msg_1", "webhook-timestamp": seconds, "webhook-signature": "v1," + signature}
	case api.SchemeGitHub:
		return headers{"x-hub-signature-256": "sha256=" + hex.EncodeToString(sum([]byte(secret), body))}
	case api.SchemeShopify:
		return headers{"x-shopify-hmac-sha256": base64.StdEncoding.EncodeToString(sum([]byte(secret), body))}
	case api.SchemeSlack:
		return headers{"x-slack-request-timestamp": seconds, "x-slack-signature": "v0=" + hex.EncodeToString(sum([]byte(secret), "v0:"+seconds+":"+body))}
	case api.SchemeStripe:
		return headers{"stripe-signature": "t=" + seconds + ",v1=" + hex.EncodeToString(sum([]byte(secret), seconds+"."+body))}
	}
	return headers{"authorization": "Bearer " + secret}
}

// The vectors are those of GitHub's documentation and of the Standard Webhooks libraries.
func TestPublishedSignatures(t *testing.T) {
	github := endpoint(t, api.SourceSpec{Scheme: api.SchemeGitHub}, "It's a Secret to Everybody")
	h := headers{"x-hub-signature-256": "sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17"}
	if _, _, err := accept(github, h, "Hello, World!"); err != nil {
		t.Errorf("GitHub: %v", err)
	}
	for _, prefix := range []string{"webhook-", "svix-"} {
		const id = "msg_p5jXN8AQM9LWM0D4loKWxJek"
		h := headers{prefix + "id": id, prefix + "timestamp": "1614265330", prefix + "signature": "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="}
		if d, _, err := accept(endpoint(t, api.SourceSpec{}, current), h, `{"test": 2432232314}`); err != nil || string(d.ID) != id {
			t.Errorf("%s: id %q, %v", prefix, d.ID, err)
		}
	}
}

func TestVerification(t *testing.T) {
	const body = "a=1&b=\xff"
	for _, scheme := range allSchemes {
		e := endpoint(t, api.SourceSpec{Scheme: scheme}, current, former)
		timed := scheme == api.SchemeStandard || scheme == api.SchemeStripe || scheme == api.SchemeSlack
		for name, c := range map[string]struct {
			h        headers
			ok, read bool
		}{
			"current secret": {signed(scheme, current, now, body), true, true},
			"former secret":  {signed(scheme, former, now, body), true, true},
			"other secret":   {signed(scheme, foreign, now, body), false, scheme != api.SchemeToken},
			"other body":     {signed(scheme, current, now, body+" "), scheme == api.SchemeToken, true},
			"unsigned":       {headers{}, false, false},
			"almost old":     {signed(scheme, current, now.Add(-Tolerance), body), true, true},
			"old":            {signed(scheme, current, now.Add(-Tolerance-time.Second), body), !timed, !timed},
			"future":         {signed(scheme, current, now.Add(Tolerance+time.Second), body), !timed, !timed},
		} {
			d, read, err := accept(e, c.h, body)
			if c.ok && (err != nil || string(d.Record.Value) != body) || !c.ok && !errcode.Is(err, errcode.InvalidSignature) || read != c.read {
				t.Errorf("%s, %s: value %q, read %v, %v", scheme, name, d.Record.Value, read, err)
			}
		}
	}
}

func TestSignatureHeaders(t *testing.T) {
	standard, stripe := signed(api.SchemeStandard, current, now, "x"), signed(api.SchemeStripe, current, now, "x")["stripe-signature"]
	old := signed(api.SchemeStripe, current, now.Add(-time.Hour), "x")["stripe-signature"]
	stamp, v1, _ := strings.Cut(stripe, ",")
	token, gitlab := api.SourceSpec{Scheme: api.SchemeToken}, api.SourceSpec{Scheme: api.SchemeToken, TokenHeader: "X-Gitlab-Token"}
	for name, c := range map[string]struct {
		spec api.SourceSpec
		h    headers
		ok   bool
	}{
		"one of several":       {api.SourceSpec{}, standard.with("webhook-signature", "v1a,AAAA v1,AAAA "+standard["webhook-signature"]), true},
		"other id":             {api.SourceSpec{}, standard.with("webhook-id", "msg_2"), false},
		"renewed timestamp":    {api.SourceSpec{}, standard.with("webhook-timestamp", fmt.Sprint(now.Unix()+1)), false},
		"stripe rotation":      {api.SourceSpec{Scheme: api.SchemeStripe}, headers{"stripe-signature": stripe + ",v1=" + strings.Repeat("0", 64) + ",v0=1"}, true},
		"stripe v0":            {api.SourceSpec{Scheme: api.SchemeStripe}, headers{"stripe-signature": stamp + ",v0" + v1[2:]}, false},
		"stripe added time":    {api.SourceSpec{Scheme: api.SchemeStripe}, headers{"stripe-signature": old + "," + stamp}, false},
		"token parameter":      {token, headers{"?token": current, "authorization": "Bearer proxy"}, true},
		"token prefix":         {token, headers{"?token": current[:len(current)-1]}, false},
		"token header":         {gitlab, headers{"x-gitlab-token": current}, true},
		"token somewhere else": {gitlab, headers{"?token": current, "authorization": "Bearer " + current}, false},
	} {
		if _, _, err := accept(endpoint(t, c.spec, current), c.h, "x"); (err == nil) != c.ok {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestRecord(t *testing.T) {
	const body = `{"skip":{"id":"no"},"id":"evt_1","data":{"n":9007199254740993,"s":"J\u00fcrgen","b":true,"o":{},"e":"","z":null}}`
	for _, c := range []struct {
		spec         api.SourceSpec
		key, id, got string
	}{
		{api.SourceSpec{Scheme: api.SchemeStandard, KeyField: "data.n"}, "9007199254740993", "msg_1", "webhook-id=msg_1 "},
		{api.SourceSpec{Scheme: api.SchemeGitHub, KeyField: "data.s"}, "Jürgen", "guid", "x-github-delivery=guid x-github-event=push "},
		{api.SourceSpec{Scheme: api.SchemeStripe, KeyHeader: "X-Shop", Headers: []string{"X-Shop", "x-absent"}}, "a", "evt_1", "x-shop=a x-shop=b "},
		{api.SourceSpec{Scheme: api.SchemeToken, KeyField: "data.b"}, "true", "once", ""},
		{api.SourceSpec{Scheme: api.SchemeToken, KeyField: "data.o", IDField: "data.n"}, "null", "9007199254740993", ""},
		{api.SourceSpec{Scheme: api.SchemeToken, KeyField: "data.e", IDHeader: "X-Shop"}, "null", "a", ""},
		{api.SourceSpec{Scheme: api.SchemeToken, KeyField: "id.deeper", IDField: "data.z"}, "null", "", ""},
	} {
		h := signed(c.spec.Scheme, current, now, body)
		maps.Copy(h, headers{
			"content-type": "application/json", "cookie": "c", "x-shop": "a\nb", "x-github-delivery": "guid", "x-github-event": "push",
			"idempotency-key": "once",
		})
		d, _, err := accept(endpoint(t, c.spec, current), h, body)
		key, got := string(d.Record.Key), ""
		if d.Record.Key == nil {
			key = "null"
		}
		for _, h := range d.Record.Headers {
			got += fmt.Sprintf("%s=%s ", h.Key, h.Value)
		}
		if err != nil || key != c.key || string(d.ID) != c.id || got != "content-type=application/json "+c.got || d.Record.Timestamp != now.UnixMilli() {
			t.Errorf("%+v: key %s, id %q, headers %s, %v", c.spec, key, d.ID, got, err)
		}
	}
}

func TestBadSpecs(t *testing.T) {
	token := api.SchemeToken
	for want, spec := range map[string]api.SourceSpec{
		"scheme":                 {Scheme: "other"},
		"hmac.header is missing": {Scheme: api.SchemeHMAC},
		"do not apply":           {Scheme: api.SchemeSlack, HMAC: &api.SourceHMAC{Header: "x"}},
		"hmac.header is not":     custom(api.SourceHMAC{Header: "a b"}),
		"hmac.algorithm":         custom(api.SourceHMAC{Algorithm: "md5"}),
		"x-mac, which is stored": {Scheme: api.SchemeHMAC, HMAC: &api.SourceHMAC{Header: "X-Mac"}, KeyHeader: "x-MAC"},
		"not cover the body":     custom(api.SourceHMAC{Content: "{url}body"}),
		"unknown placeholder":    custom(api.SourceHMAC{Content: "{header:{body}"}),
		"twice":                  custom(api.SourceHMAC{Content: "{body}{body}"}),
		"is not signed":          custom(api.SourceHMAC{TimestampHeader: "t"}),
		"timestamp_header is":    custom(api.SourceHMAC{ToleranceMS: 1000}),
		"share a header":         custom(api.SourceHMAC{TimestampHeader: "X-Mac", Content: "{timestamp}{body}"}),
		"not cover the URL":      {PublicURL: "https://example.com/"},
		"public_url is not":      {Scheme: api.SchemeTwilio, PublicURL: "https://example.com/?a=1"},
		"without credentials":    {Scheme: api.SchemeTwilio, PublicURL: "https://a:b@example.com/"},
		"secrets has 3":          {Secrets: []string{"a", "b", "c"}},
		"does not apply":         {TokenHeader: "x-key"},
		"key_header and":         {KeyHeader: "a", KeyField: "b"},
		"id_header and":          {IDHeader: "a", IDField: "b"},
		"max_body_bytes":         {MaxBodyBytes: -1},
		"not a header name":      {Headers: []string{"a b"}},
		"key_field":              {KeyField: "a..b"},
		"id_field":               {IDField: "$.ids[0]"},
		"authorization may":      {Headers: []string{"Authorization"}},
		"cookie may":             {KeyHeader: "Cookie"},
		"x-hub-signature may":    {IDHeader: "X-Hub-Signature"},
		"webhook-signature may":  {Headers: []string{"webhook-signature"}},
		"x-shibboleth may":       {Scheme: token, TokenHeader: "X-Shibboleth", Headers: []string{"x-shibboleth"}},
		"stored with each":       {Scheme: token, TokenHeader: "Content-Type"},
	} {
		if spec.Topic = "events"; spec.Secrets == nil {
			spec.Secrets = []string{"s"}
		}
		if _, err := Prepare(spec); !errcode.Is(err, errcode.InvalidRequest) || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q", spec, err, want)
		}
	}
}

func TestEveryDeclaredSchemeIsImplemented(t *testing.T) {
	for _, f := range settings.Fields(reflect.TypeFor[api.SourceSpec]()) {
		for _, name := range f.Enum {
			if _, ok := schemes[api.SourceScheme(name)]; f.Key == "scheme" && !ok {
				t.Errorf("the scheme %s is not implemented", name)
			}
		}
	}
}

func TestBadSecrets(t *testing.T) {
	for value, scheme := range map[string]api.SourceScheme{"": api.SchemeToken, "whsec_": "", "hunter two": "", "hunter2": ""} {
		spec, _ := Prepare(api.SourceSpec{Topic: "events", Scheme: scheme, Secrets: []string{"key"}})
		_, err := NewEndpoint(spec, map[string]string{"key": value})
		if err == nil || !strings.Contains(err.Error(), `secret "key"`) || strings.Contains(err.Error(), "hunter") {
			t.Errorf("%q: %v", value, err)
		}
	}
}

// FuzzSignatureHeaders checks that no headers pass without the secret, and that no error quotes them.
func FuzzSignatureHeaders(f *testing.F) {
	endpoints := []*Endpoint{endpoint(f, api.SourceSpec{Scheme: api.SchemeTwilio}, current)}
	f.Add(strings.Repeat("A", 27), "example.com:1", "a=1&a=%")
	for _, scheme := range allSchemes {
		endpoints = append(endpoints, endpoint(f, api.SourceSpec{Scheme: scheme}, current))
		h := signed(scheme, foreign, now, "x")
		f.Add(cmp.Or(h["webhook-signature"], h["x-hub-signature-256"], h["stripe-signature"], h["authorization"]), fmt.Sprint(now.Unix()), "x")
	}
	f.Add("t=,v1=,,=", "-9223372036854775808", "")
	f.Fuzz(func(t *testing.T, signature, timestamp, body string) {
		const marker = "QUOTED"
		for _, e := range endpoints {
			for _, suffix := range []string{"", marker} {
				h := headers{"webhook-id": "id" + suffix, "webhook-timestamp": timestamp, "x-slack-request-timestamp": timestamp, "host": timestamp}
				for _, name := range []string{
					"webhook-signature", "x-hub-signature-256", "stripe-signature", "authorization",
					"x-shopify-hmac-sha256", "x-slack-signature", "x-twilio-signature",
				} {
					h[name] = signature + suffix
				}
				if _, _, err := accept(e, h, body); !errcode.Is(err, errcode.InvalidSignature) || strings.Contains(err.Error(), marker) {
					t.Fatalf("%s: %v", e.spec.Scheme, err)
				}
			}
		}
	})
}

// FuzzField compares field with a decoder of the whole document.
func FuzzField(f *testing.F) {
	f.Add(`{"a":{"c":[1,{"b":2}],"b":"x"}}`, "a.b")
	f.Add(`{"a":1e3}`, "a")
	f.Add(`{"a":[`, "b")
	f.Fuzz(func(t *testing.T, body, path string) {
		field([]byte(body), path)
		var value any
		d := json.NewDecoder(strings.NewReader(body))
		if d.UseNumber(); d.Decode(&value) != nil {
			return
		}
		canonical, _ := json.Marshal(value) // without duplicate members
		for name := range strings.SplitSeq(path, ".") {
			object, _ := value.(map[string]any)
			value = object[name]
		}
		var want string
		if kind := reflect.ValueOf(value).Kind(); kind == reflect.String || kind == reflect.Bool {
			want = fmt.Sprint(value)
		}
		if got := field(canonical, path); string(got) != want {
			t.Fatalf("%s of %s is %q, want %q", path, canonical, got, want)
		}
	})
}

func TestTheHopCountOfASinkIsStored(t *testing.T) {
	e := endpoint(t, api.SourceSpec{Scheme: api.SchemeToken}, current)
	for value, want := range map[string]int{"3": 3, "": 0, "-1": 0} {
		d, _, err := accept(e, headers{"?token": current, hopcount.HTTPHeader: value}, "{}")
		if err != nil || hopcount.Sinks.Get(&d.Record) != want || want == 0 && len(d.Record.Headers) > 0 {
			t.Errorf("%q: got the headers %s and %v, want the count %d", value, d.Record.Headers, err, want)
		}
	}
}
