package serde

import (
	"bytes"
	"encoding/json"
	"errors"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// Tombstones says how the plugin rekey finds its fields in the old key of a tombstone.
type Tombstones struct {
	Fields []KeyField
	// Always is set if the module cannot find them without a codec, even while no topic upstream has a schema.
	Always bool
	// Strict fails a tombstone whose key is an object without the fields. No row has such a key afterward.
	Strict bool
}

// KeyField is a field that the module reads at the path To.
type KeyField struct {
	To []string
	// From are the paths at which an old key may have it. It must have exactly one of them.
	From [][]string
	// Cast is set if a stage converts its type. Only an integer is then known to keep its text.
	Cast bool
}

// ErrUnknownKey is the failure of rekey on a tombstone that would delete no row, or the wrong one.
var ErrUnknownKey = errors.New(`cannot determine the key of the row that the tombstone deletes: its old key lacks the fields, ` +
	`or an earlier stage changes them; set "tombstones" to "drop", or to "keep" if it already has the key of its row`)

// DecodeTombstoneKey appends an object with the module's fields. If the key lacks one, the module gets an empty key, and
// keeps the old one.
func (c *stageCodec) DecodeTombstoneKey(dst, key []byte) (_ []byte, decoded bool, err error) {
	if c.Tombstones == nil {
		return dst, false, nil
	}
	if isFramed(key) {
		text, decoded, err := c.DecodeKey(nil, key)
		if pipeline.Aborts(err) {
			return nil, false, err
		} else if decoded {
			key = text
		}
	}
	var old map[string]json.RawMessage
	if !bytes.HasPrefix(bytes.TrimSpace(key), []byte("{")) || json.Unmarshal(key, &old) != nil {
		return dst, true, nil
	}
	if len(old) == 2 && old["schema"] != nil && old["payload"] != nil { // the envelope of Kafka Connect
		key = old["payload"]
	}
	fields := c.Tombstones.fieldsOf(key)
	if fields == nil && c.Tombstones.Strict {
		return nil, false, ErrUnknownKey
	}
	return append(dst, fields...), true, nil
}

// fieldsOf returns the object that the module gets for an old key, or nil.
func (t *Tombstones) fieldsOf(key []byte) []byte {
	root := map[string]any{}
	for _, f := range t.Fields {
		value, object := f.valueIn(key), root
		if value == nil {
			return nil
		}
		last := len(f.To) - 1
		for _, name := range f.To[:last] {
			inner, ok := object[name].(map[string]any)
			if !ok {
				inner = map[string]any{}
				object[name] = inner
			}
			object = inner
		}
		object[f.To[last]] = value
	}
	text, _ := json.Marshal(root) // its values have been read as JSON
	return text
}

// valueIn returns the string, number or boolean of the field in an old key, or nil.
func (f KeyField) valueIn(key []byte) (found json.RawMessage) {
	for _, keys := range f.From {
		value := json.RawMessage(key)
		for _, name := range keys {
			var object map[string]json.RawMessage
			_ = json.Unmarshal(value, &object) // anything else has no members
			value = object[name]
		}
		if value == nil {
			continue
		}
		if found != nil || value[0] == '{' || value[0] == '[' || value[0] == 'n' {
			return nil
		}
		found = value
	}
	if text := bytes.Trim(found, `"`); f.Cast {
		plain, isNumber := jsondoc.AppendNumber(nil, text)
		if !isNumber || !bytes.Equal(plain, text) || bytes.ContainsAny(text, ".e") {
			return nil
		}
	}
	return found
}
