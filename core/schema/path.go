package schema

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Path is a field path in the syntax of the built-in plugins. Arrays are traversed without a key.
type Path struct {
	Text string
	// Readings has one or two sequences of keys, because "value.a" and "a[]" can also be literal keys.
	Readings [][]string
	// OnlyLiteral says why the text has no reading with a root and brackets. It is nil if it has one.
	OnlyLiteral error

	// The other fields matter only to Renames.
	Use   Use
	Stage int  // tells the stages that read apart; all redactions count as one
	Later bool // the path applies to the JSON that the decoding stage passes on, not to its module
	// Unplaced is set if the path was traced through a module whose behavior is unknown.
	Unplaced bool
	// Compares is set if the stage depends on the unit of a time in the field, as a condition or key does. Since is then
	// when the stage was configured, in Unix milliseconds, or 0 for now.
	Compares bool
	Since    int64
}

// Use is the purpose of a path.
type Use uint8

// The uses.
const (
	Hidden Use = iota // a redaction hides the field and all within it
	Read              // a stage reads the field
	Stored            // the schema of the output has the field
)

func (p *Path) audience() int {
	if p.Later {
		return laterStages
	}
	return ownStage
}

// sameReader reports whether a field that one path finds need not be found by the other.
func (p *Path) sameReader(other *Path) bool {
	return p.Later == other.Later && p.Use == other.Use && (p.Use != Read || p.Stage == other.Stage)
}

// ParsePath reads a path as plugins/json/src/field.rs does. Both pass plugins/testdata/paths.json.
func ParsePath(text string) (Path, error) {
	p := Path{Text: text}
	if keys := literalKeys(text); keys != nil {
		p.Readings = append(p.Readings, keys)
	}
	keys, err := rootedKeys(text)
	switch {
	case err != nil && p.Readings == nil:
		return p, fmt.Errorf("the path %.255q %w", text, err)
	case err != nil:
		p.OnlyLiteral = fmt.Errorf("the path %.255q %w", text, err)
	case p.Readings == nil || !slices.Equal(keys, p.Readings[0]):
		p.Readings = append(p.Readings, keys)
	}
	return p, nil
}

// literalKeys returns the reading in which only dots and backslashes are special, or nil.
func literalKeys(text string) (keys []string) {
	for rest := "." + text; rest != ""; {
		key, after, err := readKey(rest[1:], func(r string) bool { return r[0] == '.' })
		if err != nil || key == "" {
			return nil
		}
		keys, rest = append(keys, key), after
	}
	return keys
}

// rootedKeys returns the reading with an optional root and brackets.
func rootedKeys(text string) (keys []string, err error) {
	rest := text
	if !startsBracket(text) {
		rest = "." + text
	}
	for _, root := range []string{"value", "$"} {
		if after, ok := strings.CutPrefix(text, root); ok && (strings.HasPrefix(after, ".") || startsBracket(after)) {
			rest = after
		}
	}
	for rest != "" {
		if strings.HasPrefix(rest, "[*]") || strings.HasPrefix(rest, "[]") {
			_, rest, _ = strings.Cut(rest, "]")
			continue
		}
		var key string
		if key, rest, err = nextKey(rest); err != nil {
			return nil, err
		}
		keys = append(keys, key)
	}
	if keys == nil || text == "$" {
		return nil, errors.New("has no key")
	}
	return keys, nil
}

// nextKey reads ".key" or "['key']".
func nextKey(text string) (key, rest string, err error) {
	switch {
	case strings.HasPrefix(text, "['") || strings.HasPrefix(text, `["`):
		key, rest, err = readKey(text[2:], func(r string) bool { return r[0] == text[1] })
		rest, closed := strings.CutPrefix(rest, text[1:2]+"]")
		if err == nil && !closed {
			err = errors.New("has an unclosed bracket")
		}
		return key, rest, err
	case text[0] == '[', strings.HasPrefix(text, ".*") && (len(text) == 2 || strings.Contains(".*[", text[2:3])):
		return "", "", errors.New("has an array index, a filter or a key wildcard")
	case text[0] != '.':
		return "", "", errors.New("needs a dot after the bracket")
	}
	key, rest, err = readKey(text[1:], func(r string) bool { return r[0] == '.' || startsBracket(r) })
	if err == nil && key == "" {
		err = errors.New("has an empty key")
	}
	return key, rest, err
}

