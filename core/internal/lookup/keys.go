package lookup

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"strings"

	"github.com/wasmill/wasmill/core/internal/schema"
	"github.com/wasmill/wasmill/core/internal/schema/serde"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// keyDecoder converts keys that have a schema. It is not safe for concurrent use, and must be closed.
type keyDecoder struct {
	schemas *serde.Cache
	session *serde.Session // nil until it is needed
	json    []byte
}

func (d *keyDecoder) close() {
	if d.session != nil {
		d.session.Close()
		d.session = nil
	}
}

// framed reports whether data begins like the output of a schema registry serializer.
func framed(data []byte) bool {
	id, err := schema.ID(data)
	return err == nil && id > 0
}

// text returns the text under which a key with a schema is stored, or nil for any other key. The result is valid until
// the next call. An error is a *pipeline.AbortError.
func (d *keyDecoder) text(ctx context.Context, t *table, key []byte) ([]byte, error) {
	if !framed(key) {
		return nil, nil
	}
	if d.session == nil {
		d.session = d.schemas.Begin(ctx)
	}
	text, err := d.session.Decode(d.json[:0], key)
	if err == nil {
		d.json, err = text, d.confirm(t, key, text)
	}
	switch {
	case aborts(err):
		return nil, err
	case err != nil: // a big-endian number also begins with a zero byte
		return nil, nil
	}
	return keyText(text), nil
}

// confirm returns an error if a key may only look as if it had a schema. Protobuf ignores unknown fields, so different
// numbers can decode to the same text. The key must be the exact encoding of its text, or belong to the table's subject.
func (d *keyDecoder) confirm(t *table, key, text []byte) error {
	id, _ := schema.ID(key) // it has been decoded
	if again, err := d.session.Create(id, text); aborts(err) || err == nil && bytes.Equal(again, key) {
		return err
	}
	subject := t.name + "-key"
	if topic := t.topic(); topic != nil {
		subject = cmp.Or(strings.TrimSpace(topic.Config["key.schema.subject"]), subject)
	}
	return d.session.Check(&record.Record{Key: key}, serde.Requirement{Key: subject})
}

func aborts(err error) bool {
	_, ok := errors.AsType[*pipeline.AbortError](err)
	return ok
}

// keyText normalizes a key in JSON: a string or number is its text, and so is an object that has only such a field. Any
// other value is compact JSON with sorted fields. Invalid JSON stays as it is.
func keyText(text []byte) []byte {
	if len(text) == 0 || text[0] != '"' && text[0] != '{' && text[0] != '[' {
		return text
	}
	if text[0] == '"' && len(text) >= 2 && bytes.IndexByte(text, '\\') < 0 {
		return text[1 : len(text)-1]
	}
	var value any
	in := json.NewDecoder(bytes.NewReader(text))
	if in.UseNumber(); in.Decode(&value) != nil || in.InputOffset() != int64(len(text)) {
		return text
	}
	scalar := value
	if object, ok := value.(map[string]any); ok && len(object) == 1 {
		for _, field := range object {
			scalar = field
		}
	}
	switch s := scalar.(type) {
	case string:
		return []byte(s)
	case json.Number:
		return []byte(s)
	}
	sorted, err := json.Marshal(value)
	if err != nil {
		return text
	}
	return sorted
}
