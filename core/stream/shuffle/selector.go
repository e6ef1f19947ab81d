package shuffle

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/keyvalue"
)

// maxDepth is the nesting beyond which the plugins reject a value.
const maxDepth = 10_000

// Selector finds the group of a record as plugins/json/src/identity.rs does. Stored state depends on its results. For a
// record that the plugin rejects, any result will do. The broker finds the group itself, because a hidden rekey stage
// would replace the record's key.
type Selector struct {
	KeyValues bool // as in metadata.Shuffle

	by       string
	readings [][]string // of a field; the first that matches applies
}

// NewSelector returns the selector for a metadata.Shuffle.By.
func NewSelector(by string) (*Selector, error) {
	s := &Selector{by: by}
	if by == "" || by == metadata.GroupByKey || by == "value" {
		return s, nil
	}
	path, err := schema.ParsePath(by)
	if err != nil {
		return nil, err
	}
	switch first := path.Readings[0]; {
	case strings.HasPrefix(by, "value.") && len(first) > 1 && first[0] == "value":
		s.readings = slices.CompactFunc(append([][]string{first[1:]}, path.Readings[1:]...), slices.Equal)
	case strings.HasPrefix(by, "value[") || strings.HasPrefix(by, "$.") || strings.HasPrefix(by, "$["):
		s.readings = path.Readings[len(path.Readings)-1:]
	default:
		return nil, fmt.Errorf("cannot group by %.255q", by)
	}
	return s, nil
}

// ReadsValue reports whether the group depends on the value.
func (s *Selector) ReadsValue() bool { return s.by != "" && s.by != metadata.GroupByKey }

// Partition returns the partition of a record's group.
func (s *Selector) Partition(partitioner metadata.Partitioners, key, value []byte, partitions int32) int32 {
	if s.by == "" || partitions == 1 {
		return 0
	}
	return PartitionBy(partitioner, s.Group(key, value), partitions)
}

// Group returns the group of a record. It is empty if the field is missing or null, and may alias an argument.
func (s *Selector) Group(key, value []byte) []byte {
	group := s.spelled(key, value)
	if !s.KeyValues {
		return group
	}
	if keyvalue.MayBeJSON(group) {
		group = new(keyvalue.Normalizer).Normalize(group, nil).Text
	}
	return plainValue(group) // as for a field, whose number 1.10 and string "1.10" share a partition
}

// spelled returns the group of a record without applying KeyValues.
func (s *Selector) spelled(key, value []byte) []byte {
	switch s.by {
	case metadata.GroupByKey:
		return key
	case "value":
		return value
	}
	for _, keys := range s.readings {
		c := cursor{text: value}
		if found := c.find(keys, 0); found != nil {
			if string(found) == "null" {
				return nil
			}
			// Older plugins put 1.0 with "1.0", and newer ones with 1, so all three share a partition.
			return plainValue(unquote(found))
		}
	}
	return nil
}

// unquote returns the text of a JSON string, and any other value as it is.
func unquote(value []byte) []byte {
	if len(value) < 2 || value[0] != '"' {
		return value
	}
	if bytes.IndexByte(value, '\\') < 0 {
		return value[1 : len(value)-1]
	}
	var text string
	_ = json.Unmarshal(value, &text) // the plugin rejects an invalid string
	return []byte(text)
}

// cursor reads JSON without validating it.
type cursor struct {
	text    []byte
	at      int
	repeats bool // see mayRepeat
}

// peek skips white space and separators. It returns the next byte, or 0 at the end.
func (c *cursor) peek() byte {
	for ; c.at < len(c.text); c.at++ {
		if b := c.text[c.at]; b > ' ' && b != ',' && b != ':' {
			return b
		}
	}
	return 0
}

// more reports whether the open object or array has another item. Otherwise it skips the closing bracket.
func (c *cursor) more() bool {
	b := c.peek()
	if b == '}' || b == ']' {
		c.at++
		return false
	}
	return b != 0
}

// find reads one value and returns a match of keys in it, or nil. The last of repeated members counts.
func (c *cursor) find(keys []string, depth int) (found []byte) {
	open := c.peek()
	if len(keys) == 0 {
		return c.skip()
	}
	if open != '{' && open != '[' || depth > maxDepth {
		c.skip()
		return nil
	}
	for c.at++; c.more(); {
		switch {
		case open == '[':
			if match := c.find(keys, depth+1); match != nil {
				found = match
			}
		case string(unquote(c.skip())) == keys[0]:
			found = c.find(keys[1:], depth+1)
			if depth == 0 && !c.mayRepeat(keys[0]) {
				return found
			}
		default:
			c.peek()
			c.skip()
		}
	}
	return found
}

// mayRepeat reports whether the rest of the text could have a member with a name. It searches only once.
func (c *cursor) mayRepeat(name string) bool {
	rest := c.text[c.at:]
	c.repeats = c.repeats || bytes.IndexByte(rest, '\\') >= 0 || mayHaveString(rest, name)
	return c.repeats
}

// mayHaveString reports whether two quotes in a text enclose as many bytes as a name has, and the first of them is the name's.
// It tests eight places at a time. bytes.Contains would stop at each occurrence of the first byte.
func mayHaveString(text []byte, name string) bool {
	const ones, quotes = 0x0101010101010101, 0x0101010101010101 * '"'
	last := len(text) - len(name) - 9
	if name == "" || last < 0 {
		return bytes.Contains(text, []byte(name))
	}
	le, first := binary.LittleEndian, ones*uint64(name[0])
	for next := 0; next < last+8; next += 8 {
		b := text[min(next, last):]
		differs := (le.Uint64(b) ^ quotes) | (le.Uint64(b[1:]) ^ first) | (le.Uint64(b[1+len(name):]) ^ quotes)
		if (differs-ones)&^differs&(ones<<7) != 0 { // it has a zero byte
			return true
		}
	}
	return false
}

// skip returns the value at the cursor, and moves behind it.
func (c *cursor) skip() []byte {
	start := c.at
	for depth := 0; c.at < len(c.text); {
		switch b := c.text[c.at]; {
		case b == '"':
			c.skipString()
		case b == '{' || b == '[':
			c.at, depth = c.at+1, depth+1
		case b == '}' || b == ']':
			c.at, depth = c.at+1, depth-1
		case depth > 0:
			c.at++
		default:
			for c.at++; c.at < len(c.text) && !endsScalar(c.text[c.at]); {
				c.at++
			}
		}
		if depth <= 0 {
			break
		}
	}
	return c.text[start:c.at]
}

func endsScalar(b byte) bool { return b <= ' ' || b == ',' || b == '}' || b == ']' }

func (c *cursor) skipString() {
	for c.at++; ; {
		n := bytes.IndexByte(c.text[c.at:], '"')
		if n < 0 {
			c.at = len(c.text)
			return
		}
		escaped := false
		for i := c.at + n - 1; c.text[i] == '\\'; i-- {
			escaped = !escaped
		}
		c.at += n + 1
		if !escaped {
			return
		}
	}
}
