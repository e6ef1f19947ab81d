package builtin

import (
	"encoding/json"
	"regexp"
	"strings"

	"github.com/wasmill/wasmill/core/internal/schema"
)

// Conditions returns the conditions of the plugins filter, route and cel, and nil for any other.
func Conditions(plugin string, config []byte) []string {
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

// The patterns match a string, or else a name with its members. In CEL, a last member before a parenthesis is a method,
// and brackets count only around a literal.
const stringLiteral = `'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"`

var (
	conditionToken = regexp.MustCompile(stringLiteral + `|[^\s()\[\],=!<>'"]+(?:\[(?:\*?|` + stringLiteral + `)\][^\s()\[\],=!<>'"]*)*`)
	celToken       = regexp.MustCompile(stringLiteral + `|[\w.]+(?:\[(?:` + stringLiteral + `|\d+)\][\w.]*)*\(?`)
	celIndex       = regexp.MustCompile(`\[\d+\]`)
	celMacro       = regexp.MustCompile(`\.(all|exists|exists_one|filter|map)\($`)
)

// ValueOperands returns the operands of a condition that are the value or one of its fields.
func ValueOperands(plugin, condition string) (operands []string) {
	tokens := conditionToken
	if plugin == "cel" {
		tokens = celToken
	}
	lists, list := map[string]string{}, "" // what the variables of macros range over; that of the next token
	for _, token := range tokens.FindAllString(condition, -1) {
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
		if plugin == "cel" {
			token = celIndex.ReplaceAllString(token, "")
		}
		if macro {
			list = token
		}
		if token == "value" || strings.HasPrefix(token, "value.") || strings.HasPrefix(token, "value[") || strings.HasPrefix(token, "$") {
			operands = append(operands, token)
		}
	}
	return operands
}

// testsOnlyPresence reports whether a condition only asks if an operand exists or is null.
func testsOnlyPresence(condition, operand string) bool {
	quoted := regexp.QuoteMeta(operand)
	presence := regexp.MustCompile(quoted + `\s+exists\b|` + quoted + `\s*[=!]=\s*null\b|\bhas\(` + quoted + `\)`)
	return strings.Contains(condition, operand) && !strings.Contains(presence.ReplaceAllString(condition, ""), operand)
}

// conditionPaths returns the fields of the value that the conditions of a plugin test.
func conditionPaths(plugin string, config []byte) (paths []schema.Path) {
	for _, condition := range Conditions(plugin, config) {
		for _, operand := range ValueOperands(plugin, condition) {
			if path, err := schema.ParsePath(operand); err == nil && operand != "value" && operand != "$" {
				path.Readings = path.Readings[len(path.Readings)-1:] // the root is mandatory
				path.Compares = !testsOnlyPresence(condition, operand)
				paths = append(paths, path)
			}
		}
	}
	return paths
}
