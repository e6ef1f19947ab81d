package webhook

import (
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/hopcount"
)

// Headers finds the values of a request's headers, whatever the case of their names.
type Headers interface {
	Peek(name string) []byte // the first value
	PeekAll(name string) [][]byte
}

// Request is a webhook as it arrives. Its bytes must stay valid while its Delivery is used.
type Request struct {
	Headers     Headers
	Token       []byte // the query parameter
	Path, Query []byte // as they were sent
	Time        time.Time
	// ReadBody returns the whole body, or an error if it has more than limit bytes. It is called at most once. Unless
	// the headers are acceptable, the limit is a few kilobytes.
	ReadBody func(limit int) ([]byte, error)
}

// Delivery is a verified webhook.
type Delivery struct {
	Record record.Record
	ID     []byte // the same in a redelivery; empty if the sender gave none
	// Reply is the response after success, if the sender cannot use a receipt.
	Reply *Reply
	// Handshake means that the request only tests the URL. It has a Reply and no Record.
	Handshake bool
}

// Reply is a response with the status 200.
type Reply struct{ ContentType, Body string }

// Outcome describes a request that succeeded.
type Outcome struct {
	Result api.WebhookResult // empty for a handshake
	Reply  *Reply            // as in Delivery
}

// Endpoint is one version of a source with the values of its secrets. It is immutable.
type Endpoint struct {
	spec   api.SourceSpec
	scheme scheme
	keys   [][]byte
	stored []string
}

// NewEndpoint takes a spec from Prepare and the values of its secrets by name. Errors name a secret, but never quote it.
func NewEndpoint(spec api.SourceSpec, secrets map[string]string) (*Endpoint, error) {
	if err := checkSettings(spec); err != nil {
		return nil, err
	}
	e := &Endpoint{spec: spec, scheme: schemeOf(spec), stored: storedHeaders(spec)}
	for _, name := range spec.Secrets {
		key, err := e.scheme.key(secrets[name])
		if err != nil {
			return nil, invalid("the secret %q %w", name, err)
		}
		if len(key) == 0 {
			return nil, invalid("the secret %q is empty, so anyone could send webhooks; set it to a long random value", name)
		}
		e.keys = append(e.keys, key)
	}
	return e, nil
}

// Accept verifies a request. The error is INVALID_SIGNATURE, or that of ReadBody.
func (e *Endpoint) Accept(r Request) (Delivery, error) {
	matches, err := e.scheme.parse(e, r)
	if err != nil {
		if e.scheme.isProbe != nil && e.scheme.isProbe(r) {
			return Delivery{Reply: e.scheme.reply, Handshake: true}, nil
		}
		return Delivery{}, err
	}
	body, err := r.ReadBody(e.spec.MaxBodyBytes)
	if err != nil {
		return Delivery{}, err
	}
	if !e.anyKey(matches, body) {
		return Delivery{}, e.mismatch()
	}
	if e.scheme.handshake != nil {
		if reply := e.scheme.handshake(body); reply != nil {
			return Delivery{Reply: reply, Handshake: true}, nil
		}
	}
	return e.convert(r, body), nil
}

func (e *Endpoint) mismatch() error {
	suspects := "the secret"
	if e.spec.HMAC != nil {
		suspects += ", hmac.content, hmac.secret_encoding"
	}
	if e.scheme.signsURL() {
		suspects += ", that public_url is the URL at the sender"
	}
	return unverified("the signature does not match; check %s, and that no proxy changes the body", suspects)
}

func (e *Endpoint) convert(r Request, body []byte) Delivery {
	if body == nil { // a null value would be a tombstone
		body = []byte{}
	}
	d := Delivery{ID: e.id(r.Headers, body), Reply: e.scheme.reply}
	d.Record.Timestamp, d.Record.Attributes, d.Record.Value = r.Time.UnixMilli(), record.BrokerTime, body
	d.Record.Key = e.pick(r.Headers, body, e.spec.KeyHeader, e.spec.KeyField)
	for _, name := range e.stored {
		for _, value := range r.Headers.PeekAll(name) {
			if len(value) > 0 {
				d.Record.Headers = append(d.Record.Headers, record.RecordHeader{Key: []byte(name), Value: value})
			}
		}
	}
	hopcount.Sinks.Set(&d.Record, hopcount.Parse(r.Headers.Peek(hopcount.HTTPHeader)))
	return d
}

// anyKey tries every key, so that the time does not show which one matched.
func (e *Endpoint) anyKey(matches matcher, body []byte) (found bool) {
	for _, key := range e.keys {
		found = matches(key, body) || found
	}
	return found
}

func (e *Endpoint) id(h Headers, body []byte) []byte {
	if e.spec.IDHeader != "" || e.spec.IDField != "" {
		return e.pick(h, body, e.spec.IDHeader, e.spec.IDField)
	}
	for _, name := range e.scheme.idHeaders {
		if id := h.Peek(name); len(id) > 0 {
			return id
		}
	}
	return e.pick(h, body, "", e.scheme.idField)
}

// pick returns the value of a header or of a field, whichever is named. It is nil if that is absent or empty.
func (e *Endpoint) pick(h Headers, body []byte, header, path string) (value []byte) {
	if header != "" {
		value = h.Peek(header)
	} else if path != "" {
		value = field(body, path)
		// Sources with an older scheme must keep their keys and ids, which older brokers also compute.
		if value == nil && hasNewerScheme(e.spec) && isForm(h) {
			value = formField(body, path)
		}
	}
	if len(value) == 0 {
		return nil
	}
	return value
}
