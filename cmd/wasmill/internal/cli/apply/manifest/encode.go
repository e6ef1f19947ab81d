package manifest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"
)

// Encode returns manifests that Read decodes to the given entries. A large section takes several files. The literal
// fields of the entries must be empty.
func Encode(s Section, entries []any) (files [][]byte, err error) {
	for _, entry := range entries {
		text, err := json.Marshal(entry)
		if err != nil {
			return nil, err
		}
		d := json.NewDecoder(bytes.NewReader(text))
		d.UseNumber()
		n, err := nextNode(d)
		if err != nil {
			return nil, err
		}
		if !s.Single {
			n = &yaml.Node{Kind: yaml.SequenceNode, Content: []*yaml.Node{n}}
		}
		var b bytes.Buffer
		enc := yaml.NewEncoder(&b)
		enc.SetIndent(2)
		if err := enc.Encode(map[string]*yaml.Node{s.Name: n}); err != nil {
			return nil, err
		}
		if err := enc.Close(); err != nil {
			return nil, err
		}
		if last := len(files) - 1; last >= 0 && len(files[last])+b.Len() <= MaxFileBytes {
			files[last] = append(files[last], bytes.TrimPrefix(b.Bytes(), []byte(s.Name+":\n"))...)
		} else {
			files = append(files, b.Bytes())
		}
	}
	return files, nil
}

// nextNode converts one JSON value, and keeps the order of its keys and the digits of its numbers.
func nextNode(d *json.Decoder) (*yaml.Node, error) {
	token, err := d.Token()
	if err != nil {
		return nil, err
	}
	switch token := token.(type) {
	case nil:
		return &yaml.Node{Kind: yaml.ScalarNode, Value: "null"}, nil
	case string:
		n := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: escape(token)}
		if token == "<<" || strings.ContainsFunc(token, unicode.IsControl) || escape(token) != token {
			n.Style = yaml.DoubleQuotedStyle
		}
		return n, nil
	case json.Delim:
		n := &yaml.Node{Kind: yaml.MappingNode}
		if token == '[' {
			n.Kind = yaml.SequenceNode
		}
		for d.More() {
			child, err := nextNode(d)
			if err != nil {
				return nil, err
			}
			n.Content = append(n.Content, child)
		}
		_, err = d.Token()
		return n, err
	}
	return &yaml.Node{Kind: yaml.ScalarNode, Value: fmt.Sprint(token)}, nil
}
