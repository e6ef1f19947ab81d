package serde

import (
	"bytes"
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/jsondoc"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// MayHaveSchema reports whether a key or value begins like the output of a schema registry serializer.
func MayHaveSchema(data []byte) bool {
	if !isFramed(data) {
		return false
	}
	id, err := schema.ID(data)
	return err == nil && id > 0
}

// KeyJSON returns a key with a schema as JSON, from which package keyvalue takes its value, or nil for any other key. It
// overwrites buffer. An error is a *pipeline.AbortError.
//
// A big-endian number also begins with a zero byte, and Protobuf ignores unknown fields, so different numbers can decode to the
// same text. A key must therefore be the exact encoding of its text, or belong to the key subject of its topic.
func (s *Session) KeyJSON(buffer, key []byte, subject func() string) ([]byte, error) {
	if !MayHaveSchema(key) {
		return nil, nil
	}
	text, err := s.Decode(buffer[:0], key)
	if err == nil {
		id, _ := schema.ID(key) // it has been decoded
		var again []byte
		if again, err = s.Create(id, text); !pipeline.Aborts(err) && (err != nil || !bytes.Equal(again, key)) {
			err = s.check(key, subject())
		}
	}
	switch {
	case pipeline.Aborts(err):
		return nil, err
	case err != nil:
		return nil, nil
	}
	return jsondoc.PlainNumber(text), nil // the schema shows that 1e+21 is a number
}

// KeyDecoder returns a pipeline.StageSpec.DecodeKeys that applies KeyJSON. subject returns the key subject of a topic.
func (c *Cache) KeyDecoder(subject func(topic string) string) func(context.Context, string, []record.Record) ([]record.Record, error) {
	// The JSON of a key can be far longer than its encoding, and one call of a module has thousands of keys.
	const maxGrowth, maxAddedBytes = 8, 4 << 10
	return func(ctx context.Context, topic string, records []record.Record) ([]record.Record, error) {
		if !anyKeyMayHaveSchema(records) {
			return nil, nil
		}
		s, decoded := c.Begin(ctx), slices.Clone(records)
		defer s.Close()
		var buffer, keys []byte
		for i := range decoded {
			r := &decoded[i]
			text, err := s.KeyJSON(buffer, r.Key, func() string { return subject(topic) })
			if err != nil {
				return nil, err
			}
			if text != nil && len(text) <= maxGrowth*len(r.Key)+maxAddedBytes {
				buffer, keys = text, append(keys, text...)
				r.Key = slices.Clip(keys[len(keys)-len(text):])
			}
		}
		return decoded, nil
	}
}

// anyKeyMayHaveSchema is on the path of every record, so it neither copies a record nor makes a call for an ordinary key.
func anyKeyMayHaveSchema(records []record.Record) bool {
	for i := range records {
		if key := records[i].Key; isFramed(key) && MayHaveSchema(key) {
			return true
		}
	}
	return false
}
