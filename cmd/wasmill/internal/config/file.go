package config

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/textfile"
)

// readFile reads a YAML file into the text of each value. Whatever could mean something else than it says is a
// fault: unknown and repeated keys, further documents, values of another type.
func readFile(name string, known *pflag.FlagSet) (map[string]string, error) {
	content, err := textfile.Read(name)
	if err != nil {
		return nil, fmt.Errorf("configuration file: %w", err)
	}
	root, err := onlyDocument(content)
	if err != nil {
		return nil, fmt.Errorf("configuration file %s: %w", name, err)
	}
	values, faults := map[string]string{}, []error(nil)
	fault := func(n *yaml.Node, format string, args ...any) {
		faults = append(faults, fmt.Errorf("configuration file %s, line %d: %w", name, n.Line, fmt.Errorf(format, args...)))
	}
	for pair := range slices.Chunk(root.Content, 2) {
		key := pair[0].Value
		fl := known.Lookup(key)
		if fl == nil {
			fault(pair[0], "unknown key %q; valid keys are %s", key, strings.Join(keys(), ", "))
			continue
		}
		if _, repeated := values[key]; repeated {
			fault(pair[0], "%s is set twice; remove one entry", key)
			continue
		}
		text, err := scalarText(pair[1], fl.Value.Type())
		if err != nil {
			fault(pair[1], "%s: %w", key, err)
		}
		values[key] = text
	}
	return values, errors.Join(faults...)
}

// onlyDocument returns the mapping that the file is; an empty one for an empty file.
func onlyDocument(content []byte) (*yaml.Node, error) {
	d := yaml.NewDecoder(bytes.NewReader(content))
	var document, next yaml.Node
	if err := d.Decode(&document); errors.Is(err, io.EOF) {
		return &document, nil
	} else if err != nil {
		return nil, err
	}
	if err := d.Decode(&next); err == nil {
		return nil, fmt.Errorf("line %d: another document begins; only one is read, so merge them", next.Line)
	} else if !errors.Is(err, io.EOF) {
		return nil, err
	}
	root := document.Content[0]
	switch {
	case root.Kind == yaml.MappingNode:
		return root, nil
	case root.ShortTag() == "!!null":
		return &yaml.Node{}, nil
	}
	return nil, fmt.Errorf("line %d: expected lines such as log-level: debug", root.Line)
}

// scalarText returns what stands for a value of a flag's type, exactly as it is written. What YAML takes for
// another type is refused, and so is what only some of its readers do.
func scalarText(n *yaml.Node, kind string) (string, error) {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	if n.Kind == yaml.SequenceNode && kind == "list" {
		return listText(n)
	}
	if n.Kind == yaml.SequenceNode && kind == "listener" {
		return listenersText(n)
	}
	if n.Kind == yaml.MappingNode && kind == "listener" {
		return "", errors.New("must be a list of mappings; begin each listener with a dash")
	}
	if n.Kind != yaml.ScalarNode {
		return "", fmt.Errorf("must be one value, not a list or a mapping")
	}
	tag := n.ShortTag()
	switch {
	case tag == "!!null":
		return "", errors.New("has no value; give one, or remove the line for the default")
	case kind == "mode" || kind == "bool": // on and true mean the same, whichever type a parser gives them
		return n.Value, nil
	case tag == "!!int" && isPlainNumber(n.Value) && kind != "duration":
		return n.Value, nil
	case tag == "!!int" && kind == "duration":
		return "", fmt.Errorf("%s needs a unit, such as %ss", n.Value, n.Value)
	case kind == "int":
		return "", fmt.Errorf("%q is not a whole number in decimal digits without quotes", n.Value)
	case tag != "!!str" || n.Style == 0 && isSwitch(n.Value):
		return "", fmt.Errorf("%s is not a string in every YAML parser; put it in quotes to use it literally", n.Value)
	}
	return n.Value, nil
}

// listText joins the elements of a sequence with commas.
func listText(n *yaml.Node) (_ string, err error) {
	texts := make([]string, len(n.Content))
	for i, element := range n.Content {
		if texts[i], err = scalarText(element, "string"); err != nil {
			return "", fmt.Errorf("element %d: %w", i+1, err)
		}
	}
	return strings.Join(texts, ","), nil
}

// isPlainNumber reports that all readers take a number as the same: 010 is 8 to some, 1_0 is text to others.
func isPlainNumber(s string) bool {
	n, err := strconv.ParseInt(s, 10, 64)
	return err == nil && strconv.FormatInt(n, 10) == s
}

// isSwitch reports what YAML 1.1 takes as a boolean and YAML 1.2 as text.
func isSwitch(s string) bool {
	return slices.Contains([]string{"y", "n", "yes", "no", "on", "off"}, strings.ToLower(s))
}
