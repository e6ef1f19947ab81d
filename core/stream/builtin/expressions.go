package builtin

import (
	"regexp"
	"strings"
)

// A token of compute, filter or route is a string, a number, a name with its members, or another character. This must agree
// with plugins/expr/src/lexer.rs, where a dash belongs to a word unless it comes first; see TestBrokerAndPluginAgreeOnOperands.
const (
	stringLiteral = `'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"`

	letter = `[^\x00-\x7f\pZ\x{85}]|[\w$@]`
	word   = `(?:` + letter + `)(?:` + letter + `|-)*`
	spaces = `[\s\v\pZ\x{85}]*`
	member = `\.` + spaces + word + `|\[` + spaces + `(?:\*|` + stringLiteral + `)?` + spaces + `\]`

	namePath = word + `(?:` + spaces + `(?:` + member + `))*`
)

var (
	token          = regexp.MustCompile(`(?s)` + stringLiteral + `|\d[\w.]*|` + namePath + `|[!-~]`)
	stringOrSpaces = regexp.MustCompile(`(?s)` + stringLiteral + `|[\s\v\pZ\x{85}]+`)
)

// pathEscapes turns a string of an expression into one of a path, where every backslash is an escape.
var pathEscapes = strings.NewReplacer(`\\`, `\\`, `\'`, `\'`, `\"`, `\"`, `\`, `\\`)

// tokens splits an expression. Paths lose their white space, and get the escapes of schema.ParsePath.
func tokens(expression string) []string {
	all := token.FindAllString(expression, -1)
	for i, t := range all {
		all[i] = stringOrSpaces.ReplaceAllStringFunc(t, func(part string) string {
			if isString(part) {
				return pathEscapes.Replace(part)
			}
			return ""
		})
	}
	return all
}

func isString(token string) bool { return token[0] == '\'' || token[0] == '"' }

func isWholeValue(token string) bool { return token == "value" || token == "$" }

func isValueOperand(token string) bool {
	return token == "value" || strings.HasPrefix(token, "value.") || strings.HasPrefix(token, "value[") || strings.HasPrefix(token, "$")
}
