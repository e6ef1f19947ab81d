package httpsink

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/guard/outbound"
	"github.com/wasmill/wasmill/core/schema"
)

// maxRouteBytes bounds http.path, before and after its fields are filled in.
const maxRouteBytes = 2048

var (
	placeholder = regexp.MustCompile(`\{[^{}]*\}`)
	// urlLiteral matches what RFC 3986 allows in a path and query.
	urlLiteral = regexp.MustCompile(`^([-\w.~!$&'()*+,;=:@/?]|%[[:xdigit:]]{2})*$`)
	fieldName  = regexp.MustCompile(`^\{(key|value|headers)([.\[].*)?\}$`)
	// fieldParameter matches a parameter whose value begins with a field, which is no credential whatever its name.
	fieldParameter = regexp.MustCompile(`[^&=]*=\{\}`)
)

// field is a part of a record that http.path names.
type field struct {
	text    string   // with its braces
	root    string   // key, value or headers
	keys    []string // below the root
	inQuery bool
}

// pathTemplate is a parsed http.path. Each field is between two literals.
type pathTemplate struct {
	literals []string
	fields   []field
}

func parsePath(text string) (t pathTemplate, _ error) {
	t.literals = placeholder.Split(text, -1)
	path, query, _ := strings.Cut(strings.Join(t.literals, "{}"), "?")
	switch {
	case text == "":
		return t, nil
	case strings.IndexAny(text, "/?") != 0 || len(text) > maxRouteBytes:
		return t, invalid(`http.path must begin with "/" or "?", and have at most %d bytes`, maxRouteBytes)
	case slices.ContainsFunc(t.literals, func(literal string) bool { return !urlLiteral.MatchString(literal) }):
		return t, invalid("http.path has an unmatched brace or a character that URLs do not allow; percent-encode it")
	case hasDotSegment(path):
		return t, invalid(`http.path must not have the segment "." or ".."; change http.url instead`)
	}
	for pair := range strings.SplitSeq(query, "&") {
		if name, _, _ := strings.Cut(pair, "="); strings.Contains(name, "{}") {
			return t, invalid("http.path has a field in the name of a parameter; write NAME={FIELD}")
		}
	}
	for i, name := range placeholder.FindAllString(text, -1) {
		f, ok := parseField(name)
		if !ok {
			return t, invalid("field %d of http.path is invalid; write {key}, {key.NAME}, {value}, {value.NAME} or {headers.NAME}", i+1)
		}
		f.inQuery = i >= strings.Count(path, "{}")
		t.fields = append(t.fields, f)
	}
	return t, outbound.CheckQuery(fieldParameter.ReplaceAllString(query, ""))
}

func parseField(text string) (f field, ok bool) {
	m := fieldName.FindStringSubmatch(text)
	if m == nil || strings.Contains(text, "[*]") || strings.Contains(text, "[]") {
		return f, false
	}
	f = field{text: text, root: m[1]}
	if m[2] == "" {
		return f, f.root != "headers"
	}
	path, err := schema.ParsePath("value" + m[2])
	if err != nil || path.OnlyLiteral != nil || len(path.Readings) == 0 {
		return f, false
	}
	f.keys = path.Readings[len(path.Readings)-1]
	return f, true
}

// expand returns the escaped path and query of a record. text returns nil for a missing field.
func (t pathTemplate) expand(text func(field) ([]byte, error)) (string, error) {
	route := t.literals[0]
	if len(t.fields) == 0 {
		return route, nil
	}
	for i, f := range t.fields {
		value, err := text(f)
		switch {
		case err != nil:
			return "", err
		case value == nil:
			return "", refusef("%s of http.path is missing, or is not a string, number or boolean", f.text)
		case !f.inQuery && strings.Trim(string(value), `/\`) == "": // the request would go to the collection
			return "", refusef("%s of http.path is empty or has only slashes", f.text)
		}
		if route += escape(value[:min(len(value), maxRouteBytes)]) + t.literals[i+1]; len(route) > maxRouteBytes {
			return "", refusef("with %s, http.path exceeds %d bytes", f.text, maxRouteBytes)
		}
	}
	if path, _, _ := strings.Cut(route, "?"); hasDotSegment(path) {
		return "", refusef(`a field of http.path has the segment "." or ".."`)
	}
	return route, nil
}

// hasDotSegment also splits at escaped slashes, backslashes and semicolons, as some servers do.
func hasDotSegment(escaped string) bool {
	path, _ := url.PathUnescape(escaped) // urlLiteral has checked the escapes
	segments := strings.FieldsFunc(path, func(r rune) bool { return r == '/' || r == '\\' || r == ';' })
	return slices.Contains(segments, ".") || slices.Contains(segments, "..")
}

// withRoute appends a result of expand to a URL.
func withRoute(u *url.URL, route string) string {
	if route == "" {
		return u.String()
	}
	base, query, _ := strings.Cut(u.String(), "?")
	path, more, _ := strings.Cut(route, "?")
	if path != "" {
		base = strings.TrimSuffix(base, "/") + path
	}
	if query = strings.Trim(query+"&"+more, "&"); query != "" {
		return base + "?" + query
	}
	return base
}

func refusef(format string, args ...any) error {
	return &sink.Refusal{Reason: fmt.Sprintf(format, args...)}
}
