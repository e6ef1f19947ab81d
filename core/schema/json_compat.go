package schema

import (
	"fmt"
	"maps"
	"math/big"
	"reflect"
	"slices"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/wasmill/wasmill/core/schema/workmem"
)

type subschema = *jsonschema.Schema

// jsonComparison decides whether a reader accepts every value that a writer accepts. The question is too hard to answer
// in general, so a change that it cannot prove harmless is incompatible. As in Confluent's registry, a new required
// property is allowed if it has a default.
type jsonComparison struct {
	results map[[2]subschema]string // empty: compatible, or being compared
	order   [][2]subschema          // keys of results
	steps   int                     // left
	memory  *workmem.Meter
}

var (
	anything = &jsonschema.Schema{Bool: new(true)}
	nothing  = &jsonschema.Schema{Bool: new(false)}
)

func (f *jsonFormat) reads(m *workmem.Meter, writer format) []string {
	c := jsonComparison{results: map[[2]subschema]string{}, steps: 1_000_000, memory: m}
	other := writer.(*jsonFormat)
	c.charge(max(f.patterns.largest, other.patterns.largest))
	reason := c.compare(f.root, other.root)
	if c.steps < 0 {
		reason = "the schemas are too complex to compare"
	}
	if reason != "" {
		return []string{reason}
	}
	return nil
}

// pairBytes is the memory of one pair in a comparison.
const pairBytes = 96

// charge ends the comparison if there is no memory.
func (c *jsonComparison) charge(bytes int) {
	if c.memory.Charge(bytes) != nil {
		c.steps = -1
	}
}

func isNothing(s subschema) bool { return s.Bool != nil && !*s.Bool }

func refuse(r subschema, format string, args ...any) string {
	return fmt.Sprintf("at %.255s of the reader: %s", shortLocation(r.Location), fmt.Sprintf(format, args...))
}

// compare returns why r does not accept all values of w, or nothing.
func (c *jsonComparison) compare(r, w subschema) string {
	pair := [2]subschema{r, w}
	if c.steps--; c.steps < 0 {
		return "too complex"
	}
	if reason, seen := c.results[pair]; seen || r == anything || isNothing(w) {
		return reason
	}
	c.results[pair], c.order = "", append(c.order, pair)
	mark := len(c.order)
	frame := frameBytes + growth*16*(len(r.Properties)+len(w.Properties)+len(w.PatternProperties))
	c.charge(pairBytes + frame)
	reason := c.split(r, w)
	c.memory.Refund(frame)
	if c.charge(len(reason)); reason != "" { // later results may have assumed that this pair is compatible
		for _, later := range c.order[mark:] {
			if c.results[later] == "" {
				delete(c.results, later)
				c.memory.Refund(pairBytes)
			}
		}
		c.results[pair], c.order = reason, c.order[:mark]
	}
	return reason
}

// split tries r against w as a whole, then against the schemas that w is combined from.
func (c *jsonComparison) split(r, w subschema) string {
	reason := c.whole(r, w)
	if reason == "" {
		return ""
	}
	for _, part := range append(slices.Clip(w.AllOf), w.Ref) {
		if part != nil {
			if reason = c.compare(r, part); reason == "" {
				return ""
			}
		}
	}
	for _, branches := range [][]subschema{w.AnyOf, w.OneOf} {
		for i, branch := range branches {
			if reason = c.compare(r, branch); reason != "" {
				break
			} else if i == len(branches)-1 {
				return ""
			}
		}
	}
	return reason
}

func (c *jsonComparison) whole(r, w subschema) string {
	if isNothing(r) {
		return refuse(r, "it allows no value")
	}
	for _, check := range []func(r, w subschema) string{compareValues, compareBounds, c.object, c.array, c.combined} {
		if reason := check(r, w); reason != "" {
			return reason
		}
	}
	return ""
}

// allows reports whether values of s can have a type.
func allows(s subschema, name string) bool {
	return s.Types == nil || slices.ContainsFunc(s.Types.ToStrings(), func(t string) bool {
		return t == name || t == "number" && name == "integer"
	})
}

func valuesOf(s subschema) []any {
	switch {
	case s.Const != nil:
		return []any{*s.Const}
	case s.Enum != nil:
		return s.Enum.Values
	}
	return nil
}

