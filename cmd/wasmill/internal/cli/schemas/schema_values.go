package schemas

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/env"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// Decoder converts data in the schema registry's wire format to JSON.
type Decoder struct {
	app     *env.Env
	ctx     context.Context
	Strict  bool // the caller fails on a value that cannot be decoded, instead of printing its bytes
	schemas map[int]compiled
	misses  int
}

type compiled struct {
	*schema.Schema
	err error
}

func NewDecoder(ctx context.Context, a *env.Env) *Decoder {
	return &Decoder{app: a, ctx: ctx, schemas: map[int]compiled{}}
}

// Decode returns data itself after an error.
func (d *Decoder) Decode(data []byte) ([]byte, error) {
	const maxMisses = 100 // binary data can begin with any number
	id, err := schema.ID(data)
	if err != nil || id <= 0 {
		return data, schema.ErrUnframed
	}
	s, known := d.schemas[id]
	if !known && d.misses >= maxMisses && !d.Strict {
		return data, ErrNotInRegistry
	}
	if !known {
		if s.Schema, s.err = d.fetch(id); s.err != nil {
			d.misses++
		}
		d.schemas[id] = s
	}
	if s.err != nil {
		return data, s.err
	}
	text, err := s.AppendJSON(nil, data)
	if err != nil {
		return data, err
	}
	return text, nil
}

func (d *Decoder) fetch(id int) (*schema.Schema, error) {
	registry, err := NewRegistry(d.app)
	if err != nil {
		return nil, err
	}
	defer registry.Close()
	s, err := registry.compile(d.ctx, id)
	if err != nil && !errors.Is(err, ErrNotInRegistry) && !d.Strict && d.ctx.Err() == nil {
		d.app.Warn("cannot get schema %d, so its records are printed undecoded: %v", id, err)
	}
	return s, err
}

// Readable returns r with its key and value as JSON, as far as they can be decoded.
func (d *Decoder) Readable(r record.Record) *record.Record {
	r.Key, _ = d.Decode(r.Key)
	r.Value, _ = d.Decode(r.Value)
	return &r
}

// ReadableOutputs is readable for the values of a dry run, in place.
func (d *Decoder) ReadableOutputs(res *client.DryRunResult) {
	for _, v := range res.Verdicts {
		for i := range v.Outputs {
			o := &v.Outputs[i]
			data, text := o.ValueB64, ""
			if json.Unmarshal(o.Value, &text) == nil { // framed data can be valid UTF-8
				data = []byte(text)
			}
			if decoded, err := d.Decode(data); err == nil {
				o.Value, o.ValueB64 = decoded, nil
			}
		}
	}
}

// schemaEncoder converts JSON to the wire format of the latest version of a subject. A nil one changes nothing.
type schemaEncoder struct {
	*schema.Schema
	id int
}

// newSchemaEncoder returns nil for an empty subject.
func newSchemaEncoder(ctx context.Context, a *env.Env, subject string) (*schemaEncoder, error) {
	if subject == "" {
		return nil, nil
	}
	registry, err := NewRegistry(a)
	if err != nil {
		return nil, err
	}
	defer registry.Close()
	var latest struct {
		ID int `json:"id"`
	}
	e := new(schemaEncoder)
	if err = registry.Do(ctx, http.MethodGet, SubjectPath(subject)+"/versions/latest", nil, &latest); err == nil {
		e.id = latest.ID
		e.Schema, err = registry.compile(ctx, e.id)
	}
	if err != nil {
		return nil, fmt.Errorf("get the latest schema of subject %q: %w", subject, err)
	}
	return e, nil
}

// encode leaves null as it is.
func (e *schemaEncoder) encode(text []byte) ([]byte, error) {
	if e == nil || text == nil {
		return text, nil
	}
	value, err := e.Create(new(schema.Scratch), nil, e.id, text)
	if err != nil {
		return nil, fmt.Errorf("it does not match schema %d: %w", e.id, err)
	}
	return value, nil
}

// SubjectFlags name the subjects whose schemas encode the keys and values of JSON input.
type SubjectFlags struct{ key, value string }

func (f *SubjectFlags) Register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.key, "key-subject", "", "encode JSON keys with the latest schema of this subject")
	cmd.Flags().StringVar(&f.value, "value-subject", "", "encode JSON values with the latest schema of this subject")
}

// Missing returns the flags that must be added to write JSON to a topic with a configuration.
func (f SubjectFlags) Missing(config map[string]string) (flags []string) {
	for _, part := range []struct{ name, given string }{{"key", f.key}, {"value", f.value}} {
		if subject := config[part.name+".schema.subject"]; subject != "" && part.given == "" {
			flags = append(flags, fmt.Sprintf("--%s-subject %q", part.name, subject))
		}
	}
	return flags
}

// Encoder applies SubjectFlags.
type Encoder struct{ key, value *schemaEncoder }

func (f SubjectFlags) Encoder(ctx context.Context, a *env.Env) (Encoder, error) {
	return NewEncoder(ctx, a, f.key, f.value)
}

// NewEncoder encodes with the latest schemas of two subjects. An empty subject leaves its part unchanged.
func NewEncoder(ctx context.Context, a *env.Env, keySubject, valueSubject string) (e Encoder, err error) {
	if e.key, err = newSchemaEncoder(ctx, a, keySubject); err == nil {
		e.value, err = newSchemaEncoder(ctx, a, valueSubject)
	}
	return e, err
}

func (e Encoder) Encode(r *record.Record) (err error) {
	if r.Key, err = e.key.encode(r.Key); err != nil {
		return fmt.Errorf("key: %w", err)
	}
	if r.Value, err = e.value.encode(r.Value); err != nil {
		return fmt.Errorf("value: %w", err)
	}
	return nil
}
