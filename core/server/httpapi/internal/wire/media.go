package wire

import (
	"bytes"
	"iter"
	"math"
	"strconv"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/errcode"
)

// Media types that the API takes or gives.
const (
	MediaBatches = "application/vnd.wasmill.batches"
	MediaFetch   = "application/vnd.wasmill.fetch"
	MediaJSON    = "application/json"
	MediaNDJSON  = "application/x-ndjson"
	MediaSSE     = "text/event-stream"
	MediaWasm    = "application/wasm"
	MediaOctets  = "application/octet-stream"
)

// MediaType is a Content-Type's type, without parameters and blanks around it. It aliases v.
func MediaType(v []byte) []byte {
	t, _, _ := bytes.Cut(v, []byte{';'})
	return bytes.TrimSpace(t)
}

// IsMedia reports whether v is the media type, ignoring case.
func IsMedia(v []byte, media string) bool {
	return len(v) == len(media) && bytes.EqualFold(v, []byte(media))
}

// HasMediaPrefix reports whether v starts with prefix, ignoring case.
func HasMediaPrefix(v []byte, prefix string) bool {
	return len(v) >= len(prefix) && bytes.EqualFold(v[:len(prefix)], []byte(prefix))
}

// mediaNames are the names that clients use for JSON and NDJSON.
var mediaNames = []struct{ name, media string }{
	{MediaJSON, MediaJSON},
	{MediaNDJSON, MediaNDJSON},
	{"application/ndjson", MediaNDJSON},
	{"application/jsonl", MediaNDJSON},
	{"application/x-jsonl", MediaNDJSON},
	{"application/jsonlines", MediaNDJSON},
	{"application/x-jsonlines", MediaNDJSON},
	{"application/json-lines", MediaNDJSON},
	{"text/ndjson", MediaNDJSON},
	{"text/x-ndjson", MediaNDJSON},
	{"text/jsonl", MediaNDJSON},
	{"text/json", MediaJSON},
	{"text/x-json", MediaJSON},
	{"application/x-json", MediaJSON},
}

// IsAlias reports whether t is one of the names of media, which is MediaJSON or MediaNDJSON.
func IsAlias(t []byte, media string) bool {
	for i := range mediaNames {
		if IsMedia(t, mediaNames[i].name) {
			return mediaNames[i].media == media
		}
	}
	return false
}

// Negotiate chooses the form of the answer among the offers by what the request accepts.
func (c *Call) Negotiate(offers []string) (string, error) {
	c.HTTP.Response.Header.Add(fasthttp.HeaderVary, fasthttp.HeaderAccept)
	return negotiate(headerList(&c.HTTP.Request.Header, fasthttp.HeaderAccept), offers)
}

// headerList is a header whose value is a list: it may stand on several lines, which are one list (RFC 9110, 5.3).
// It may alias the request.
func headerList(h *fasthttp.RequestHeader, name string) []byte {
	lines := h.PeekAll(name)
	switch len(lines) {
	case 0:
		return nil
	case 1:
		return lines[0]
	}
	return bytes.Join(lines, []byte(", "))
}

// listItems are the items of a list header, each with its parameters. Commas and semicolons in quotes divide nothing.
func listItems(list []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(item, params []byte) bool) {
		for rest := list; len(rest) > 0; {
			var item []byte
			item, rest = cutUnquoted(rest, ',')
			name, params := cutUnquoted(item, ';')
			if name = bytes.TrimSpace(name); len(name) > 0 && !yield(name, params) {
				return
			}
		}
	}
}

// cutUnquoted cuts b around the first sep that is in no quoted string.
func cutUnquoted(b []byte, sep byte) (before, after []byte) {
	quoted := false
	for i := 0; i < len(b); i++ {
		switch {
		case b[i] == '"':
			quoted = !quoted
		case quoted && b[i] == '\\':
			i++
		case !quoted && b[i] == sep:
			return b[:i], b[i+1:]
		}
	}
	return b, nil
}

// negotiate chooses among the offers by an Accept header: the highest quality wins, the order of
// offers breaks ties. No header accepts everything.
func negotiate(accept []byte, offers []string) (string, error) {
	if len(bytes.TrimSpace(accept)) == 0 {
		return offers[0], nil
	}
	best, bestQ := "", 0
	for _, offer := range offers {
		if q := quality(accept, offer); q > bestQ {
			best, bestQ = offer, q
		}
	}
	if bestQ == 0 {
		return "", errcode.New(errcode.NotAcceptable, "Accept is %q; this endpoint returns one of %q", Clip(accept), offers).
			With("offers", offers)
	}
	return best, nil
}

// quality is how much an Accept header wants a media type, in thousandths; 0 means that it is
// refused. The most specific range that covers the type counts.
func quality(accept []byte, media string) int {
	q, specific := 0, -1
	for rng, params := range listItems(accept) {
		if s := covers(rng, media); s > specific {
			specific, q = s, qValue(params)
		}
	}
	return q
}

// covers returns how closely a media range names a type: 2 in full or by another of its names, 1 by its main type,
// 0 as */*, -1 not at all.
func covers(rng []byte, media string) int {
	switch {
	case IsMedia(rng, media), IsAlias(rng, media):
		return 2
	case string(rng) == "*/*":
		return 0
	case bytes.HasSuffix(rng, []byte("/*")):
		if HasMediaPrefix([]byte(media), string(rng[:len(rng)-1])) {
			return 1
		}
	}
	return -1
}

// qValue is the q parameter in thousandths; one that is absent or makes no sense counts as 1.
func qValue(params []byte) int {
	for rest := params; len(rest) > 0; {
		var p []byte
		p, rest = cutUnquoted(rest, ';')
		name, value, _ := bytes.Cut(p, []byte{'='})
		if name = bytes.TrimSpace(name); len(name) == 1 && (name[0] == 'q' || name[0] == 'Q') {
			f, err := strconv.ParseFloat(string(bytes.TrimSpace(value)), 64)
			if err != nil || !(f >= 0 && f <= 1) {
				return 1000
			}
			return int(math.Round(f * 1000))
		}
	}
	return 1000
}

// AcceptsTrailers reports whether a request has "TE: trailers".
func AcceptsTrailers(h *fasthttp.RequestHeader) bool {
	for name := range listItems(headerList(h, fasthttp.HeaderTE)) {
		if IsMedia(name, "trailers") {
			return true
		}
	}
	return false
}