func compareValues(r, w subschema) string {
	for _, name := range []string{"null", "boolean", "integer", "number", "string", "array", "object"} {
		if allows(w, name) && !allows(r, name) {
			return refuse(r, "type %s is not allowed", name)
		}
	}
	if valuesOf(r) != nil {
		allowed := map[string]bool{}
		for _, v := range valuesOf(r) {
			allowed[fmt.Sprintf("%T %#v", v, v)] = true
		}
		if valuesOf(w) == nil || slices.ContainsFunc(valuesOf(w), func(v any) bool {
			return !allowed[fmt.Sprintf("%T %#v", v, v)]
		}) {
			return refuse(r, "its enum or const allows fewer values")
		}
	}
	if allows(w, "string") && r.Pattern != nil && (w.Pattern == nil || w.Pattern.String() != r.Pattern.String()) {
		return refuse(r, "its pattern is new or different")
	}
	return ""
}

// narrows reports whether bound r excludes values that bound w allows. sign is 1 for a minimum and -1 for a maximum.
func narrows(r, w *big.Rat, sign int) bool { return r != nil && (w == nil || r.Cmp(w) == sign) }

func narrowsCount(r, w *int, sign int) bool {
	if r == nil || w == nil {
		return r != nil && (sign < 0 || *r > 0)
	}
	return (*r-*w)*sign > 0
}

func compareBounds(r, w subschema) string {
	number, text, array, object := allows(w, "integer"), allows(w, "string"), allows(w, "array"), allows(w, "object")
	for _, bound := range []struct {
		keyword  string
		narrower bool
	}{
		{"minimum", number && narrows(r.Minimum, w.Minimum, 1) && narrows(r.Minimum, w.ExclusiveMinimum, 1)},
		{"maximum", number && narrows(r.Maximum, w.Maximum, -1) && narrows(r.Maximum, w.ExclusiveMaximum, -1)},
		{"exclusiveMinimum", number && narrows(r.ExclusiveMinimum, w.ExclusiveMinimum, 1)},
		{"exclusiveMaximum", number && narrows(r.ExclusiveMaximum, w.ExclusiveMaximum, -1)},
		{"multipleOf", number && r.MultipleOf != nil &&
			(w.MultipleOf == nil || !new(big.Rat).Quo(w.MultipleOf, r.MultipleOf).IsInt())},
		{"minLength", text && narrowsCount(r.MinLength, w.MinLength, 1)},
		{"maxLength", text && narrowsCount(r.MaxLength, w.MaxLength, -1)},
		{"minItems", array && narrowsCount(r.MinItems, w.MinItems, 1)},
		{"maxItems", array && narrowsCount(r.MaxItems, w.MaxItems, -1)},
		{"minContains", array && narrowsCount(r.MinContains, w.MinContains, 1)},
		{"maxContains", array && narrowsCount(r.MaxContains, w.MaxContains, -1)},
		{"uniqueItems", array && r.UniqueItems && !w.UniqueItems},
		{"minProperties", object && narrowsCount(r.MinProperties, w.MinProperties, 1)},
		{"maxProperties", object && narrowsCount(r.MaxProperties, w.MaxProperties, -1)},
	} {
		if bound.narrower {
			return refuse(r, "%s is new or stricter", bound.keyword)
		}
	}
	return ""
}

// first returns the first keyword value that is a schema or a boolean; by default, anything.
func first(values ...any) subschema {
	for _, v := range values {
		if s, ok := v.(subschema); ok && s != nil {
			return s
		}
		if v == false {
			return nothing
		}
	}
	return anything
}

// propertySchemas returns the schemas that apply to a property.
func propertySchemas(s subschema, name string) (list []subschema) {
	if p := s.Properties[name]; p != nil {
		list = append(list, p)
	}
	for pattern, p := range s.PatternProperties {
		if pattern.MatchString(name) {
			list = append(list, p)
		}
	}
	if list == nil {
		return []subschema{first(s.AdditionalProperties)}
	}
	return list
}

func (c *jsonComparison) object(r, w subschema) string {
	if !allows(w, "object") {
		return ""
	}
	for _, name := range r.Required {
		if p := r.Properties[name]; !slices.Contains(w.Required, name) && (p == nil || p.Default == nil) {
			return refuse(r, "property %.255q is required and has no default", name)
		}
	}
	names := slices.AppendSeq(slices.Collect(maps.Keys(r.Properties)), maps.Keys(w.Properties))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		c.steps -= len(r.PatternProperties) + len(w.PatternProperties)
		for _, p := range propertySchemas(r, name) {
			written := propertySchemas(w, name)
			switch {
			case slices.ContainsFunc(written, func(q subschema) bool { return c.compare(p, q) == "" }):
			case p == nothing:
				return refuse(r, "property %.255q is not allowed", name)
			case written[0] == anything:
				return refuse(p, "the writer allows any value for this property, as it lacks additionalProperties: false")
			default:
				return c.compare(p, written[0])
			}
		}
	}
	return c.otherProperties(r, w)
}

