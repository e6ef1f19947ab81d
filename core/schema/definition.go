package schema

import (
	"fmt"
	"slices"
)

// Type is a schema language, as Confluent's API names it.
type Type string

// The schema languages.
const (
	Avro     Type = "AVRO"
	Protobuf Type = "PROTOBUF"
	JSON     Type = "JSON"
)

// Limits of one schema.
const (
	MaxTextBytes   = 1 << 20
	maxSourceBytes = 4 << 20 // with everything that it references
	MaxReferences  = 100     // direct and indirect
)

// Reference binds a name that a schema uses to a registered version of a subject.
type Reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

// Definition is a schema as it is registered.
type Definition struct {
	Type       Type        `json:"schemaType,omitempty"` // empty means Avro
	Text       string      `json:"schema,omitempty"`
	References []Reference `json:"references,omitempty"`
}

// Language returns Type, or its default.
func (d Definition) Language() Type {
	if d.Type == "" {
		return Avro
	}
	return d.Type
}

// Import is the text of a referenced schema.
type Import struct {
	Name string `json:"name"`
	Text string `json:"text"`
}

// Source is everything that Compile needs.
type Source struct {
	Definition
	Imports []Import `json:"imports,omitempty"` // each after those that it references
	// Registered is Schema.Registered of an earlier compilation. It takes precedence over Text.
	Registered string `json:"registered,omitempty"`
}

// Size is the length of all texts.
func (s *Source) Size() int {
	size := len(s.Text) + len(s.Registered)
	for _, i := range s.Imports {
		size += len(i.Text)
	}
	return size
}

// Resolve collects the schemas that d references, directly or not. Errors of lookup are wrapped.
func Resolve(d Definition, lookup func(Reference) (Definition, error)) (Source, error) {
	r := resolver{source: Source{Definition: d}, lookup: lookup, seen: map[Reference]bool{}}
	err := r.add(d.References, nil)
	return r.source, err
}

type resolver struct {
	source Source
	lookup func(Reference) (Definition, error)
	seen   map[Reference]bool
}

func (r *resolver) add(references, path []Reference) error {
	for _, ref := range references {
		if slices.Contains(path, ref) {
			return fmt.Errorf("reference %.255q is cyclic; remove the cycle", ref.Name)
		}
		if r.seen[ref] {
			continue
		}
		if r.seen[ref] = true; len(r.seen) > MaxReferences || len(references) > MaxReferences {
			return fmt.Errorf("it has more than %d direct and indirect references; merge some of them", MaxReferences)
		}
		d, err := r.lookup(ref)
		if err != nil {
			return fmt.Errorf("reference %.255q: %w", ref.Name, err)
		}
		if d.Language() != r.source.Language() {
			return fmt.Errorf("reference %.255q is of type %s; reference a %s schema",
				ref.Name, d.Language(), r.source.Language())
		}
		if err := r.add(d.References, append(path, ref)); err != nil {
			return err
		}
		if r.source.Imports = append(r.source.Imports, Import{ref.Name, d.Text}); r.source.Size() > maxSourceBytes {
			return fmt.Errorf("it is larger than %d bytes with its references; split it", maxSourceBytes)
		}
	}
	return nil
}
