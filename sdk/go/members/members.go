// Package members selects members of JSON objects, and writes changes back between the other bytes. A Finder locates top-level
// members for the built-in plugins. Frames decodes the fields that a module declares, as sdk/spec/fields-v1.md describes.
//
// The broker and package wasmilltest share it, so it needs only the standard library. Its names may change.
package members

import (
	"encoding/binary"
	"math/bits"
)

const (
	// MaxNames is the most names that one search can look for.
	MaxNames = 64
	// maxFound bounds the members of one object, in which a name can occur repeatedly.
	maxFound = 2 * MaxNames
	maxDepth = 63
)

// Member is the range of a text from the opening quote of a key to the end of its value.
type Member struct {
	From, To int32
	Name     Set // has one bit
}

// Set has a bit for each name of a Finder.
type Set uint64

// Finder looks for names. The zero value has none. Find is safe for concurrent use.
type Finder struct {
	names   []string
	lengths uint64 // a bit for the length of each name, modulo 64
}

// Add adds names and returns their set, or 0 if there is no room for all of them.
func (f *Finder) Add(names []string) (set Set) {
	for _, name := range names {
		bit := f.lookUp([]byte(name))
		if bit == 0 {
			if len(f.names) == MaxNames {
				return 0
			}
			bit = 1 << len(f.names)
			f.names, f.lengths = append(f.names, name), f.lengths|1<<(len(name)%64)
		}
		set |= bit
	}
	return set
}

func (f *Finder) lookUp(key []byte) Set {
	if f.lengths&(1<<(uint(len(key))%64)) != 0 {
		for i, name := range f.names {
			if name == string(key) {
				return 1 << i
			}
		}
	}
	return 0
}

// Find appends the members that have one of the names. The text must be smaller than 2 GiB. The result is true only for
// a valid JSON object, whose strings need not be UTF-8. It is also false for some valid ones: those with deep nesting,
// very many matches, or an escape in a top-level key.
func (f *Finder) Find(dst []Member, text []byte) (_ []Member, ok bool) {
	had := len(dst)
	i := space(text, 0)
	if at(text, i) != '{' {
		return dst, false
	}
	if i = space(text, i+1); at(text, i) == '}' {
		return dst, space(text, i+1) == len(text)
	}
	for at(text, i) == '"' && len(dst)-had < maxFound {
		key := i
		if i = special(text, i+1); at(text, i) != '"' {
			break
		}
		name := f.lookUp(text[key+1 : i])
		if i = space(text, i+1); at(text, i) != ':' {
			break
		}
		if i = value(text, space(text, i+1), 1); i == invalid {
			break
		}
		if name != 0 {
			dst = append(dst, Member{int32(key), int32(i), name})
		}
		if i = space(text, i); at(text, i) != ',' {
			if at(text, i) == '}' && space(text, i+1) == len(text) {
				return dst, true
			}
			break
		}
		i = space(text, i+1)
	}
	return dst[:had], false
}

// The functions below skip a part of a text that begins at i, and return the position after it or invalid. They all
// accept invalid as a position.
const invalid = 1<<31 - 16

// at returns 0 beyond the end.
func at(b []byte, i int) byte {
	if uint(i) < uint(len(b)) {
		return b[i]
	}
	return 0
}

func space(b []byte, i int) int {
	const spaces = 1<<' ' | 1<<'\t' | 1<<'\n' | 1<<'\r'
	for uint(i) < uint(len(b)) && b[i] <= ' ' && uint64(spaces)>>b[i]&1 != 0 {
		i++
	}
	return i
}

// special returns the position of the next quote, backslash or control character, or the end.
func special(b []byte, i int) int {
	for ; i+8 <= len(b); i += 8 {
		if found := specialBits(binary.LittleEndian.Uint64(b[i : i+8 : i+8])); found != 0 {
			return i + bits.TrailingZeros64(found)>>3
		}
	}
	for i < len(b) && b[i] >= ' ' && b[i] != '"' && b[i] != '\\' {
		i++
	}
	return i
}

