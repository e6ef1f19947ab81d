package manifest

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// document is a YAML document without aliases, merge keys and duplicate keys.
type document struct {
	file string
	root *yaml.Node
}

// parser turns text into documents. Its limits cover all files together.
type parser struct {
	problems     *Problems
	failed       bool // some text was not parsed
	exhausted    bool // a limit was reached
	nodes, bytes int
}

func (p *parser) fail(at Position, format string, args ...any) {
	p.failed = true
	p.problems.Add(at, format, args...)
}

// parse returns the documents of a file that are not empty. readErr is the error of reading the file.
func (p *parser) parse(file string, text []byte, readErr error) (documents []document) {
	if readErr != nil {
		p.fail(Position{File: file}, "cannot read the file: %v", readErr)
		return nil
	}
	text = bytes.ReplaceAll(text, []byte("\n\ufeff"), []byte("\n")) // in concatenated files
	d := yaml.NewDecoder(bytes.NewReader(text))
	for !p.exhausted {
		var doc yaml.Node
		if err := d.Decode(&doc); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			p.syntaxError(file, text, err)
			break
		}
		if root := p.expand(file, doc.Content[0], 0); !isNull(root) {
			documents = append(documents, document{file, root})
		}
	}
	return documents
}

var (
	syntaxLine = regexp.MustCompile(`(?s)^yaml: (?:line (\d+): )?(.*)$`)
	// flowVariable matches an unquoted variable inside braces or brackets.
	flowVariable = regexp.MustCompile(`(?m)(^|\s)[{\[][^"'\n]*\$\{`)
)

func (p *parser) syntaxError(file string, text []byte, err error) {
	at, message := Position{file, 1}, err.Error()
	if parts := syntaxLine.FindStringSubmatch(message); parts != nil {
		message = parts[2]
		if line, err := strconv.Atoi(parts[1]); err == nil {
			at.Line = line
		} else if offset := unlocatedFault(text, message); offset >= 0 {
			at.Line += bytes.Count(text[:offset], []byte("\n"))
		}
	}
	if found := flowVariable.FindIndex(text); found != nil && strings.Contains(message, "expected ','") {
		at.Line = 1 + bytes.Count(text[:found[1]], []byte("\n"))
		message += `; inside { } and [ ], write a variable in quotes: "${NAME}"`
	}
	if strings.Contains(message, "cannot start any token") {
		message += "; indent with spaces instead of tabs, and quote values that start with a symbol"
	}
	if before, _, found := bytes.Cut(text, []byte("\u00a0")); found { // it is invisible, and comes with text from web pages
		message += fmt.Sprintf("; line %d has a no-break space, which YAML does not treat as a space", 1+bytes.Count(before, []byte("\n")))
	}
	if strings.Contains(message, "UTF-8") {
		message += "; save the file as UTF-8"
	}
	p.fail(at, "invalid YAML: %s", message)
}

// unlocatedFault returns the offset of a fault for which the YAML library gives no line, or -1.
func unlocatedFault(text []byte, message string) int {
	if rest, ok := strings.CutPrefix(message, "unknown anchor '"); ok {
		name, _, _ := strings.Cut(rest, "'")
		return bytes.Index(text, []byte("*"+name))
	}
	return bytes.IndexFunc(text, func(r rune) bool {
		return r == utf8.RuneError || unicode.IsControl(r) && !unicode.IsSpace(r)
	})
}

// spend counts text against maxBytes, and reports whether all limits still hold.
func (p *parser) spend(at Position, size int) bool {
	if p.bytes += size; !p.exhausted && (p.bytes > maxBytes || p.nodes > maxNodes) {
		p.exhausted = true
		p.fail(at, "the manifests expand to more than %d values or %d MiB; use fewer aliases or variables", maxNodes, maxBytes>>20)
	}
	return !p.exhausted
}

// expand returns n with its aliases and merge keys resolved. It shares scalars with n.
func (p *parser) expand(file string, n *yaml.Node, depth int) *yaml.Node {
	at := Position{file, n.Line}
	if p.nodes++; depth > maxDepth && !p.exhausted {
		p.exhausted = true
		p.fail(at, "values are nested more than %d levels deep, or an alias refers to itself", maxDepth)
	}
	if !p.spend(at, len(n.Value)) {
		return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null", Line: n.Line}
	}
	if n.Style&yaml.TaggedStyle != 0 && !strings.HasPrefix(n.ShortTag(), "!!") {
		p.problems.Add(at, "the tag %.64q is not supported; put the value in quotes", n.Tag)
	}
	switch n.Kind {
	case yaml.AliasNode:
		return p.expand(file, n.Alias, depth+1)
	case yaml.MappingNode:
		return p.expandMapping(file, n, depth)
	case yaml.SequenceNode:
		list := &yaml.Node{Kind: n.Kind, Line: n.Line}
		for _, item := range n.Content {
			if !isNull(item) || item.Value != "" { // a dash without a value is ignored, as in --file
				list.Content = append(list.Content, p.expand(file, item, depth+1))
			}
		}
		return list
	}
	return n
}

func (p *parser) expandMapping(file string, n *yaml.Node, depth int) *yaml.Node {
	mapping, lines := &yaml.Node{Kind: n.Kind, Line: n.Line}, map[string]int{}
	var merged []*yaml.Node
	for key, value := range members(n) {
		key, value = p.expand(file, key, depth+1), p.expand(file, value, depth+1)
		switch first, duplicate := lines[key.Value]; {
		case p.exhausted:
			return mapping
		case key.Kind != yaml.ScalarNode:
			p.fail(Position{file, key.Line}, "a key must be text")
		case key.ShortTag() == "!!merge" && value.Kind == yaml.SequenceNode:
			merged = append(merged, value.Content...)
		case key.ShortTag() == "!!merge":
			merged = append(merged, value)
		case duplicate && depth == 0 && value.Kind == yaml.SequenceNode:
			p.fail(Position{file, key.Line}, "the section %.64q is already on line %d; merge them, or put a line with --- between them",
				key.Value, first)
		case duplicate:
			p.fail(Position{file, key.Line}, "the key %.64q is already on line %d; remove or merge one of them", key.Value, first)
		default:
			lines[key.Value], mapping.Content = key.Line, append(mapping.Content, key, value)
		}
	}
	for _, source := range merged {
		if source.Kind != yaml.MappingNode {
			p.fail(Position{file, source.Line}, "<< needs a mapping or a list of mappings")
		}
		for key, value := range members(source) {
			if _, overridden := lines[key.Value]; !overridden {
				lines[key.Value], mapping.Content = key.Line, append(mapping.Content, key, value)
			}
		}
	}
	return mapping
}

func isNull(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.ShortTag() == "!!null" }

// members yields the keys and values of a mapping, and nothing for another node.
func members(n *yaml.Node) iter.Seq2[*yaml.Node, *yaml.Node] {
	return func(yield func(key, value *yaml.Node) bool) {
		for i := 0; n.Kind == yaml.MappingNode && i+1 < len(n.Content); i += 2 {
			if !yield(n.Content[i], n.Content[i+1]) {
				return
			}
		}
	}
}

// member returns nil nodes if n lacks the key.
func member(n *yaml.Node, name string) (key, value *yaml.Node) {
	for key, value := range members(n) {
		if key.Value == name {
			return key, value
		}
	}
	return nil, nil
}
