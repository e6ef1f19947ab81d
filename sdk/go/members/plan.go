package members

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// MaxDeclarationBytes is the size of the largest declaration.
const MaxDeclarationBytes = 64 << 10

const (
	maxNodes, maxNodeDepth, maxNameBytes = 1024, 32, 255

	slotBytes = 8
)

type kind uint8

const (
	kindDynamic kind = iota // a key of a path; without fields, its end
	kindBool
	kindInt
	kindUint
	kindFloat
	kindString
	kindBytes
	kindDecimal
	kindJSON
	kindTime
	kindObject
	kindArray
	kindMap
	kindOrigin
)

var kinds = map[string]kind{
	"bool": kindBool, "i8": kindInt, "i16": kindInt, "i32": kindInt, "i64": kindInt,
	"u8": kindUint, "u16": kindUint, "u32": kindUint, "u64": kindUint, "f32": kindFloat, "f64": kindFloat,
	"string": kindString, "bytes": kindBytes, "decimal": kindDecimal, "json": kindJSON, "time": kindTime,
	"object": kindObject, "array": kindArray, "map": kindMap, "origin": kindOrigin,
}

var perSecond = map[string]int64{"s": 1, "ms": 1e3, "us": 1e6, "ns": 1e9}

// declared is a type of a declaration.
type declared struct {
	Name, Type, Unit                     string
	Fold, Required, Optional, Omit, Fill bool
	Fields                               []declared
	Of                                   *declared
}

// node is a declared type, or a key of a declared path.
type node struct {
	name                           string
	kind                           kind
	fold, required, optional, omit bool
	fill                           bool    // it is written if it is missing or null, even from a zero slot
	fills                          int     // the number of such fields
	requires                       bool    // a field is required
	flat                           bool    // the slot has no range
	index                          int16   // in Plan.nodes; also the id of a name
	offset, size                   int     // of the slot, in the slot of its object
	origin                         int     // the offset of an object's origin in its own slot, or -1
	bits                           int     // of a number
	perSecond                      int64   // of a time that can be an integer
	word, mask, caseBits           uint64  // to compare a name of up to 8 bytes at once
	lengths                        uint64  // a bit for the length of each field's name, modulo 64
	fields                         []*node // without the origin
	of                             *node
	expects                        string // the type of a path, or "an object" on the way to one that has a type
	shape                          string // of an object with an origin; equal for those that can change places
	text, key                      []byte // the name, and the name as JSON with the colon
	path                           string // for errors
}

// Plan is a checked declaration. It is safe for concurrent use.
type Plan struct {
	root  *node
	nodes []*node
}

// Declare checks the declaration of a module.
func Declare(text string) (*Plan, error) {
	if len(text) > MaxDeclarationBytes {
		return nil, fmt.Errorf("the declaration has %d bytes, the limit is %d", len(text), MaxDeclarationBytes)
	}
	var d struct {
		Fields []declared
		Paths  []string
	}
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&d); err != nil {
		return nil, fmt.Errorf("the declaration is invalid: %w", err)
	}
	if (len(d.Fields) == 0) == (len(d.Paths) == 0) || !json.Valid([]byte(text)) {
		return nil, errors.New("the declaration must list either fields or paths, and at least one")
	}
	p := &Plan{}
	var err error
	if len(d.Paths) > 0 {
		err = p.addPaths(d.Paths)
	} else {
		p.root, err = p.addType(&declared{Type: "object", Fields: d.Fields}, "", 0)
	}
	if err != nil {
		return nil, err
	}
	return p, nil
}

func (p *Plan) addNode(name, parent string, depth int) (*node, error) {
	n := &node{name: name, text: []byte(name), index: int16(len(p.nodes)), origin: -1, path: joinPath(parent, name)}
	switch {
	case len(p.nodes) > maxNodes:
		return nil, fmt.Errorf("the declaration has more than %d fields", maxNodes)
	case depth > maxNodeDepth:
		return nil, n.errorf("it is nested more than %d deep", maxNodeDepth)
	case len(name) > maxNameBytes:
		return nil, n.errorf("its name has more than %d bytes", maxNameBytes)
	}
	n.key = append(appendQuoted(nil, n.text), ':')
	p.nodes = append(p.nodes, n)
	return n, nil
}

func joinPath(parent, name string) string {
	if parent == "" || name == "" {
		return parent + name
	}
	return parent + "." + name
}

