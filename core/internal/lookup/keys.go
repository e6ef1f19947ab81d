package lookup

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"hash/maphash"
	"strings"

	"github.com/wasmill/wasmill/core/internal/schema"
	"github.com/wasmill/wasmill/core/internal/schema/jsondoc"
	"github.com/wasmill/wasmill/core/internal/schema/serde"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// keyDecoder brings the keys of one copy or run into their normal form. It is not safe for concurrent use, and must be
// closed.
type keyDecoder struct {
	normalizer
	schemas  *serde.Cache
	session  *serde.Session // nil until it is needed
	json     []byte
	spelling spelling
	filtered entry
	names    map[namesID]keyNames // for the schemas that the decoder has seen
}

type namesID struct {
	rows   *rows
	schema int
}

// spelling is the version.encoded of a key that differs from its normal form: a flag, a hash of the key's bytes, and the
// name of the only member of a JSON object. Compaction treats each spelling as a key, so each keeps a version of its own.
type spelling []byte

const spellingHead = 9

func (s spelling) isNumber() bool { return len(s) > 0 && s[0] == 1 }
func (s spelling) member() []byte { return s[min(len(s), spellingHead):] }

var spellingSeed = maphash.MakeSeed()

func (d *keyDecoder) close() {
	if d.session != nil {
		d.session.Close()
		d.session = nil
	}
	clear(d.names)
	d.doc.Text = nil
	clear(d.members[:cap(d.members)])
}

// framed reports whether data begins like the output of a schema registry serializer.
func framed(data []byte) bool {
	id, err := schema.ID(data)
	return err == nil && id > 0
}

// stored returns the text under which a copy stores the key of a record, and its spelling. They are valid until the next
// call. An error is a *pipeline.AbortError.
func (d *keyDecoder) stored(ctx context.Context, t *table, r *rows, key []byte) (text []byte, _ spelling, err error) {
	k, names, err := d.decoded(ctx, t, r, key)
	switch {
	case err != nil:
		return nil, nil, err
	case names != nil && len(names) != len(r.keyNames()):
		r.names.Store(&names)
		clear(d.names) // they derive from the earlier names
	case k.text == nil:
		if k = d.normalize(key, nil); bytes.Equal(k.text, key) {
			return key, nil, nil
		}
	}
	d.spelling = append(d.spelling[:0], 0)
	if k.isNumber {
		d.spelling[0] = 1
	}
	d.spelling = append(binary.LittleEndian.AppendUint64(d.spelling, maphash.Bytes(spellingSeed, key)), k.member...)
	return k.text, d.spelling, nil
}

// decoded returns the normal form of a key with a schema, and the names of the copy with those of the schema. It returns
// zero values for any other key. The name of a single field does not count, because it can change with the schema.
func (d *keyDecoder) decoded(ctx context.Context, t *table, r *rows, key []byte) (normalKey, keyNames, error) {
	text, err := d.toJSON(ctx, t, key)
	if text == nil {
		return normalKey{}, nil, err
	}
	if k := d.normalize(text, nil); !bytes.HasPrefix(k.text, []byte("{")) {
		if !mayBeJSON(text) { // the schema shows that 1.10 is a number
			if d.text, k.isNumber = jsondoc.AppendNumber(d.text[:0], text); k.isNumber {
				k.text = d.text
			}
		}
		return normalKey{text: k.text, isNumber: k.isNumber}, nil, nil
	}
	id := namesID{rows: r}
	id.schema, _ = schema.ID(key)
	names := d.names[id]
	if names == nil {
		identities, err := d.session.FieldIdentities(key)
		if aborts(err) {
			return normalKey{}, nil, err
		}
		if names = r.keyNames().with(identities); d.names == nil {
			d.names = map[namesID]keyNames{}
		}
		d.names[id] = names
	}
	return normalKey{text: d.normalize(text, names).text}, names, nil
}

// find returns the newest version of a key in any spelling, which has no value if there is no row. get returns the
// entry of a normal form.
func (d *keyDecoder) find(ctx context.Context, t *openTable, key []byte, get func(text []byte) (entry, error)) (version, error) {
	row := func(text []byte, fits func(spelling) bool) (version, error) {
		e, err := get(text)
		if fits != nil {
			e = d.only(e, fits)
		}
		return e.newest(t.status.starts), err
	}
	if mayBeJSON(key) {
		names := t.status.rows.keyNames()
		k := d.normalize(key, names)
		fits := func(s spelling) bool {
			return k.member == nil || len(s.member()) == 0 || bytes.Equal(s.member(), k.member)
		}
		if v, err := row(k.text, fits); v.value != nil || err != nil || !names.renames() {
			return v, err
		}
		return row(d.normalize(key, nil).text, fits) // a key without a schema is stored with its own names
	}
	if v, err := row(withoutZeroFraction(key), nil); v.value != nil || err != nil {
		return v, err
	}
	if number, ok := jsondoc.AppendNumber(d.text[:0], key); ok && !bytes.Equal(number, key) {
		d.text = number
		return row(number, spelling.isNumber)
	}
	k, _, err := d.decoded(ctx, t.table, t.status.rows, key)
	if k.text == nil {
		return version{}, err
	}
	return row(k.text, nil)
}

// only returns the versions of an entry whose spelling fits. The result is valid until the next call.
func (d *keyDecoder) only(e entry, fits func(spelling) bool) entry {
	for v := range e.versions() {
		if fits(v.encoded) {
			continue
		}
		d.filtered = d.filtered[:0]
		for v := range e.versions() {
			if fits(v.encoded) {
				d.filtered = d.filtered.with(&v)
			}
		}
		return d.filtered
	}
	return e
}

// toJSON returns a key with a schema as JSON, or nil for any other key. The result is valid until the next call. An error
// is a *pipeline.AbortError.
func (d *keyDecoder) toJSON(ctx context.Context, t *table, key []byte) ([]byte, error) {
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
	return text, nil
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
