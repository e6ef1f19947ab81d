package lookup

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"hash/maphash"
	"strings"

	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/jsondoc"
	"github.com/wasmill/wasmill/core/schema/keyvalue"
	"github.com/wasmill/wasmill/core/schema/serde"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// keyDecoder brings the keys of one copy or run into their normal form. It is not safe for concurrent use, and must be
// closed.
type keyDecoder struct {
	keyvalue.Normalizer
	schemas  *serde.Cache
	session  *serde.Session // nil until it is needed
	json     []byte
	number   []byte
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
	d.Release()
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
		if names.renames() {
			t.watchers.noteAll(t.id)
		}
	case k.Text == nil:
		if k = d.Normalize(key, nil); bytes.Equal(k.Text, key) {
			return key, nil, nil
		}
	}
	d.spelling = append(d.spelling[:0], 0)
	if k.IsNumber {
		d.spelling[0] = 1
	}
	d.spelling = append(binary.LittleEndian.AppendUint64(d.spelling, maphash.Bytes(spellingSeed, key)), k.Member...)
	return k.Text, d.spelling, nil
}

// decoded returns the normal form of a key with a schema, and the names of the copy with those of the schema. It returns
// zero values for any other key. The name of a single field does not count, because it can change with the schema.
func (d *keyDecoder) decoded(ctx context.Context, t *table, r *rows, key []byte) (keyvalue.Key, keyNames, error) {
	text, err := d.toJSON(ctx, t, key)
	if text == nil {
		return keyvalue.Key{}, nil, err
	}
	if k := d.Normalize(text, nil); !bytes.HasPrefix(k.Text, []byte("{")) {
		if !keyvalue.MayBeJSON(text) { // the schema shows that it is a number
			d.number, k.IsNumber = jsondoc.AppendNumber(d.number[:0], text)
		}
		return keyvalue.Key{Text: k.Text, IsNumber: k.IsNumber}, nil, nil
	}
	id := namesID{rows: r}
	id.schema, _ = schema.ID(key)
	names := d.names[id]
	if names == nil {
		identities, err := d.session.FieldIdentities(key)
		if pipeline.Aborts(err) {
			return keyvalue.Key{}, nil, err
		}
		if names = r.keyNames().with(identities); d.names == nil {
			d.names = map[namesID]keyNames{}
		}
		d.names[id] = names
	}
	return keyvalue.Key{Text: d.Normalize(text, names).Text}, names, nil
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
	if keyvalue.MayBeJSON(key) {
		names := t.status.rows.keyNames()
		k := d.Normalize(key, names)
		fits := func(s spelling) bool {
			return k.Member == nil || len(s.member()) == 0 || bytes.Equal(s.member(), k.Member)
		}
		if v, err := row(k.Text, fits); v.value != nil || err != nil || !names.renames() {
			return v, err
		}
		return row(d.Normalize(key, nil).Text, fits) // a key without a schema is stored with its own names
	}
	if v, err := row(keyvalue.OfText(key), nil); v.value != nil || err != nil {
		return v, err
	}
	if number, ok := jsondoc.AppendNumber(d.number[:0], key); ok && !bytes.Equal(number, key) {
		d.number = number
		return row(number, spelling.isNumber)
	}
	k, _, err := d.decoded(ctx, t.table, t.status.rows, key)
	if k.Text == nil {
		return version{}, err
	}
	return row(k.Text, nil)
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
	if !serde.MayHaveSchema(key) {
		return nil, nil
	}
	if d.session == nil {
		d.session = d.schemas.Begin(ctx)
	}
	text, err := d.session.KeyJSON(d.json, key, t.keySubject)
	if text != nil {
		d.json = text
	}
	return text, err
}

func (t *table) keySubject() string {
	if topic := t.topic(); topic != nil {
		return cmp.Or(strings.TrimSpace(topic.Config["key.schema.subject"]), t.name+"-key")
	}
	return t.name + "-key"
}
