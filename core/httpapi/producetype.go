package httpapi

import (
	"bytes"

	"github.com/wasmill/wasmill/core/errcode"
)

// bodyForm is how the body of a produce holds its records.
type bodyForm uint8

const (
	formValue   bodyForm = iota // the body is one record's value
	formBatches                 // record batches back to back
	formJSON                    // {"records":[...]}
	formLines                   // one record per line
)

// produceTypes are the media types of bodies that hold records, with the other names that clients have for
// them.
var produceTypes = []struct {
	media string
	form  bodyForm
}{
	{mediaJSON, formJSON},
	{mediaBatches, formBatches},
	{mediaNDJSON, formLines},
	{"application/ndjson", formLines},
	{"application/jsonl", formLines},
	{"application/x-jsonl", formLines},
	{"application/jsonlines", formLines},
	{"application/x-jsonlines", formLines},
	{"application/json-lines", formLines},
	{"text/ndjson", formLines},
	{"text/x-ndjson", formLines},
	{"text/jsonl", formLines},
	{"text/json", formJSON},
	{"text/x-json", formJSON},
	{"application/x-json", formJSON},
}

// isAlias reports whether t is another name of a type in the table.
func isAlias(t []byte, media string) bool {
	for i := range produceTypes {
		if isMedia(t, produceTypes[i].media) {
			form := produceTypes[i].form
			return form == formJSON && media == mediaJSON || form == formLines && media == mediaNDJSON
		}
	}
	return false
}

// produceForm is how a body of a Content-Type is read. A type that stands for several records elsewhere, or
// for none that anybody chose, is refused: its body would become one value, and the answer look like a success.
func produceForm(contentType []byte) (bodyForm, error) {
	t := mediaType(contentType)
	for i := range produceTypes {
		if isMedia(t, produceTypes[i].media) {
			return produceTypes[i].form, nil
		}
	}
	switch {
	case len(t) == 0:
		return formValue, nil
	case !isMediaType(t):
		return 0, unproducible(t, "is not a media type")
	case isMedia(t, "application/x-www-form-urlencoded"), hasMediaPrefix(t, "multipart/"):
		return 0, unproducible(t, "is the default of many HTTP tools")
	case hasMediaPrefix(t, "application/vnd.wasmill."):
		return 0, unproducible(t, "cannot be produced")
	case holdsSeveral(t):
		return 0, unproducible(t, "is an unsupported multi-record format")
	}
	return formValue, nil
}

func unproducible(t []byte, why string) error {
	return errcode.New(errcode.UnsupportedMediaType,
		`Content-Type %q %s; set %s for {"records":[...]}, %s for one record per line or %s, or the media type of a single value (for example text/plain)`,
		clip(t), why, mediaJSON, mediaNDJSON, mediaBatches)
}

// holdsSeveral reports whether bodies of a type are lists of records to other brokers and tools: those of
// Kafka's REST proxies, batches of events, event streams, and whatever calls itself JSON without being a single
// document, whose types end in +json.
func holdsSeveral(t []byte) bool {
	t = bytes.ToLower(t)
	return bytes.HasPrefix(t, []byte("application/vnd.kafka.")) || bytes.HasPrefix(t, []byte("application/vnd.kafka+")) ||
		bytes.HasSuffix(t, []byte("-batch+json")) || string(t) == mediaSSE ||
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