func (c *jsonComparison) otherProperties(r, w subschema) string {
	others, written := first(r.AdditionalProperties), first(w.AdditionalProperties)
	if c.compare(others, written) != "" {
		return refuse(r, "additionalProperties is stricter")
	}
	patterns := map[string]subschema{}
	for pattern, p := range w.PatternProperties {
		patterns[pattern.String()] = p
	}
	for pattern, p := range r.PatternProperties {
		if c.compare(p, first(patterns[pattern.String()], written)) != "" {
			return refuse(r, "patternProperties is stricter")
		}
		delete(patterns, pattern.String())
	}
	for _, p := range patterns {
		if c.compare(others, p) != "" {
			return refuse(r, "one of the writer's patternProperties is not allowed")
		}
	}
	for name, needed := range r.DependentRequired {
		if !reflect.DeepEqual(needed, w.DependentRequired[name]) {
			return refuse(r, "dependentRequired is new or different")
		}
	}
	for name, dependency := range r.Dependencies {
		s, isSchema := dependency.(subschema)
		if isSchema && c.compare(s, first(w.Dependencies[name])) != "" ||
			!isSchema && !reflect.DeepEqual(dependency, w.Dependencies[name]) {
			return refuse(r, "dependencies is new or different")
		}
	}
	for name, s := range r.DependentSchemas {
		if c.compare(s, first(w.DependentSchemas[name])) != "" {
			return refuse(r, "dependentSchemas is stricter")
		}
	}
	return ""
}

// itemSchemas returns the schemas of the first elements, and that of all others.
func itemSchemas(s subschema) (prefix []subschema, rest subschema) {
	if tuple, ok := s.Items.([]subschema); ok {
		return tuple, first(s.AdditionalItems)
	}
	return s.PrefixItems, first(s.Items, s.Items2020)
}

func (c *jsonComparison) array(r, w subschema) string {
	at := func(s subschema, i int) subschema {
		prefix, rest := itemSchemas(s)
		if i < len(prefix) {
			return prefix[i]
		}
		return rest
	}
	read, _ := itemSchemas(r)
	written, _ := itemSchemas(w)
	for i := 0; i <= max(len(read), len(written)) && allows(w, "array"); i++ {
		if reason := c.compare(at(r, i), at(w, i)); reason != "" && at(r, i) == nothing {
			return refuse(r, "it allows fewer items")
		} else if reason != "" {
			return reason
		}
	}
	return ""
}

// combined checks the keywords of r that apply other schemas.
func (c *jsonComparison) combined(r, w subschema) string {
	for _, part := range append(slices.Clip(r.AllOf), first(r.Ref)) {
		if reason := c.compare(part, w); reason != "" {
			return reason
		}
	}
	for _, branches := range [][]subschema{r.AnyOf, r.OneOf} {
		if branches != nil && !c.covers(branches, w) {
			return refuse(r, "no branch of anyOf or oneOf accepts all of the writer's values")
		}
	}
	for _, pair := range [][2]subschema{
		{r.Then, w.Then}, {r.Else, w.Else}, {r.Contains, w.Contains}, {r.PropertyNames, w.PropertyNames},
		{r.UnevaluatedProperties, w.UnevaluatedProperties}, {r.UnevaluatedItems, w.UnevaluatedItems},
	} {
		if reason := c.compare(first(pair[0]), first(pair[1])); reason != "" {
			return reason
		}
	}
	if r.Not != nil && (w.Not == nil || c.compare(w.Not, r.Not) != "") {
		return refuse(r, "not is new or excludes more")
	}
	if r.If != nil && (w.If == nil || c.compare(r.If, w.If) != "" || c.compare(w.If, r.If) != "") {
		return refuse(r, "if is new or different")
	}
	return ""
}

// covers reports whether one of the branches accepts w, or one accepts each of w's own branches.
func (c *jsonComparison) covers(branches []subschema, w subschema) bool {
	uncovered := func(part subschema) bool {
		return !slices.ContainsFunc(branches, func(b subschema) bool { return c.compare(b, part) == "" })
	}
	return w.AnyOf != nil && !slices.ContainsFunc(w.AnyOf, uncovered) ||
		w.OneOf != nil && !slices.ContainsFunc(w.OneOf, uncovered) || !uncovered(w)
}
