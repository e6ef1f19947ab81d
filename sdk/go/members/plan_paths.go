package members

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// declaredPath is a path of a declaration, such as "items.price: number?".
type declaredPath struct {
	keys     []string
	expects  string // empty for any type
	required bool
}

// addPaths adds the shorter paths first, because a path includes those that continue it.
func (p *Plan) addPaths(texts []string) (err error) {
	paths := make([]declaredPath, len(texts))
	for i, text := range texts {
		if paths[i], err = parsePath(text); err != nil {
			return fmt.Errorf("the path %.255q %w", text, err)
		}
	}
	slices.SortStableFunc(paths, func(a, b declaredPath) int { return len(a.keys) - len(b.keys) })
	p.root, _ = p.addNode("", "", 0) // the first node is within the limits
	for i := 0; i < len(paths) && err == nil; i++ {
		err = p.addPath(paths[i])
	}
	return err
}

func (p *Plan) addPath(path declaredPath) (err error) {
	n := p.root
	for depth, key := range path.keys {
		next := n.field([]byte(key), new(int))
		switch {
		case next == nil:
			if next, err = p.addNode(key, n.path, depth+1); err != nil {
				return err
			}
			n.add(next)
		case next.fields != nil:
		case next.expects != "" || path.expects != "":
			return next.errorf("it is declared whole, so no other path to it can have a type or continue its type")
		default:
			return nil
		}
		if path.expects != "" {
			next.expects, next.required, n.requires = "an object", next.required || path.required, n.requires || path.required
		}
		n = next
	}
	n.expects = path.expects
	return nil
}

func parsePath(text string) (path declaredPath, err error) {
	var key []byte
	for i := 0; i <= len(text); i++ {
		typed := strings.HasPrefix(text[i:], ": ")
		switch {
		case i == len(text) || text[i] == '.' || typed:
			if len(key) == 0 {
				return path, errors.New("has an empty key")
			}
			if path.keys, key = append(path.keys, string(key)), key[:0]; typed {
				return path, path.setType(text[i+len(": "):])
			}
		case text[i] == '\\':
			if i++; i == len(text) {
				return path, errors.New("ends in a backslash")
			}
			key = append(key, text[i])
		case text[i] == '[' || text[i] == '*' || i == 0 && strings.HasPrefix(text, "$."):
			return path, errors.New(`has a root, an index or a wildcard; write it like "items.price", and escape a literal character with a backslash`)
		default:
			key = append(key, text[i])
		}
	}
	return path, nil
}

// expectations are the types of paths, as errors name them.
var expectations = map[string]string{"string": "a string", "number": "a number", "integer": "an integer", "boolean": "a boolean"}

func (path *declaredPath) setType(text string) error {
	name, optional := strings.CutSuffix(text, "?")
	if path.expects, path.required = expectations[name], !optional; path.expects == "" {
		return errors.New("has an unknown type; use string, number, integer or boolean, followed by ? if it can be missing or null")
	}
	return nil
}