func (p *Plan) addType(d *declared, parent string, depth int) (*node, error) {
	n, err := p.addNode(d.Name, parent, depth)
	if err != nil {
		return nil, err
	}
	n.kind, n.perSecond, n.size = kinds[d.Type], perSecond[d.Unit], slotBytes
	n.fold, n.required, n.optional, n.omit = d.Fold, d.Required, d.Optional, d.Omit && d.Optional
	n.fill = d.Fill && !d.Optional
	switch {
	case n.kind == kindDynamic || n.kind == kindOrigin:
		return nil, n.errorf("%.40q is not a type that it can have", d.Type)
	case d.Unit != "" && (n.perSecond == 0 || n.kind != kindTime):
		return nil, n.errorf("only a time has a unit, which is s, ms, us or ns")
	case (d.Of != nil) != (n.kind == kindArray || n.kind == kindMap), d.Fields != nil && n.kind != kindObject:
		return nil, n.errorf(`an array or map needs "of", an object "fields", and other types have neither`)
	}
	switch n.kind {
	case kindBool:
		n.flat = true
	case kindInt, kindUint, kindFloat:
		n.flat = true
		n.bits, err = strconv.Atoi(d.Type[1:])
	case kindTime:
		n.flat, n.size = true, 2*slotBytes
	case kindObject:
		if err = p.addFields(n, d.Fields, depth+1); err == nil && n.origin >= 0 {
			shape, _ := json.Marshal(d.Fields) // it has only strings, booleans and lists
			n.shape = string(shape)
		}
	case kindArray, kindMap:
		n.of, err = p.addType(d.Of, n.path, depth+1)
	}
	if n.optional {
		n.size += slotBytes
	}
	return n, err
}

func (p *Plan) addFields(n *node, fields []declared, depth int) error {
	n.size, n.flat = 0, true
	for i := range fields {
		if kinds[fields[i].Type] == kindOrigin && n.origin < 0 {
			n.origin, n.size = n.size, n.size+slotBytes
			continue
		}
		f, err := p.addType(&fields[i], n.path, depth)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(n.fields, func(other *node) bool { return f.matches(other.text) || other.matches(f.text) }) {
			return f.errorf("it is declared twice")
		}
		f.offset, n.size = n.size, n.size+f.size
		n.flat, n.requires = n.flat && f.flat, n.requires || f.required
		if f.fill {
			n.fills, n.fill = n.fills+1, !n.optional
		}
		n.add(f)
	}
	if n.size == 0 {
		return n.errorf("an object needs at least one field")
	}
	return nil
}

func (n *node) add(field *node) {
	for i, c := range field.text[:min(len(field.text), 8)] {
		if field.fold && c|0x20-'a' <= 'z'-'a' {
			field.caseBits |= 0x20 << (8 * i)
		}
		field.word, field.mask = field.word|uint64(c)<<(8*i)|field.caseBits, field.mask|0xff<<(8*i)
	}
	n.fields, n.lengths = append(n.fields, field), n.lengths|1<<(len(field.name)%64)
}

func (n *node) matches(key []byte) bool {
	return len(key) == len(n.name) && (string(key) == n.name || n.fold && equalFold(key, n.name))
}

// equalFold compares texts of the same length in any ASCII case.
func equalFold(a []byte, b string) bool {
	for i, c := range a {
		if c != b[i] && (c^b[i] != 0x20 || c|0x20-'a' > 'z'-'a') {
			return false
		}
	}
	return true
}

// field returns the field with a name, or nil. The search starts at *next, since members are often in the declared order.
func (n *node) field(key []byte, next *int) *node {
	if n.lengths&(1<<(uint(len(key))%64)) == 0 {
		return nil
	}
	short := len(key) <= 8 && cap(key) >= 8 // the text usually continues
	i := *next
	for range n.fields {
		if i >= len(n.fields) {
			i = 0
		}
		f := n.fields[i]
		i++
		if len(key) == len(f.name) && (short && (le.Uint64(key[:8])|f.caseBits)&f.mask == f.word || !short && f.matches(key)) {
			*next = i
			return f
		}
	}
	return nil
}

// body is the offset of the value in the slot.
func (n *node) body() int {
	if n.optional {
		return slotBytes
	}
	return 0
}

// stride is the size of an element of an array or map.
func (n *node) stride() int {
	if n.kind == kindMap {
		return slotBytes + n.of.size
	}
	return n.of.size
}

// innermost returns n, or the elements at the bottom of its nested arrays.
func (n *node) innermost() *node {
	for n.kind == kindArray {
		n = n.of
	}
	return n
}

// fieldError is the fault of a declared field, or of one of its elements.
type fieldError struct {
	path, indexes string
	err           error
}

func (e *fieldError) Error() string {
	if e.path == "" {
		return "the value: " + e.err.Error()
	}
	return fmt.Sprintf("field %.255q: %v", e.path+e.indexes, e.err)
}

func (e *fieldError) Unwrap() error { return e.err }

func (n *node) errorf(format string, args ...any) error {
	return &fieldError{path: n.path, err: fmt.Errorf(format, args...)}
}

// Key is a part of a Path.
type Key struct {
	Name string
	Fold bool // it matches in any ASCII case
	// Required means that an object without the member fails its record.
	Required bool
}

func (k Key) String() string { return k.Name }

// Matches reports whether the key selects a member.
func (k Key) Matches(name string) bool {
	return (&node{name: k.Name, fold: k.Fold}).matches([]byte(name))
}

// Paths returns the keys that lead to each declared field without fields of its own. A path ends at a map.
func (p *Plan) Paths() [][]Key { return p.root.appendPaths(nil, nil) }

func (n *node) appendPaths(paths [][]Key, keys []Key) [][]Key {
	if n = n.innermost(); len(n.fields) == 0 && len(keys) > 0 {
		return append(paths, slices.Clone(keys))
	}
	for _, f := range n.fields {
		paths = f.appendPaths(paths, append(keys, Key{f.name, f.fold, f.required}))
	}
	return paths
}
