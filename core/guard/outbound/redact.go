package outbound

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"html"
	"iter"
	"slices"
	"strings"
)

// maxNesting is how many layers of escapes are undone, as in a URL in a JSON document in a JSON string.
const maxNesting = 3

// span is the bytes from start up to, but excluding, end.
type span struct{ start, end int }

// escaping is a notation in which each encoder chooses the characters to escape, so its results cannot be listed.
type escaping struct {
	marker byte
	// decode returns the text and the length of the escape sequence at the start of data, or a length of 0.
	decode func(data []byte) (string, int)
}

var escapings = []escaping{{'\\', decodeBackslash}, {'%', decodePercent}, {'&', decodeEntity}}

// redact replaces each form, however it is escaped. It changes no other byte.
func redact(data []byte, forms [][]byte) (out []byte, changed bool) {
	if len(forms) == 0 {
		return data, false
	}
	end := 0
	for _, s := range find(data, forms, maxNesting) {
		out, end = append(append(out, data[end:s.start]...), redacted...), s.end
	}
	if out == nil {
		return data, false
	}
	return append(out, data[end:]...), true
}

// find returns the sorted, disjoint spans that contain a form under at most depth layers of escapes.
func find(data []byte, forms [][]byte, depth int) (found []span) {
	for _, form := range forms {
		for end := 0; ; {
			i := bytes.Index(data[end:], form)
			if i < 0 {
				break
			}
			end += i + len(form)
			found = append(found, span{end - len(form), end})
		}
	}
	for i := 0; depth > 0 && i < len(escapings); i++ {
		if decoded := escapings[i].unescape(data); decoded != nil {
			found = append(found, escapings[i].locate(data, find(decoded, forms, depth-1))...)
		}
	}
	slices.SortFunc(found, func(a, b span) int { return a.start - b.start })
	merged := found[:0]
	for _, s := range found {
		if last := len(merged) - 1; last >= 0 && s.start < merged[last].end {
			merged[last].end = max(merged[last].end, s.end)
		} else {
			merged = append(merged, s)
		}
	}
	return merged
}

// sequences visits the escape sequences of data, with their texts.
func (e escaping) sequences(data []byte) iter.Seq2[span, string] {
	return func(yield func(span, string) bool) {
		for at := 0; ; {
			i := bytes.IndexByte(data[at:], e.marker)
			if i < 0 {
				return
			}
			text, n := e.decode(data[at+i:])
			if n > 0 && !yield(span{at + i, at + i + n}, text) {
				return
			}
			at += i + max(n, 1)
		}
	}
}

// unescape returns nil if data has no escape sequence.
func (e escaping) unescape(data []byte) (out []byte) {
	end := 0
	for s, text := range e.sequences(data) {
		out, end = append(append(out, data[end:s.start]...), text...), s.end
	}
	if out == nil {
		return nil
	}
	return append(out, data[end:]...)
}

// locate converts sorted, disjoint spans of the unescaped text to spans of data, in place.
func (e escaping) locate(data []byte, spans []span) []span {
	var bounds []*int
	for i := range spans {
		bounds = append(bounds, &spans[i].start, &spans[i].end)
	}
	shift := 0
	for s, text := range e.sequences(data) {
		for ; len(bounds) > 0 && *bounds[0]+shift <= s.start; bounds = bounds[1:] {
			*bounds[0] += shift
		}
		if len(bounds) == 0 {
			break
		}
		shift += s.end - s.start - len(text)
	}
	for _, bound := range bounds {
		*bound += shift
	}
	return spans
}

func decodeBackslash(data []byte) (text string, n int) {
	if len(data) < 2 {
		return "", 0
	}
	if i := strings.IndexByte(`"'\/bfnrt`, data[1]); i >= 0 {
		return "\"'\\/\b\f\n\r\t"[i : i+1], 2
	}
	if data[1] == 'x' {
		return decodeHex(data, 2)
	}
	for _, n := range []int{6, 12} { // a code unit, or a surrogate pair
		if data[1] == 'u' && len(data) >= n && json.Unmarshal([]byte(`"`+string(data[:n])+`"`), &text) == nil && !strings.Contains(text, "\ufffd") {
			return text, n
		}
	}
	return "", 0
}

func decodePercent(data []byte) (string, int) { return decodeHex(data, 1) }

// decodeHex decodes the two digits that follow a prefix.
func decodeHex(data []byte, prefix int) (string, int) {
	var b [1]byte
	if n, _ := hex.Decode(b[:], data[prefix:min(prefix+2, len(data))]); n == 0 {
		return "", 0
	}
	return string(b[:]), prefix + 2
}

func decodeEntity(data []byte) (string, int) {
	const maxEntityBytes = 10
	n := bytes.IndexByte(data[:min(len(data), maxEntityBytes)], ';') + 1
	if text := html.UnescapeString(string(data[:n])); len(text) < n && bytes.LastIndexByte(data[:n], '&') == 0 {
		return text, n
	}
	return "", 0
}
