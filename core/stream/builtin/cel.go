package builtin

import (
	"regexp"
	"strings"
)

func cel(t *Traits, s settings) {
	t.Role = Filters | MayRoute
	t.test(celOperands, s)
}

// A token of CEL is a string, or else a name with its members. A last member before a parenthesis is a method, and brackets
// count only around a literal.
var (
	celToken = regexp.MustCompile(stringLiteral + `|[\w.]+(?:\[(?:` + stringLiteral + `|\d+)\][\w.]*)*\(?`)
	celIndex = regexp.MustCompile(`\[\d+\]`)
	celMacro = regexp.MustCompile(`\.(all|exists|exists_one|filter|map)\($`)
)

// celOperands returns the operands of a condition that are the value or one of its fields.
func celOperands(condition string) (operands []string) {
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
