package schema

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
	"github.com/wasmill/wasmill/core/schema/workmem"
)

// validatorFactor is the memory of a validator relative to that of its graph. Each subschema gets a guard.
const validatorFactor = 2

// validator is a compiled schema that counts the work and the memory of one validation, which can be exponential. It is
// not safe for concurrent use.
type validator struct {
	root        subschema
	unevaluated bool // the library tracks which children of a value have been evaluated

	memory *workmem.Meter
	steps  int // left
}

// newValidator changes the subschemas of g.
func newValidator(g *jsonGraph) *validator {
	v, seen := &validator{root: g.root}, map[subschema]bool{nil: true}
	for _, s := range g.all {
		v.countSteps(s)
	}
	for next := append(g.all, g.root); len(next) > 0; next = next[1:] {
		if s := next[0]; !seen[s] {
			seen[s], next = true, append(next, applied(s)...)
			v.guard(s)
		}
	}
	return v
}

// applied returns the subschemas that s applies to its value or to a part of it. Some may be nil.
func applied(s subschema) []subschema {
	all := slices.Concat(inPlace(s), s.PrefixItems,
		slices.Collect(maps.Values(s.Properties)), slices.Collect(maps.Values(s.PatternProperties)),
		[]subschema{s.PropertyNames, s.UnevaluatedProperties, s.Contains, s.Items2020, s.UnevaluatedItems})
	if s.DynamicRef != nil {
		all = append(all, s.DynamicRef.Ref)
	}
	for _, keyword := range append(slices.Collect(maps.Values(s.Dependencies)), s.Items, s.AdditionalItems, s.AdditionalProperties) {
		switch sub := keyword.(type) {
		case subschema:
			all = append(all, sub)
		case []subschema:
			all = append(all, sub...)
		}
	}
	return all
}

// countSteps counts each use of a subschema whose type, const and enum match. The library checks the format next.
func (v *validator) countSteps(s subschema) {
	cost, own := 1+len(s.AllOf)+len(s.AnyOf)+len(s.OneOf), jsonschema.Format{Validate: func(any) error { return nil }}
	if s.Format != nil {
		own = *s.Format
	}
	if own.Name == "regex" {
		own.Validate = v.checkPattern
	}
	s.Format = &jsonschema.Format{Name: own.Name, Validate: func(value any) error {
		if v.steps -= cost + childCount(value); v.steps < 0 {
			panic(errAmbiguous) // validate recovers; an error would only fail one branch
		}
		return own.Validate(value)
	}}
}

func childCount(value any) int {
	switch children := value.(type) {
	case []any:
		return len(children)
	case map[string]any:
		return len(children)
	}
	return 0
}

// checkPattern implements the format "regex" without compiling the value.
func (v *validator) checkPattern(value any) (err error) {
	if text, ok := value.(string); ok {
		_, err = parsePattern(v.memory, text)
	}
	return err
}

// guard applies a subschema and charges the memory for that. The library keeps a tree of all errors with their details
// until the validation ends. A guard reduces the tree of its subschema to one shared error.
type guard struct {
	validator  *validator
	keywords   jsonschema.Schema
	bytes      int                                    // of one application
	childBytes int                                    // more for each element or member of the value
	violations map[string]*jsonschema.ValidationError // by keyword
}

// violation is the kind of the errors that guards return.
type violation struct {
	jsonschema.ErrorKind // nil, because the library's message would quote the value
	keyword              string
	field                string // that is missing or not allowed, in the latest violation
}

// positionBytes is the memory with which the library tracks one element or member of a value.
const positionBytes = 128

