// Package jsondoc indexes a JSON text without converting it, so that two versions of a document can be compared part
// by part. Strings and numbers are validated when they are read.
package jsondoc

import (
	"bytes"
	"errors"
	"fmt"
)

// MaxDepth limits the nesting of arrays and objects.
const MaxDepth = 200

// ErrTooDeep is returned for more than MaxDepth levels.
var ErrTooDeep = fmt.Errorf("it is nested more than %d levels deep", MaxDepth)

// Span is a range of bytes.
type Span struct{ From, To int32 }

// Node is a value in a text. Its descendants follow it in Doc.Nodes.
type Node struct {
	Span
	Key Span  // with its quotes; empty outside an object
	End int32 // index of the first node that is not a descendant
}

// NodeBytes is the size of a Node.
const NodeBytes = 20

// MaxValues bounds the number of values in a text.
func MaxValues(text []byte) int {
	return 1 + bytes.Count(text, []byte{','}) + bytes.Count(text, []byte{'['}) + bytes.Count(text, []byte{'{'})
}

// Doc is an indexed text. It can be reused.
type Doc struct {
	Text  []byte
	Nodes []Node
	at    int
}

// Root returns the top-level value.
func (d *Doc) Root() Value { return Value{d, 0} }

// Parse indexes text, which must be smaller than 2 GiB and stay unchanged. Errors do not quote it.
func (d *Doc) Parse(text []byte) error {
	d.Text, d.Nodes, d.at = text, d.Nodes[:0], 0
	err := d.value(Span{}, 0)
	if d.peek(); err == nil && d.at < len(text) {
		err = errSyntax
	}
	if errors.Is(err, errSyntax) {
		return fmt.Errorf("invalid JSON at byte %d", d.at)
	}
	return err
}

var errSyntax = errors.New("invalid JSON")

// peek skips white space and returns the next byte, or 0.
func (d *Doc) peek() byte {
	for ; d.at < len(d.Text); d.at++ {
		if c := d.Text[d.at]; c > ' ' || c != ' ' && c != '\n' && c != '\t' && c != '\r' {
			return c
		}
	}
	return 0
}

func (d *Doc) value(key Span, depth int) (err error) {
	c := d.peek()
	i := len(d.Nodes)
	d.Nodes = append(d.Nodes, Node{Span: Span{From: int32(d.at)}, Key: key})
	switch c {
	case '{':
		err = d.children('}', depth)
	case '[':
		err = d.children(']', depth)
	case '"':
		err = d.skipString()
	case 't':
		err = d.skipWord("true")
	case 'f':
		err = d.skipWord("false")
	case 'n':
		err = d.skipWord("null")
	default:
		err = d.skipNumber()
	}
	d.Nodes[i].To, d.Nodes[i].End = int32(d.at), int32(len(d.Nodes))
	return err
}

func (d *Doc) children(end byte, depth int) error {
	if depth >= MaxDepth {
		return ErrTooDeep
	}
	if d.at++; d.peek() == end {
		d.at++
		return nil
	}
	for {
		var key Span
		if end == '}' {
			opening := d.peek()
			if key.From = int32(d.at); opening != '"' || d.skipString() != nil {
				return errSyntax
			}
			if key.To = int32(d.at); d.peek() != ':' {
				return errSyntax
			}
			d.at++
		}
		if err := d.value(key, depth+1); err != nil {
			return err
		}
		c := d.peek()
		if c != ',' && c != end {
			return errSyntax
		}
		if d.at++; c == end {
			return nil
		}
	}
}

func (d *Doc) skipString() error {
	text := d.Text
	for i := d.at + 1; i < len(text); i++ {
		switch text[i] {
		case '"':
			d.at = i + 1
			return nil
		case '\\':
			i++
		}
	}
	return errSyntax
}

func (d *Doc) skipWord(word string) error {
	if !bytes.HasPrefix(d.Text[d.at:], []byte(word)) {
		return errSyntax
	}
	d.at += len(word)
	return nil
}

// skipNumber refuses numbers that are too expensive for exact arithmetic.
func (d *Doc) skipNumber() error {
	const maxLength, maxExponentLength = 1100, len("e+308")
	from, exponent := d.at, len(d.Text)
	for ; d.at < len(d.Text); d.at++ {
		if c := d.Text[d.at]; c == 'e' || c == 'E' {
			exponent = min(exponent, d.at)
		} else if (c < '0' || c > '9') && c != '-' && c != '+' && c != '.' {
			break
		}
	}
	switch {
	case d.at == from:
		return errSyntax
	case d.at-from > maxLength || d.at-exponent > maxExponentLength:
		return fmt.Errorf("the number at byte %d has too many digits", from)
	}
	return nil
}
