package records

import (
	"bytes"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// bodyForm is how the body of a produce holds its records.
type bodyForm uint8

const (
	formValue   bodyForm = iota // the body is one record's value
	formBatches                 // record batches back to back
	formJSON                    // {"records":[...]}
	formLines                   // one record per line
)

// produceForm is how a body of a Content-Type is read. A type that stands for several records elsewhere, or
// for none that anybody chose, is refused: its body would become one value, and the answer look like a success.
func produceForm(contentType []byte) (bodyForm, error) {
	t := wire.MediaType(contentType)
	switch {
	case wire.IsMedia(t, wire.MediaBatches):
		return formBatches, nil
	case wire.IsAlias(t, wire.MediaJSON):
		return formJSON, nil
	case wire.IsAlias(t, wire.MediaNDJSON):
		return formLines, nil
	case len(t) == 0:
		return formValue, nil
	case !isMediaType(t):
		return 0, unproducible(t, "is not a media type")
	case wire.IsMedia(t, "application/x-www-form-urlencoded"), wire.HasMediaPrefix(t, "multipart/"):
		return 0, unproducible(t, "is the default of many HTTP tools")
	case wire.HasMediaPrefix(t, "application/vnd.wasmill."):
		return 0, unproducible(t, "cannot be produced")
	case holdsSeveral(t):
		return 0, unproducible(t, "is an unsupported multi-record format")
	}
	return formValue, nil
}

func unproducible(t []byte, why string) error {
	return errcode.New(errcode.UnsupportedMediaType,
		`Content-Type %q %s; set %s for {"records":[...]}, %s for one record per line or %s, or the media type of a single value (for example text/plain)`,
		wire.Clip(t), why, wire.MediaJSON, wire.MediaNDJSON, wire.MediaBatches)
}

// holdsSeveral reports whether bodies of a type are lists of records to other brokers and tools: those of
// Kafka's REST proxies, batches of events, event streams, and whatever calls itself JSON without being a single
// document, whose types end in +json.
func holdsSeveral(t []byte) bool {
	t = bytes.ToLower(t)
	return bytes.HasPrefix(t, []byte("application/vnd.kafka.")) || bytes.HasPrefix(t, []byte("application/vnd.kafka+")) ||
		bytes.HasSuffix(t, []byte("-batch+json")) || string(t) == wire.MediaSSE ||
		bytes.Contains(t, []byte("json")) && !bytes.HasSuffix(t, []byte("+json"))
}

// isMediaType reports whether t is of the form type/subtype, both of characters that RFC 9110 allows in a token.
func isMediaType(t []byte) bool {
	main, sub, ok := bytes.Cut(t, []byte{'/'})
	return ok && isToken(main) && isToken(sub)
}

func isToken(b []byte) bool {
	for _, c := range b {
		letter := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9'
		if !letter && bytes.IndexByte([]byte("!#$%&'*+-.^_`|~"), c) < 0 {
			return false
		}
	}
	return len(b) > 0
}