// guard moves the keywords of s into a guard, which becomes its only keyword. Dynamic references find s through private
// fields of the library, so s must keep its address, those fields and its anchors.
func (v *validator) guard(s subschema) {
	const nameBytes = growth * 16 // in a list of missing or additional properties
	g := &guard{validator: v, keywords: *s, bytes: frameBytes + nameBytes*len(s.Required)}
	for _, names := range s.DependentRequired {
		g.bytes += errorCost(jsondoc.MaxDepth) + nameBytes*len(names)
	}
	for _, dependency := range s.Dependencies {
		names, _ := dependency.([]string)
		g.bytes += errorCost(jsondoc.MaxDepth) + nameBytes*len(names)
	}
	if s.UniqueItems {
		g.childBytes = positionBytes
	} else if s.AdditionalProperties == false || s.Contains != nil {
		g.childBytes = nameBytes
	}
	v.unevaluated = v.unevaluated || s.UnevaluatedItems != nil || s.UnevaluatedProperties != nil

	for _, field := range reflect.ValueOf(s).Elem().Fields() {
		if field.CanSet() {
			field.SetZero()
		}
	}
	s.Location, s.RecursiveAnchor, s.DynamicAnchor = g.keywords.Location, g.keywords.RecursiveAnchor, g.keywords.DynamicAnchor
	s.DraftVersion, s.Extensions = 6, []jsonschema.SchemaExt{g} // for any other draft, the library copies each string
}

func (g *guard) Validate(ctx *jsonschema.ValidatorContext, value any) {
	const pointerBytes = growth * 8 // in the caller's list of errors
	v, childBytes := g.validator, g.childBytes
	if v.unevaluated {
		childBytes += positionBytes
	}
	used := v.memory.Used()
	v.charge(g.bytes + childBytes*childCount(value))
	err := ctx.Validate(&g.keywords, value, nil)
	if v.memory.Rewind(used); err != nil {
		v.charge(pointerBytes)
		ctx.AddErr(g.reduce(firstCause(err)))
	}
}

func (v *validator) charge(bytes int) {
	if err := v.memory.Charge(bytes); err != nil {
		panic(err) // validate recovers, and the meter reports it
	}
}

func (g *guard) reduce(e *jsonschema.ValidationError) *jsonschema.ValidationError {
	keyword := ""
	switch failed := e.ErrorKind.(type) {
	case violation: // of another guard
		return e
	case nil: // under "if" or "not"
	default:
		keyword = strings.Join(failed.KeywordPath(), "/")
	}
	if g.violations[keyword] == nil {
		if g.violations == nil {
			g.violations = map[string]*jsonschema.ValidationError{}
		}
		g.violations[keyword] = &jsonschema.ValidationError{SchemaURL: g.keywords.Location, ErrorKind: violation{keyword: keyword}}
	}
	if field, named := g.fieldOf(e.ErrorKind); named {
		g.violations[keyword].ErrorKind = violation{keyword: keyword, field: fmt.Sprintf("%.64q", field)}
	}
	return g.violations[keyword]
}

// fieldOf returns the field that an object lacks or may not have. It omits keys that patterns describe, which are data.
func (g *guard) fieldOf(failed jsonschema.ErrorKind) (_ string, named bool) {
	switch failed := failed.(type) {
	case *kind.Required:
		return slices.Min(failed.Missing), true
	case *kind.AdditionalProperties:
		return slices.Min(failed.Properties), len(g.keywords.PatternProperties) == 0
	}
	return "", false
}

func firstCause(err error) *jsonschema.ValidationError {
	e, _ := errors.AsType[*jsonschema.ValidationError](err) // the library returns no other type
	for len(e.Causes) > 0 {
		e = e.Causes[0]
	}
	return e
}

// validate checks a document that has a number of values.
func (v *validator) validate(m *workmem.Meter, document any, values int) (err error) {
	defer func() {
		if v.memory = nil; recover() != nil {
			err = errAmbiguous
		}
	}()
	v.memory, v.steps = m, min(2_000_000, 20_000+200*values)
	if err = v.root.Validate(document); err == nil {
		return nil
	}
	invalid := firstCause(err)
	where := shortLocation(invalid.SchemaURL)
	failed, _ := invalid.ErrorKind.(violation)
	if failed.keyword != "" {
		where += "/" + failed.keyword
	}
	if failed.field != "" {
		return fmt.Errorf("it violates %.255s of the schema at field %s", where, failed.field)
	}
	return fmt.Errorf("it violates %.255s of the schema", where)
}
