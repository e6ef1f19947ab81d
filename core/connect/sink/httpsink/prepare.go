package httpsink

import (
	"bytes"
	"context"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordjson"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/jsondoc"
	"github.com/wasmill/wasmill/core/schema/serde"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// preparation implements sink.Preparation.
type preparation struct {
	path      pathTemplate
	sendsRows bool
	schemas   *serde.Session
	decoded   []byte
	doc       jsondoc.Doc
}

// BeginPreparation implements sink.Preparer.
func (d *Destination) BeginPreparation(ctx context.Context) sink.Preparation {
	format := d.Spec.HTTP.Format
	return &preparation{path: d.path, sendsRows: format == api.SinkFormatNDJSON || format == api.SinkFormatArray, schemas: d.Schemas.Begin(ctx)}
}

func (p *preparation) Close() { p.schemas.Close() }

func (p *preparation) Prepare(r *record.Record) (out sink.Prepared, err error) {
	out.Route, err = p.path.expand(func(f field) ([]byte, error) { return p.text(r, f) })
	if err == nil && p.sendsRows {
		out.Row, err = p.row(r.Value)
	}
	return out, err
}

// row checks and compacts a value, so that no record can add or damage a row. It returns nil if the value needs no change.
func (p *preparation) row(value []byte) ([]byte, error) {
	text, err := p.decode("value", value)
	if err != nil {
		return nil, err
	}
	row, ok := recordjson.Compact(text)
	switch {
	case !ok:
		return nil, refusef("the value is not JSON, which the formats ndjson and array need (a view can convert or filter it)")
	case bytes.Equal(row, value):
		return nil, nil
	}
	return bytes.Clone(row), nil
}

// decode returns data with a schema id as JSON, which is valid until the next call, and other data unchanged.
func (p *preparation) decode(part string, data []byte) (_ []byte, err error) {
	if !hasSchema(data) {
		return data, nil
	}
	p.decoded, err = p.schemas.Decode(p.decoded[:0], data)
	if err != nil && !pipeline.Aborts(err) {
		return nil, refusef("the %s is not JSON, and has an unknown schema id or does not match its schema", part) // err can quote it
	}
	return p.decoded, err
}

func hasSchema(data []byte) bool {
	_, err := schema.ID(data)
	return err == nil
}

// text returns a field of a record, or nil.
func (p *preparation) text(r *record.Record, f field) ([]byte, error) {
	data := r.Value
	switch f.root {
	case "headers":
		return lastHeader(r, strings.Join(f.keys, ".")), nil
	case "key":
		data = r.Key
	}
	if f.keys == nil && !hasSchema(data) {
		return data, nil
	}
	data, err := p.decode(f.root, data)
	if err != nil {
		return nil, err
	}
	return p.scalarAt(data, f.keys), nil
}

func lastHeader(r *record.Record, name string) []byte {
	for _, h := range slices.Backward(r.Headers) {
		if string(h.Key) == name {
			return h.Value
		}
	}
	return nil
}

// scalarAt returns the text of a string, number or boolean, or nil. Of repeated members, the last counts.
func (p *preparation) scalarAt(data []byte, keys []string) []byte {
	if recordjson.Check(data) != nil || p.doc.Parse(data) != nil {
		return nil
	}
	v := p.doc.Root()
	for _, key := range keys {
		if !v.Is('{') {
			return nil
		}
		var found jsondoc.Value
		for member := range v.Children {
			if name, _ := member.Key(); string(name) == key {
				found = member
			}
		}
		if v = found; !v.Exists() {
			return nil
		}
	}
	if text, ok := v.Text(); ok {
		return text
	}
	if v.IsNumber() || v.Is('t') || v.Is('f') {
		return v.Raw()
	}
	return nil
}
