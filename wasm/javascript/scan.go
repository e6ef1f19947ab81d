package javascript

import (
	"bytes"
	"slices"
)

// withoutText returns a script without its comments, and without the content of its strings, templates and regular
// expressions. It does not parse, so its cost is linear for any input. If it misses an accessor, the script throws an error
// that names the accessor.
func withoutText(script []byte) []byte {
	code := make([]byte, 0, len(script))
	var resumes []bool // for each open brace, whether a template continues after it
	for rest := script; len(rest) > 0; {
		c := rest[0]
		rest = rest[1:]
		inTemplate := c == '`'
		switch {
		case c == '/' && bytes.HasPrefix(rest, []byte("/")):
			_, rest, _ = bytes.Cut(rest, []byte("\n"))
			c = ' '
		case c == '/' && bytes.HasPrefix(rest, []byte("*")):
			_, rest, _ = bytes.Cut(rest[1:], []byte("*/"))
			c = ' '
		case c == '"' || c == '\'' || c == '/' && expectsOperand(code):
			rest, c = afterLiteral(rest, c), '"'
		case c == '{':
			resumes = append(resumes, false)
		case c == '}' && len(resumes) > 0:
			inTemplate, resumes = resumes[len(resumes)-1], resumes[:len(resumes)-1]
		}
		if inTemplate {
			if rest, c = afterTemplateText(rest); c == '{' {
				resumes = append(resumes, true)
			}
		}
		code = append(code, c)
	}
	return code
}

// expectsOperand reports whether a slash after this code begins a regular expression, and not a division.
func expectsOperand(code []byte) bool {
	code = bytes.TrimRight(code, " \t\r\n")
	endsWith := func(end string) bool { return bytes.HasSuffix(code, []byte(end)) }
	return len(code) == 0 || slices.ContainsFunc([]string{"return", "case", "typeof"}, endsWith) ||
		bytes.ContainsAny(code[len(code)-1:], "(,=:[!&|?{};+-*%<>~^") && !endsWith("++") && !endsWith("--")
}

// afterLiteral skips the rest of a string or regular expression. Neither continues after the end of its line.
func afterLiteral(rest []byte, quote byte) []byte {
	inClass := false
	for i := 0; i < len(rest); i++ {
		switch c := rest[i]; {
		case c == '\\':
			i++
		case c == '\n' || c == quote && !inClass:
			return rest[i+1:]
		case quote == '/' && (c == '[' || c == ']'):
			inClass = c == '['
		}
	}
	return nil
}

// afterTemplateText skips to the end of a template or into its next expression, and returns the last byte that it skipped.
func afterTemplateText(rest []byte) (after []byte, last byte) {
	for i := 0; i < len(rest); i++ {
		switch {
		case rest[i] == '\\':
			i++
		case rest[i] == '`':
			return rest[i+1:], '`'
		case bytes.HasPrefix(rest[i:], []byte("${")):
			return rest[i+2:], '{'
		}
	}
	return nil, '`'
}
