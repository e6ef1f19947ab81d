// Package manifest reads and writes the YAML files of 'wasmill apply'. It decodes their entries into Go structs and
// keeps their positions. The caller defines the sections and their meaning.
//
// A struct field has the name of its json tag. The tag doc describes it, enum lists its values, and manifest holds
// "required" or "literal" (variables are not substituted). The JSON Schema is generated from the same tags.
package manifest

import (
	"bytes"
	"io"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Section is a top-level key of a document.
type Section struct {
	Name, Doc string
	Type      reflect.Type // the struct of one entry
	Single    bool         // the value is one entry instead of a list
}

// Options select the files and variables.
type Options struct {
	Paths         []string // files, directories, or "-" for Stdin
	Stdin         io.Reader
	Variables     map[string]string // these override VariableFiles
	VariableFiles []string          // later ones override earlier ones
}

// Entry is one decoded entry of a section.
type Entry struct {
	Section string
	Value   any  // a pointer to the section's Type
	Invalid bool // a problem was reported, and Value is incomplete

	file string
	node *yaml.Node
}

// At returns the position of a path such as "stages/0/module", or of the longest part of the path that exists.
func (e *Entry) At(path string) Position {
	n, line := e.node, e.node.Line
	for step := range strings.SplitSeq(path, "/") {
		if index, err := strconv.Atoi(step); err == nil && n.Kind == yaml.SequenceNode && index >= 0 && index < len(n.Content) {
			n = n.Content[index]
			line = n.Line
		} else if key, value := member(n, step); key != nil {
			n, line = value, key.Line
		} else {
			break
		}
	}
	return Position{e.file, line}
}

// Has reports whether the entry gives a key a value.
func (e *Entry) Has(key string) bool {
	_, value := member(e.node, key)
	return value != nil && !isNull(value)
}

// Path resolves the name of a file that the entry names. A relative name starts at the manifest's directory.
func (e *Entry) Path(name string) string {
	if name = filepath.FromSlash(strings.ReplaceAll(name, `\`, "/")); filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(filepath.Dir(e.file), name)
}

// ReadFile reads a file that the entry names.
func (e *Entry) ReadFile(name string) ([]byte, error) {
	return readRegular(e.Path(name), maxAssetBytes)
}

// NormalizeText removes Windows line ends, so that text is the same in every checkout.
func NormalizeText(text []byte) []byte {
	return bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
}

// Manifest is the content of a set of files.
type Manifest struct {
	Entries  []*Entry
	Problems Problems
	// Incomplete means that entries may be missing because of Problems, so references cannot be checked.
	Incomplete bool
	// Empty means that no section has a value, not even an empty list.
	Empty bool
}

// Read reads and decodes all files. It continues after a problem.
func Read(o Options, sections []Section) *Manifest {
	m := &Manifest{Empty: true}
	p := &parser{problems: &m.Problems}
	vars := newVariables(p, o)
	documents := p.readAll(o)
	if m.Incomplete = p.failed; m.Incomplete {
		return m
	}
	for _, doc := range documents {
		if _, defaults := member(doc.root, variablesKey); defaults != nil {
			vars.declare(doc.file, defaults)
		}
	}
	for _, doc := range documents {
		m.decode(&decoder{file: doc.file, problems: &m.Problems, variables: vars}, doc.root, sections)
	}
	if len(m.Problems) == 0 { // a variable may be used in a part that was not decoded
		vars.reportUnused()
	}
	return m
}

// anchorPrefix starts top-level keys that only hold YAML anchors.
const anchorPrefix = "x-"

func (m *Manifest) decode(d *decoder, root *yaml.Node, sections []Section) {
	names := []string{variablesKey}
	for _, s := range sections {
		names = append(names, s.Name)
	}
	if root.Kind != yaml.MappingNode {
		d.fail(root, "a document must be a mapping with the keys %s", strings.Join(names, ", "))
		m.Incomplete = true
		return
	}
	for key, value := range members(root) {
		at := slices.IndexFunc(sections, func(s Section) bool { return s.Name == key.Value })
		switch {
		case key.Value == variablesKey, strings.HasPrefix(key.Value, anchorPrefix):
		case at < 0:
			d.unknownKey(key, names)
			m.Incomplete = true
		case isNull(value):
		case sections[at].Single:
			m.Empty = false
			m.add(d, sections[at], value)
		case value.Kind != yaml.SequenceNode:
			d.wrongType(value, key.Value, "a list")
			m.Incomplete = true
		default:
			m.Empty = false
			for _, item := range value.Content {
				m.add(d, sections[at], item)
			}
		}
	}
}

func (m *Manifest) add(d *decoder, s Section, n *yaml.Node) {
	before, v := len(m.Problems), reflect.New(s.Type)
	d.value(n, v.Elem(), field{name: "an entry of " + s.Name})
	m.Entries = append(m.Entries, &Entry{
		Section: s.Name, Value: v.Interface(), Invalid: len(m.Problems) > before, file: d.file, node: n,
	})
}
