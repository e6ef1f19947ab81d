package rows

import "github.com/wasmill/wasmill/core/schema/keyvalue"

// Keys decodes keys with a schema. It may hold memory budgets, so it must be closed before a stage runs.
type Keys interface {
	// JSON returns a key with a schema as JSON, or nil for any other key. The result is valid until the next call.
	JSON(key []byte) ([]byte, error)
	// Respell returns a key in the schema of another one, or else as it is.
	Respell(key, like []byte) ([]byte, error)
	Close()
}

// valueOf returns the form that the spellings of a key share, which is valid until the next call.
func (r *run) valueOf(keys Keys, key []byte) (keyvalue.Key, error) {
	decoded, err := keys.JSON(key)
	if decoded != nil { // the name of its only field can change with the schema
		return keyvalue.Key{Text: r.normalizer.Normalize(decoded, nil).Text}, nil
	}
	return r.normalizer.Normalize(key, nil), err
}
