package transform

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/keyvalue"
	"github.com/wasmill/wasmill/core/schema/serde"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// FirstKey returns the command that notes the spelling of the first key among some records of a topic, or nil if d needs none.
func (p Placement) FirstKey(ctx context.Context, topic string, d *metadata.Derivation, records []record.Record) (*metadata.NoteStrays, error) {
	if d.KeyFormat != metadata.KeyFormatUnseen && (d.KeyFormat != "" || d.KeySchema != metadata.KeySchemaUnseen) {
		return nil, nil
	}
	u := p.unifier(ctx, topic, d)
	defer u.session.Close()
	for _, r := range records {
		if d.KeyFormat == "" {
			if id, err := u.versionOf(r.Key); err != nil {
				return nil, runError(err)
			} else if id != 0 {
				return &metadata.NoteStrays{KeySchema: id}, nil
			}
		} else if len(r.Key) > 0 {
			return u.describe(r.Key)
		}
	}
	return nil, nil
}

// SpellKeys calls replace for each record of a topic whose key d stores under other bytes, so that equal values share their state.
// See metadata.Derivation.KeyFormat. It stops at a key that sets d.KeyField, and returns the command for that.
func (p Placement) SpellKeys(
	ctx context.Context, topic string, d *metadata.Derivation, records []record.Record, replace func(i int, key []byte),
) (*metadata.NoteStrays, error) {
	u := p.unifier(ctx, topic, d)
	defer u.session.Close()
	for i := range records {
		key := records[i].Key
		if len(key) == 0 || u.isSpelled(key) {
			continue
		}
		spelled, err := u.spell(key)
		switch {
		case err != nil:
			return nil, runError(err)
		case u.speller != nil && u.speller.Field() != d.KeyField:
			return &metadata.NoteStrays{KeyField: u.speller.Field()}, nil
		case spelled != nil && !bytes.Equal(spelled, key):
			replace(i, bytes.Clone(spelled))
		}
	}
	return nil, nil
}

// unifier spells the keys of one batch.
type unifier struct {
	Placement
	session  *serde.Session
	topic    string
	schema   int               // see metadata.Derivation.KeySchema
	format   string            // see metadata.Derivation.KeyFormat
	field    string            // see metadata.Derivation.KeyField
	speller  *keyvalue.Speller // nil until a key needs it
	versions []int             // see versionOf; nil until a key needs them
}

func (p Placement) unifier(ctx context.Context, topic string, d *metadata.Derivation) *unifier {
	return &unifier{Placement: p, session: p.Loader.schemas.Begin(ctx), topic: topic, schema: d.KeySchema, format: d.KeyFormat, field: d.KeyField}
}

func (u *unifier) subject() string { return keySubject(u.Image, u.topic) }

// describe returns the command that makes the spelling of a key that of the derivation.
func (u *unifier) describe(key []byte) (*metadata.NoteStrays, error) {
	text, err := u.session.KeyJSON(nil, key, u.subject)
	if err != nil {
		return nil, runError(err)
	} else if text == nil {
		return &metadata.NoteStrays{KeyFormat: keyvalue.FormatOf(key, false)}, nil
	}
	id, _ := schema.ID(key) // it has been decoded
	return &metadata.NoteStrays{KeyFormat: keyvalue.FormatOf(text, true), KeySchema: id}, nil
}

// isSpelled recognizes the usual keys that need no change.
func (u *unifier) isSpelled(key []byte) bool {
	if serde.MayHaveSchema(key) {
		id, _ := schema.ID(key)
		return id == u.schema
	}
	return u.format == "" || u.format == keyvalue.TextFormat && !keyvalue.MayBeJSON(key) && len(keyvalue.OfText(key)) == len(key)
}

// spell returns nil for a key that stays as it is. The result is valid until the next call.
func (u *unifier) spell(key []byte) ([]byte, error) {
	if u.schema > 0 {
		if version, err := u.versionOf(key); err != nil {
			return nil, err
		} else if version != 0 { // its fields may have been renamed
			return u.session.Respell(key, u.schema)
		}
	}
	if u.format == "" || u.format == metadata.KeyFormatUnseen {
		return nil, nil
	}
	text, err := u.session.KeyJSON(nil, key, u.subject)
	if err != nil {
		return nil, err
	}
	if u.speller == nil {
		u.speller = keyvalue.NewSpeller(u.format, u.field)
	}
	if text != nil {
		key = text
	}
	if key = u.speller.Spell(key, text != nil); u.schema > 0 {
		if encoded, err := u.session.Create(u.schema, key); err == nil || errors.As(err, new(*pipeline.AbortError)) {
			return encoded, err
		} else if text != nil { // it keeps its own schema
			return nil, nil
		}
	}
	return key, nil
}

// versionOf returns the schema id of a key if that is a version of a key subject of the topic or of one upstream, and else 0. Once the
// derivation has a schema, only the subjects with that schema count.
func (u *unifier) versionOf(key []byte) (int, error) {
	if !serde.MayHaveSchema(key) {
		return 0, nil
	}
	if u.versions == nil {
		u.versions = []int{}
		for _, name := range append(topicNames(u.Graph.Upstream(flow.Carries, flow.Topic.Named(u.topic))), u.topic) {
			ids, err := u.session.IDs(keySubject(u.Image, name))
			if err != nil {
				return 0, err
			}
			if u.schema == metadata.KeySchemaUnseen || slices.Contains(ids, u.schema) {
				u.versions = append(u.versions, ids...)
			}
		}
	}
	if id, _ := schema.ID(key); slices.Contains(u.versions, id) {
		return id, nil
	}
	return 0, nil
}
