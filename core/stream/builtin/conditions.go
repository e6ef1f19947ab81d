package builtin

import (
	"regexp"
	"slices"

	"github.com/wasmill/wasmill/core/schema"
)

// testsTombstones matches a condition that can be false for the tombstone of a row that has passed.
var testsTombstones = regexp.MustCompile(`\b(exists|null|headers|timestamp|partition)\b`)

// test notes the conditions and destinations of filter, route or cel, and returns the tokens of the conditions.
func (t *Traits) test(lex func(string) []string, s settings) (all []string) {
	conditions := []string{s.text("keep")}
	routes, _ := s["routes"].([]any)
	for _, route := range routes {
		route, _ := route.(map[string]any)
		conditions = append(conditions, settings(route).text("when"))
		t.routesTo(route, "to")
	}
	t.routesTo(s, "otherwise")
	t.IgnoresValues = true
	for _, condition := range conditions {
		found, _ := t.evaluate(lex, condition)
		all = append(all, found...)
	}
	if t.Tombstones != TombstonesDrop && slices.ContainsFunc(conditions, testsTombstones.MatchString) {
		t.Tombstones = TombstonesEvaluate
	}
	return all
}

var keyOperand = regexp.MustCompile(`\bkey\b`)

// evaluate notes what a condition or expression reads. It returns its tokens, and the part of t.Paths that it has added.
func (t *Traits) evaluate(lex func(string) []string, text string) ([]string, []schema.Path) {
	all, compared, first := lex(text), comparedOperands(lex, text), len(t.Paths)
	t.ReadsKey = t.ReadsKey || keyOperand.MatchString(text)
	for _, operand := range all {
		if !isValueOperand(operand) {
			continue
		}
		t.IgnoresValues = false
		if path, err := schema.ParsePath(operand); err == nil && !isWholeValue(operand) {
			t.Fields = append(t.Fields, path)
			path.Readings = path.Readings[len(path.Readings)-1:] // the root is mandatory
			path.Use, path.Compares = schema.Read, compared[operand]
			t.Paths = append(t.Paths, path)
		}
	}
	return all, t.Paths[first:]
}

// presenceTest matches a string, or else a test of whether an operand exists or is null.
var presenceTest = regexp.MustCompile(`(?s)` + stringLiteral + `|\bhas\(` + namePath + `\)|` + namePath + `(?:\s+exists|\s*[=!]=\s*null)\b`)

// comparedOperands returns the tokens whose content a condition uses.
func comparedOperands(lex func(string) []string, condition string) map[string]bool {
	rest := presenceTest.ReplaceAllStringFunc(condition, func(match string) string {
		if isString(match) {
			return match
		}
		return " true "
	})
	compared := map[string]bool{}
	for _, text := range lex(rest) {
		compared[text] = true
	}
	return compared
}

// testedMembers returns the operandMembers of some tokens, or nil if those have a regular expression or a replacement, whose cost
// has no useful bound.
func testedMembers(tokens, members []string) []string {
	isCostly := func(t string) bool {
		return slices.Contains([]string{"matches", "extract", "replace", "replaceRegex"}, t)
	}
	if len(members) == 0 || slices.ContainsFunc(tokens, isCostly) {
		return nil
	}
	return members
}
