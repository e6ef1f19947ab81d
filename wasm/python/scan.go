package python

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
)

// These expressions do not parse, so their cost is linear for any input. What they miss raises an error when it is used.
var (
	// commentOrString matches a string with its prefix.
	commentOrString = regexp.MustCompile(`(?s)#[^\n]*|(?i:\b[rbuf]{1,2})?` +
		`(?:"""(?:\\.?|[^\\])*?(?:"""|$)|'''(?:\\.?|[^\\])*?(?:'''|$)|"(?:\\.|[^\\"\n])*"?|'(?:\\.|[^\\'\n])*'?)`)
	formatted      = regexp.MustCompile(`^(?i:r?f)`)
	replacement    = regexp.MustCompile(`\{[^{}]*\}`)
	importOrFrom   = regexp.MustCompile(`(?m)(?:^|[;:])[ \t]*(?:from[ \t]+([\w.]+)[ \t]+)?import\b[ \t]*(\([^)]*|[^\n;]*)`)
	attributeOfAny = regexp.MustCompile(`(\w+)\s*\.\s*(\w+)`)
)

// withoutText returns source without comments and strings. The expressions in f-strings stay.
func withoutText(source []byte) []byte {
	code := commentOrString.ReplaceAllFunc(source, func(text []byte) []byte {
		if !formatted.Match(text) {
			return nil
		}
		return bytes.Join(replacement.FindAll(text, -1), nil)
	})
	return []byte(strings.NewReplacer("\\\r\n", " ", "\\\n", " ").Replace(string(code)))
}

// imported is one name of an import statement: "from FROM import NAME as ALIAS". Only from can be empty.
type imported struct{ from, name, alias string }

func importsOf(code []byte) (all []imported) {
	for _, statement := range importOrFrom.FindAllSubmatch(code, -1) {
		for item := range strings.SplitSeq(strings.Trim(string(statement[2]), "()"), ",") {
			if words := strings.Fields(item); len(words) > 0 {
				all = append(all, imported{string(statement[1]), words[0], words[len(words)-1]})
			}
		}
	}
	return all
}

// Imports returns the top-level modules that source imports by absolute names, in alphabetical order.
func Imports(source []byte) (modules []string) {
	for _, i := range importsOf(withoutText(source)) {
		name := i.from
		if name == "" {
			name = i.name
		}
		if top, _, _ := strings.Cut(name, "."); top != "" {
			modules = append(modules, top)
		}
	}
	slices.Sort(modules)
	return slices.Compact(modules)
}

// usedNames returns the names of the module wasmill that source uses.
func usedNames(source []byte) map[string]bool {
	used := map[string]bool{}
	if !bytes.Contains(source, []byte("wasmill")) {
		return used
	}
	code, aliases := withoutText(source), map[string]bool{}
	for _, i := range importsOf(code) {
		if i.from == "wasmill" {
			used[i.name] = true
		} else if i.from == "" && i.name == "wasmill" {
			aliases[i.alias] = true
		}
	}
	for _, access := range attributeOfAny.FindAllSubmatch(code, -1) {
		if aliases[string(access[1])] {
			used[string(access[2])] = true
		}
	}
	return used
}
