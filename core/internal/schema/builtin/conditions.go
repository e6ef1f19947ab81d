package builtin

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/internal/schema"
)

// Conditions returns the conditions of the plugins filter, route and cel, the expressions of compute, and nil for any other.
func Conditions(plugin string, config []byte) []string {
	if plugin == "compute" {
		var s settings
		_ = json.Unmarshal(config, &s) // the plugin refuses a wrong configuration
		return computeExpressions(s)
	}
	var settings struct {
		Keep   string
		Routes []struct{ When string }
	}
	if plugin != "filter" && plugin != "route" && plugin != "cel" || json.Unmarshal(config, &settings) != nil {
		return nil
	}
	conditions := []string{settings.Keep}
	for _, r := range settings.Routes {
		conditions = append(conditions, r.When)
	}
	return conditions
}

const stringLiteral = `'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"`

// A token of CEL is a string, or else a name with its members. A last member before a parenthesis is a method, and brackets
// count only around a literal.
var (
	celToken = regexp.MustCompile(stringLiteral + `|[\w.]+(?:\[(?:` + stringLiteral + `|\d+)\][\w.]*)*\(?`)
	celIndex = regexp.MustCompile(`\[\d+\]`)
	celMacro = regexp.MustCompile(`\.(all|exists|exists_one|filter|map)\($`)
)

// ValueOperands returns the operands of a condition that are the value or one of its fields.
func ValueOperands(plugin, condition string) (operands []string) {
	if plugin != "cel" {
		return slices.DeleteFunc(tokens(condition), func(t string) bool { return !isValueOperand(t) })
	}
	lists, list := map[string]string{}, "" // what the variables of macros range over; that of the next token
	for _, token := range celToken.FindAllString(condition, -1) {
		if list != "" {
			lists[token], list = list, ""
			continue
		}
		macro := celMacro.MatchString(token)
		if strings.HasSuffix(token, "(") {
			token = token[:max(0, strings.LastIndexByte(token, '.'))]
		}
		if end := strings.IndexAny(token, ".["); end > 0 && lists[token[:end]] != "" {
			token = lists[token[:end]] + token[end:]
		}
		token = celIndex.ReplaceAllString(token, "")
		if macro {
			list = token
		}
		if isValueOperand(token) {
			operands = append(operands, token)
		}
	}
	return operands
}

// presenceTest matches a string, or else a test of whether an operand exists or is null.
var presenceTest = regexp.MustCompile(`(?s)` + stringLiteral + `|\bhas\(` + namePath + `\)|` + namePath + `(?:\s+exists|\s*[=!]=\s*null)\b`)

// comparedOperands returns the operands whose content a condition uses.
func comparedOperands(plugin, condition string) map[string]bool {
	rest := presenceTest.ReplaceAllStringFunc(condition, func(match string) string {
		if isString(match) {
			return match
		}
		return " true "
	})
	compared := map[string]bool{}
	for _, text := range ValueOperands(plugin, rest) {
		compared[text] = true
	}
	return compared
}

// conditionPaths returns the fields of the value that the conditions of a plugin test.
func conditionPaths(plugin string, config []byte) (paths []schema.Path) {
	for _, condition := range Conditions(plugin, config) {
		paths = append(paths, operandPaths(plugin, condition)...)
	}
	return paths
}

// operandPaths returns the fields of the value that one condition or expression reads.
func operandPaths(plugin, condition string) (paths []schema.Path) {
	compared := comparedOperands(plugin, condition)
	for _, operand := range ValueOperands(plugin, condition) {
		if path, err := schema.ParsePath(operand); err == nil && !isWholeValue(operand) {
			path.Readings = path.Readings[len(path.Readings)-1:] // the root is mandatory
			path.Compares = compared[operand]
			paths = append(paths, path)
		}
	}
	return paths
}
