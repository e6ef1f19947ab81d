package rebuild

import (
	"github.com/wasmill/wasmill/core/schema/jsondoc"
	"github.com/wasmill/wasmill/core/schema/keyvalue"
	"github.com/wasmill/wasmill/core/schema/serde"
)

// identities gives all spellings of a key the same bytes, because the tombstone of one spelling can hide the row of another. It
// omits the name of a single field, and all names of a key with a schema, which can rename them. Different keys that share an
// identity are still compared separately.
type identities struct {
	// decode is rows.Keys.JSON for the batch at hand.
	decode func(key []byte) ([]byte, error)

	normalizer keyvalue.Normalizer
	doc        jsondoc.Doc
}

// of returns the identity of a key, which is never nil, and is valid until the next call.
func (i *identities) of(key []byte) ([]byte, error) {
	if serde.MayHaveSchema(key) {
		decoded, err := i.decode(key)
		if err != nil {
			return nil, err
		}
		if decoded != nil && i.doc.Parse(decoded) == nil && i.doc.Root().Is('{') && i.doc.Root().Len() > 1 {
			var values []byte
			for field := range i.doc.Root().Children {
				values = append(append(values, field.Raw()...), ',')
			}
			return values, nil
		}
		if decoded != nil {
			key = decoded
		}
	}
	if text := i.normalizer.Normalize(key, nil).Text; text != nil {
		return text, nil
	}
	return []byte{}, nil
}