// ascii is special, but also stops at a byte that is not ASCII. What it skips needs neither escapes nor a check of its encoding.
func ascii(b []byte, i int) int {
	const highs = 0x8080808080808080
	for ; i+8 <= len(b); i += 8 {
		w := binary.LittleEndian.Uint64(b[i : i+8 : i+8])
		if found := specialBits(w) | w&highs; found != 0 {
			return i + bits.TrailingZeros64(found)>>3
		}
	}
	for i < len(b) && b[i]-' ' < 0x80-' ' && b[i] != '"' && b[i] != '\\' {
		i++
	}
	return i
}

// specialBits is 0 if none of 8 bytes is special. Otherwise its lowest bit is in the first such byte.
func specialBits(w uint64) uint64 {
	const ones, highs = 0x0101010101010101, 0x8080808080808080
	// Flipping bit 1 turns a quote into 0x20, and leaves the control characters below it.
	return ((w ^ 2*ones - 0x21*ones) | (w ^ '\\'*ones - ones)) &^ w & highs
}

func value(b []byte, i, depth int) int {
	switch at(b, i) {
	case '"':
		if i = special(b, i+1); at(b, i) == '"' {
			return i + 1
		}
		return escapes(b, i)
	case '{':
		return object(b, i, depth+1)
	case '[':
		return array(b, i, depth+1)
	case 't':
		return word(b, i, "true")
	case 'f':
		return word(b, i, "false")
	case 'n':
		return word(b, i, "null")
	}
	return number(b, i)
}

func object(b []byte, i, depth int) int {
	if i = space(b, i+1); at(b, i) == '}' {
		return i + 1
	}
	for at(b, i) == '"' && depth <= maxDepth {
		if i = special(b, i+1); at(b, i) == '"' {
			i++
		} else {
			i = escapes(b, i)
		}
		if i = space(b, i); at(b, i) != ':' {
			break
		}
		if i = space(b, value(b, space(b, i+1), depth)); at(b, i) == '}' {
			return i + 1
		}
		if at(b, i) != ',' {
			break
		}
		i = space(b, i+1)
	}
	return invalid
}

func array(b []byte, i, depth int) int {
	if i = space(b, i+1); at(b, i) == ']' {
		return i + 1
	}
	for depth <= maxDepth {
		if i = space(b, value(b, i, depth)); at(b, i) == ']' {
			return i + 1
		}
		if at(b, i) != ',' {
			break
		}
		i = space(b, i+1)
	}
	return invalid
}

// escapes skips the rest of a string from its first special byte.
func escapes(b []byte, i int) int {
	for ; at(b, i) == '\\'; i = special(b, i) {
		switch at(b, i+1) {
		case '"', '\\', '/', 'b', 'f', 'n', 'r', 't':
			i += 2
		case 'u':
			for n := 2; n < 6; n++ {
				if c := at(b, i+n); c-'0' > 9 && c|0x20-'a' > 5 {
					return invalid
				}
			}
			i += 6
		default:
			return invalid
		}
	}
	if at(b, i) != '"' {
		return invalid
	}
	return i + 1
}

func word(b []byte, i int, w string) int {
	if len(b)-i < len(w) || string(b[i:i+len(w)]) != w {
		return invalid
	}
	return i + len(w)
}

func number(b []byte, i int) int {
	if at(b, i) == '-' {
		i++
	}
	if at(b, i) == '0' {
		i++
	} else {
		i = digits(b, i)
	}
	if at(b, i) == '.' {
		i = digits(b, i+1)
	}
	if at(b, i)|0x20 != 'e' {
		return i
	}
	if i++; at(b, i) == '+' || at(b, i) == '-' {
		i++
	}
	return digits(b, i)
}

func digits(b []byte, i int) int {
	const zeros, highs = 0x3030303030303030, 0x8080808080808080
	from := i
	for i+8 <= len(b) { // without a branch for each digit, which a processor cannot predict
		w := binary.LittleEndian.Uint64(b[i:i+8:i+8]) ^ zeros
		n := bits.TrailingZeros64((w+0x7676767676767676|w)&highs) >> 3
		if i += n; n < 8 {
			break
		}
	}
	for uint(i) < uint(len(b)) && b[i]-'0' <= 9 {
		i++
	}
	if i == from {
		return invalid
	}
	return i
}
