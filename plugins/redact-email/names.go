package main

import (
	"bytes"
	"strconv"

	"github.com/wasmill/wasmill/sdk/go/jsonscan"
)

// keyNames keeps the keys of JSON objects distinct when addresses in them are replaced. A parser keeps only one of two
// equal keys.
type keyNames struct {
	taken   map[string]bool   // the value's keys, and the names given so far
	given   map[string]string // by original key
	repeats map[string]int    // the suffixes tried for each redacted key
}

func isKey(value []byte, at jsonscan.Span) bool {
	return bytes.HasPrefix(bytes.TrimLeft(value[at.End:], " \t\r\n"), []byte(":"))
}

func newKeyNames(value []byte, strings []jsonscan.Span) *keyNames {
	n := &keyNames{taken: map[string]bool{}, given: map[string]string{}, repeats: map[string]int{}}
	for _, at := range strings {
		if isKey(value, at) {
			n.taken[string(jsonscan.AppendUnquoted(nil, value[at.Start:at.End]))] = true
		}
	}
	return n
}

// distinct returns the redacted key, followed by #2, #3 and so on if another key has that name.
func (n *keyNames) distinct(original, redacted string) string {
	if name, ok := n.given[original]; ok {
		return name
	}
	name := redacted
	for n.taken[name] {
		n.repeats[redacted]++
		name = redacted + "#" + strconv.Itoa(n.repeats[redacted]+1)
	}
	n.taken[name], n.given[original] = true, name
	return name
}
