package jsonscan

import (
	"slices"
	"strings"
)

// Field is a path in the syntax of the built-in plugins: users.mail, value.users.mail, $.users[*].mail or
// $['any key']. If a document has the literal keys that NewPath would read from the path, Find prefers those.
// A Field is not safe for concurrent use.
type Field struct {
	literal  *Path
	parsed   *Path // nil if there is no other reading
	wildcard bool
}

// NewField reads a path. A path with an array index, a filter or a key wildcard matches only literal keys.
func NewField(path string) *Field {
	f := &Field{literal: NewPath(path)}
	var keys []string // escaped as for NewPath
	for rest := withoutRoot(path); rest != "" || keys == nil; {
		if strings.HasPrefix(rest, "[*]") || strings.HasPrefix(rest, "[]") {
			_, rest, f.wildcard = strings.Cut(rest, "]")
			continue
		}
		var key string
		if key, rest = cutKey(rest); key == "" {
			return f
		}
		keys = append(keys, key)
	}
	if parsed := NewPath(strings.Join(keys, ".")); !slices.Equal(parsed.keys, f.literal.keys) {
		f.parsed = parsed
	}
	return f
}

// withoutRoot returns the steps of a path, each of which starts with a dot or a bracket.
func withoutRoot(path string) string {
	for _, root := range []string{"value", "$", ""} {
		if rest, ok := strings.CutPrefix(path, root); ok && startsStep(rest) {
			return rest
		}
	}
	return "." + path
}

// startsStep is false for brackets that belong to a key, as in user[email].
func startsStep(s string) bool {
	return strings.HasPrefix(s, ".") || len(s) > 1 && s[0] == '[' && strings.Contains(`*]'"0123456789:-?`, s[1:2])
}

// cutKey reads .key or ['key']. The key is empty if the step is neither.
func cutKey(s string) (key, rest string) {
	closing := ""
	switch {
	case strings.HasPrefix(s, "['"), strings.HasPrefix(s, `["`):
		closing, s = s[1:2]+"]", s[2:]
	case strings.HasPrefix(s, ".") && !strings.HasPrefix(s, ".*"):
		s = s[1:]
	default:
		return "", ""
	}
	var escaped []byte
	for ; s != "" && (closing == "" && !startsStep(s) || !strings.HasPrefix(s, closing)); s = s[1:] {
		if s[0] == '\\' && len(s) > 1 {
			s = s[1:]
		}
		escaped = append(escaped, '\\', s[0])
	}
	if rest, closed := strings.CutPrefix(s, closing); closed {
		return string(escaped), rest
	}
	return "", ""
}

// Find is like Path.Find. It does not enter arrays, so [*] is part of a literal key.
func (f *Field) Find(doc []byte) ([]byte, error) {
	value, err := f.literal.Find(doc)
	if f.parsed == nil || f.wildcard || value != nil || err != nil {
		return value, err
	}
	// If the document has a container or null named "value", value.a refers only into that.
	outer := Path{keys: f.literal.keys[:1]}
	if member, _ := outer.Find(doc); member != nil && outer.keys[0] == "value" {
		if kind := KindOf(member); kind == Object || kind == Array || kind == Null {
			return nil, nil
		}
	}
	return f.parsed.Find(doc)
}

// All is like Path.All, but also searches the elements of arrays on the way. It returns the matches of both
// readings, so one span can contain another.
func (f *Field) All(doc []byte) ([]Span, error) {
	spans, err := f.literal.allThroughArrays(doc)
	if f.parsed == nil || err != nil {
		return spans, err
	}
	more, err := f.parsed.allThroughArrays(doc)
	spans = append(spans, more...)
	slices.SortFunc(spans, func(a, b Span) int { return a.Start - b.Start })
	return spans, err
}

func (p *Path) allThroughArrays(doc []byte) ([]Span, error) {
	p.scan.b, p.scan.i, p.scan.depth, p.spans = doc, 0, 0, p.spans[:0]
	if !p.throughArrays(p.keys) || !p.scan.end() {
		return nil, p.scan.err()
	}
	return p.spans, nil
}

func (p *Path) throughArrays(keys []string) bool {
	if len(keys) == 0 {
		return p.in(nil)
	}
	s := &p.scan
	s.space()
	open := s.peek()
	if open != '{' && open != '[' || s.depth >= maxDepth {
		return s.value(nil)
	}
	s.i++
	s.depth++
	s.space()
	closing := open + 2 // '}' or ']'
	for more := s.peek() != closing; more; more = s.accept(',') {
		if !p.item(keys, open == '{') {
			return false
		}
		s.space()
	}
	s.depth--
	return s.accept(closing)
}

// item scans a member of an object or an element of an array.
func (p *Path) item(keys []string, member bool) bool {
	if !member {
		return p.throughArrays(keys)
	}
	at, ok := p.scan.key()
	if ok && p.equal(p.scan.b[at.Start:at.End], keys[0]) {
		return p.throughArrays(keys[1:])
	}
	return ok && p.scan.value(nil)
}