// startsBracket excludes brackets that belong to a key, as in "Price [EUR]".
func startsBracket(text string) bool {
	return len(text) > 1 && text[0] == '[' && strings.Contains(`*]'"0123456789:-?`, text[1:2])
}

func readKey(text string, ends func(rest string) bool) (key, rest string, err error) {
	var b strings.Builder
	for rest = text; rest != "" && !ends(rest); rest = rest[1:] {
		if rest[0] == '\\' {
			if rest = rest[1:]; rest == "" {
				return "", "", errors.New("ends in a backslash")
			}
		}
		b.WriteByte(rest[0])
	}
	return b.String(), rest, nil
}

var keyEscaper = strings.NewReplacer(`\`, `\\`, ".", `\.`)

// pathText returns a path that has keys as a reading.
func pathText(keys []string) string {
	escaped := make([]string, len(keys))
	for i, key := range keys {
		escaped[i] = keyEscaper.Replace(key)
	}
	return strings.Join(escaped, ".")
}

// HasPath reports whether the JSON form of a value can have a path. A Protobuf value can be any message of the file. A
// JSON Schema object that lists properties is taken to have no others, unless it has a schema for them. For a missing
// path, nearest has up to three existing ones, the most similar first.
func (s *Schema) HasPath(p Path) (ok bool, nearest []string) {
	const maxNearest = 3
	roots := s.format.roots()
	var known, missing []string
	var level []object
	for _, keys := range p.Readings {
		depth, objects := descend(roots, keys)
		if depth == len(keys) {
			return true, nil
		}
		if depth >= len(known) {
			known, missing, level = keys[:depth:depth], keys[depth:], objects
		}
	}
	var names []string
	for _, o := range level {
		for _, m := range o.members() {
			names = append(names, m.name)
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	distances := map[string]int{}
	for _, name := range names {
		distances[name] = editDistance(strings.ToLower(name), strings.ToLower(missing[0]))
	}
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(distances[a], distances[b]) })
	for _, name := range names[:min(len(names), maxNearest)] {
		keys := slices.Concat(known, []string{name}, missing[1:])
		depth, _ := descend(roots, keys)
		nearest = append(nearest, pathText(keys[:depth]))
	}
	if nearest == nil && len(known) > 0 {
		nearest = []string{pathText(known)}
	}
	return false, nearest
}

// descend returns how many of the keys exist, and the objects that they lead to.
func descend(level []object, keys []string) (int, []object) {
	for depth, key := range keys {
		var next []object
		found, seen := false, map[object]bool{}
		for _, o := range level {
			for _, m := range o.members() {
				if !m.anyKey && m.name != key {
					continue
				}
				found = true
				for _, inner := range m.objects() {
					if !seen[inner] {
						next, seen[inner] = append(next, inner), true
					}
				}
			}
		}
		if !found {
			return depth, level
		}
		level = next
	}
	return len(keys), level
}

// editDistance is the Levenshtein distance between the first bytes of two names.
func editDistance(a, b string) int {
	const maxBytes = 64
	a, b = a[:min(len(a), maxBytes)], b[:min(len(b), maxBytes)]
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0]++
		for j := range len(b) {
			if a[i] != b[j] {
				diagonal++
			}
			diagonal, row[j+1] = row[j+1], min(diagonal, row[j]+1, row[j+1]+1)
		}
	}
	return row[len(b)]
}
