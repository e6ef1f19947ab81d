package webhook

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/wasmill/wasmill/core/schema"
)

// maxArrayDepth bounds the nested arrays that a path enters without a key.
const maxArrayDepth = 32

// isDotted reports whether a path is valid as names between dots, the only syntax of earlier releases.
func isDotted(path string) bool {
	return !strings.HasPrefix(path, "$") && !slices.Contains(strings.Split(path, "."), "")
}

func checkPath(setting, path string) error {
	if len(path) > maxNameBytes {
		return invalid("%s has %d bytes; the limit is %d", setting, len(path), maxNameBytes)
	}
	if path == "" || isDotted(path) {
		return nil
	}
	p, err := schema.ParsePath(path)
	if err == nil {
		err = p.OnlyLiteral // $.a[0] would look for a member named $, and never give a value
	}
	if err != nil {
		return invalid("%s: %v; write it as repository.id, value.repository.id or $.repository.id", setting, err)
	}
	return nil
}

// field returns the string, number or boolean at a path of a JSON body. A number keeps its digits. The result is nil
// unless the path has exactly one match. It chooses among the readings as plugins/json/src/fields.rs does.
func field(body []byte, path string) []byte {
	// This reading comes first so that stored definitions keep their meaning: it has no escapes and enters no array.
	if found := find(body, strings.Split(path, "."), 0); len(found) > 0 {
		return scalar(found[0])
	}
	p, _ := schema.ParsePath(path)
	for i, keys := range p.Readings {
		if i > 0 && p.Readings[0][0] == "value" && len(p.Readings[0]) > len(keys) && hasEnvelope(body) {
			return nil
		}
		if found := find(body, keys, maxArrayDepth); len(found) == 1 {
			return scalar(found[0])
		} else if len(found) > 1 {
			return nil
		}
	}
	return nil
}

// hasEnvelope reports whether the body has a member named value that could contain fields.
func hasEnvelope(body []byte) bool {
	return slices.ContainsFunc(find(body, []string{"value"}, maxArrayDepth), func(t json.Token) bool { return scalar(t) == nil })
}

func scalar(token json.Token) []byte {
	switch v := token.(type) {
	case string:
		return append([]byte{}, v...)
	case json.Number:
		return []byte(v)
	case bool:
		return strconv.AppendBool(nil, v)
	}
	return nil
}

// find returns the first token of up to two values at a sequence of keys. A syntax error ends the search.
func find(body []byte, keys []string, arrayDepth int) []json.Token {
	s := search{Decoder: json.NewDecoder(bytes.NewReader(body))}
	s.UseNumber()
	s.value(keys, arrayDepth, false)
	return s.found
}

// search reads a body as a stream, so its memory does not depend on the number of values.
type search struct {
	*json.Decoder
	found []json.Token
}

// value searches the next value, and reports whether the search continues after it. Outside of an array, nothing after
// it can match. Of repeated members, the first counts.
func (s *search) value(keys []string, arrayDepth int, inArray bool) bool {
	token, err := s.Token()
	if err != nil {
		return false
	}
	if len(keys) == 0 {
		if s.found = append(s.found, token); !inArray || len(s.found) > 1 {
			return false
		}
	}
	isArray, isObject := token == json.Delim('['), token == json.Delim('{')
	if !isArray && !isObject {
		return inArray
	}
	for wanted := len(keys) > 0; s.More(); {
		var member json.Token
		if isObject {
			if member, err = s.Token(); err != nil {
				return false
			}
		}
		var continues bool
		switch {
		case wanted && isObject && member == keys[0]:
			wanted, continues = false, s.value(keys[1:], arrayDepth, inArray)
		case wanted && isArray && arrayDepth > 0:
			continues = s.value(keys, arrayDepth-1, true)
		default:
			continues = s.Decode(&skipped{}) == nil
		}
		if !continues {
			return false
		}
	}
	_, err = s.Token()
	return err == nil && inArray
}

// skipped decodes any JSON value without allocating.
type skipped struct{}

func (*skipped) UnmarshalJSON([]byte) error { return nil }
