package resource

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/manifest"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/schemas"
	"github.com/wasmill/wasmill/core/schema"
)

// Schema is one version of a subject.
type Schema struct {
	Type       string          `json:"type,omitempty" enum:"avro protobuf json AVRO PROTOBUF JSON" doc:"Default: by the file's extension, or avro."`
	File       string          `json:"file,omitempty" doc:"A file with the schema, relative to this manifest."`
	Inline     json.RawMessage `json:"schema,omitempty" manifest:"literal" doc:"The schema as text, or as YAML for Avro and JSON Schema."`
	References []Reference     `json:"references,omitempty"`
	Unchecked  bool            `json:"unchecked,omitempty" doc:"Register this version without a compatibility check."`

	subject, text string
}

// Reference binds a name that a schema imports to a version of a subject.
type Reference struct {
	Name    string `json:"name" manifest:"required"`
	Subject string `json:"subject" manifest:"required"`
	Version int    `json:"version,omitempty" doc:"Counts the versions of a declared subject from 1. Default: the current one."`

	target *Schema
}

// registration is where a version is in one registry.
type registration struct {
	Version int `json:"version"`
	ID      int `json:"id"`
}

var schemaExtensions = map[string]string{"avro": ".avsc", "protobuf": ".proto", "json": ".json"}

func (s *Schema) load(r *Report, path string) {
	if s.Type = strings.ToLower(s.Type); !r.exactlyOne(path, "schema and file", s.Inline != nil, s.File != "") {
		return
	}
	if s.File == "" {
		if s.Type = cmp.Or(s.Type, "avro"); json.Unmarshal(s.Inline, &s.text) != nil {
			s.text = string(s.Inline)
		}
		return
	}
	data, _ := r.readFile(path, s.File)
	s.text = string(manifest.NormalizeText(data))
	for language, extension := range schemaExtensions {
		if strings.EqualFold(filepath.Ext(s.File), extension) {
			s.Type = cmp.Or(s.Type, language)
		}
	}
	if s.Type == "" {
		r.Problem(path+"file", "the schema type of %s is unknown; set type to avro, protobuf or json", s.File)
	}
}

// definition returns the version with the reference numbers of a cluster.
func (s *Schema) definition(ctx context.Context, c *Cluster) (schema.Definition, error) {
	d := schema.Definition{Type: schema.Type(strings.ToUpper(s.Type)), Text: s.text}
	for _, ref := range s.References {
		if ref.target == nil {
			return d, errUnregistered
		}
		at, err := ref.target.locate(ctx, c)
		if err != nil {
			return d, err
		}
		d.References = append(d.References, schema.Reference{Name: ref.Name, Subject: ref.Subject, Version: at.Version})
	}
	return d, nil
}

// locate finds the version in a cluster, or returns errUnregistered. The registry decides which texts are equivalent.
func (s *Schema) locate(ctx context.Context, c *Cluster) (at registration, err error) {
	if at, known := c.schemas[s]; known {
		return at, nil
	}
	d, err := s.definition(ctx, c)
	if err != nil {
		return at, err
	}
	if live, exists := c.live[KindSchema][s.subject].(*Subject); exists {
		for _, v := range slices.Backward(live.versions()) {
			if v.Type == s.Type && v.text == s.text && slices.EqualFunc(v.References, d.References, sameReference) {
				return c.schemas[v], nil
			}
		}
	}
	err = c.registry.Do(ctx, http.MethodPost, schemas.SubjectPath(s.subject), d, &at)
	if errors.Is(err, schemas.ErrNotInRegistry) {
		return at, errUnregistered
	}
	if err == nil {
		c.schemas[s] = at
	}
	return at, err
}

func sameReference(live Reference, r schema.Reference) bool {
	return live.Name == r.Name && live.Subject == r.Subject && live.Version == r.Version
}

func (s *Schema) register(ctx context.Context, c *Cluster) error {
	d, err := s.definition(ctx, c)
	if err != nil {
		return err
	}
	return c.registry.Do(ctx, http.MethodPost, schemas.SubjectPath(s.subject)+"/versions", d, new(any))
}

// compatibleWith checks a live version against earlier ones at the subject's current level.
func (s *Schema) compatibleWith(ctx context.Context, c *Cluster, earlier []*Schema) (bool, error) {
	for _, other := range earlier {
		d, err := s.definition(ctx, c)
		if err != nil {
			return false, fmt.Errorf("subject %s: %w", s.subject, err)
		}
		var result struct {
			Compatible bool `json:"is_compatible"`
		}
		path := fmt.Sprintf("/compatibility%s/versions/%d", schemas.SubjectPath(s.subject), c.schemas[other].Version)
		if err := c.registry.Do(ctx, http.MethodPost, path, d, &result); err != nil || !result.Compatible {
			if _, refused := registryRefusal(err); refused {
				return false, nil
			}
			return false, err
		}
	}
	return true, nil
}
