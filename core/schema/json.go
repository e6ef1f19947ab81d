package schema

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/wasmill/wasmill/core/schema/workmem"
)

// rootURL names the schema itself. Nothing is ever loaded from an address.
const rootURL = "schema:///wasmill-schema.json"

type jsonFormat struct {
	source     Source
	root       *jsonschema.Schema // to look at, not to validate with
	patterns   patternSet
	bytes      int       // that root retains, without patterns
	validators sync.Pool // of *validator
}

func compileJSON(m *workmem.Meter, source Source) (*Schema, error) {
	s, err := jsonForms(m, source.Text)
	if err != nil {
		return nil, err
	}
	f := &jsonFormat{source: source, patterns: patternSet{byText: map[string]*pattern{}}}
	graph, err := f.compile(m)
	if err != nil && s.Text[0] == '{' {
		return nil, unusable{err}
	} else if err != nil {
		return nil, err
	}
	acyclic := map[*jsonschema.Schema]bool{}
	for _, sub := range graph.all {
		if !isAcyclic(sub, acyclic) {
			return nil, unusable{fmt.Errorf("%.255s refers to itself without descending into the value; remove the cycle",
				shortLocation(sub.Location))}
		}
	}
	f.root, f.bytes, f.patterns.sealed = graph.root, graph.bytes, true
	s.format, s.identity, s.bytes = f, []byte(s.Normalized), f.bytes+f.patterns.kept
	return s, nil
}

// jsonGraph is the result of one compilation.
type jsonGraph struct {
	root  subschema
	all   []subschema // that have keywords, except those that are only a $ref of draft 7 or earlier
	bytes int         // that it retains, without patterns
}

// compile makes a new graph on each call. All graphs share f.patterns.
func (f *jsonFormat) compile(m *workmem.Meter) (*jsonGraph, error) {
	const maxSubschemas = 10_000 // with references, of which one can be loaded under many addresses
	g, c, loader := new(jsonGraph), jsonschema.NewCompiler(), &importLoader{imports: f.source.Imports, memory: m}
	c.DefaultDraft(jsonschema.Draft7)
	c.UseLoader(loader)
	c.UseRegexpEngine(func(text string) (jsonschema.Regexp, error) { return f.patterns.add(m, text) })
	c.AssertVocabs()
	c.RegisterVocabulary(&jsonschema.Vocabulary{ // it has no keywords, but is shown every subschema
		URL: "schema:///subschemas",
		Compile: func(ctx *jsonschema.CompilerContext, _ map[string]any) (jsonschema.SchemaExt, error) {
			if g.all = append(g.all, ctx.Enqueue(nil)); len(g.all) > maxSubschemas {
				return nil, fmt.Errorf("it has more than %d subschemas; simplify it", maxSubschemas)
			}
			return nil, nil
		},
	})
	doc, err := loader.parse(rootURL, f.source.Text)
	if err == nil {
		err = c.AddResource(rootURL, doc)
	}
	if err == nil {
		g.root, err = c.Compile(rootURL)
	}
	if err != nil {
		return nil, abridged(err)
	}
	g.bytes = loader.kept
	return g, nil
}

// abridged shortens the list of a schema's violations of its metaschema, which can have one for each value.
func abridged(err error) error {
	left := 32
	var prune func(e *jsonschema.ValidationError)
	prune = func(e *jsonschema.ValidationError) {
		for i, cause := range e.Causes {
			if left--; left < 0 {
				e.Causes = e.Causes[:i]
				return
			}
			prune(cause)
		}
	}
	if invalid, ok := errors.AsType[*jsonschema.SchemaValidationError](err); ok {
		if violations, ok := errors.AsType[*jsonschema.ValidationError](invalid.Err); ok {
			prune(violations)
		}
	}
	return fmt.Errorf("%.4000s", err.Error()) // a stored schema keeps its flaw, and the error has parts of the document
}

// importLoader resolves $ref and $schema to references only.
type importLoader struct {
	imports []Import
	memory  *workmem.Meter
	kept    int // see documentCost
}

func (l *importLoader) Load(url string) (any, error) {
	var best *Import
	for i, candidate := range l.imports {
		name := strings.TrimPrefix(candidate.Name, "./")
		if (url == name || strings.HasSuffix(url, "/"+name)) && (best == nil || len(candidate.Name) >= len(best.Name)) {
			best = &l.imports[i]
		}
	}
	if best == nil {
		return nil, errors.New("it is not a reference of the schema; register it and list it in references")
	}
	return l.parse(url, best.Text)
}

func (l *importLoader) parse(url, text string) (any, error) {
	cost, err := costOfDocument(l.memory, url, text)
	if err == nil {
		err = l.memory.Charge(cost.kept + cost.transient)
	}
	if err != nil {
		return nil, err
	}
	l.kept += cost.kept
	return jsonschema.UnmarshalJSON(strings.NewReader(text))
}

// isAcyclic reports whether no chain of subschemas that apply to the same value returns to its start.
func isAcyclic(s *jsonschema.Schema, known map[*jsonschema.Schema]bool) bool {
	if acyclic, seen := known[s]; seen || s == nil {
		return acyclic || !seen
	}
	known[s] = false
	known[s] = !slices.ContainsFunc(inPlace(s), func(sub *jsonschema.Schema) bool { return !isAcyclic(sub, known) })
	return known[s]
}

// inPlace returns subschemas that s applies to its own value. Some may be nil.
func inPlace(s subschema) []subschema {
	return slices.Concat(s.AllOf, s.AnyOf, s.OneOf, slices.Collect(maps.Values(s.DependentSchemas)),
		[]subschema{s.Ref, s.RecursiveRef, s.Not, s.If, s.Then, s.Else})
}

func shortLocation(url string) string { return strings.TrimPrefix(url, rootURL) }

func (f *jsonFormat) check(w *Scratch, payload []byte) error {
	if err := index(w.Meter, &w.made, payload); err != nil {
		return err
	}
	if !json.Valid(payload) || !utf8.Valid(payload) {
		return errNotJSON
	}
	// A validator counts as memory of the validation that uses it. The garbage collector takes idle ones from the pool.
	if err := w.Meter.Charge(treeCost(w.made.Root()) + validatorFactor*f.bytes + f.patterns.largest); err != nil {
		return err
	}
	v, ok := f.validators.Get().(*validator)
	if !ok {
		used := w.Meter.Used()
		w.Meter.Refund(f.bytes) // compile charges it again
		graph, err := f.compile(w.Meter)
		if w.Meter.Rewind(used); err != nil {
			return err
		}
		v = newValidator(graph)
	}
	defer f.validators.Put(v)
	return v.validate(w.Meter, w.made.Root().Tree(), len(w.made.Nodes))
}

var errNotJSON = errors.New("it is not valid JSON")

func (f *jsonFormat) appendJSON(m *workmem.Meter, dst, payload []byte) ([]byte, error) {
	if !json.Valid(payload) || !utf8.Valid(payload) {
		return dst, errNotJSON
	}
	if err := m.Charge(len(payload)); err != nil {
		return dst, err
	}
	return append(dst, payload...), nil
}

func (f *jsonFormat) encode(w *Scratch, dst, text, _ []byte) ([]byte, error) {
	if err := cmp.Or(w.Meter.Charge(len(text)), f.check(w, text)); err != nil {
		return dst, err
	}
	return append(dst, text...), nil
}

func (f *jsonFormat) create(_ *Scratch, dst, text []byte) ([]byte, error) {
	return append(dst, text...), nil
}
