package manifest

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// variablesKey is the top-level key with the defaults of variables.
const variablesKey = "variables"

const namePattern = `[A-Za-z_][A-Za-z0-9_]*`

var (
	variableName = regexp.MustCompile(`^` + namePattern + `$`)
	// reference matches an escape, ${NAME}, ${NAME:-DEFAULT}, or the start of a malformed reference.
	reference = regexp.MustCompile(`\$\$\{|\$\{(?:(` + namePattern + `)(:-[^{}]*)?\})?`)
)

type variable struct {
	value string
	set   bool // false if it is declared without a default
	at    Position
}

// variables substitutes references in scalars. It runs after parsing, so a value cannot change the structure.
type variables struct {
	*parser
	given, declared map[string]variable
	used            map[string]bool
}

func newVariables(p *parser, o Options) *variables {
	v := &variables{parser: p, given: map[string]variable{}, declared: map[string]variable{}, used: map[string]bool{}}
	for _, file := range o.VariableFiles {
		text, err := readFile(file, MaxFileBytes)
		for _, doc := range p.parse(file, text, err) {
			maps.Copy(v.given, v.read(file, doc.root))
		}
	}
	for name, value := range o.Variables {
		v.given[name] = variable{value, true, Position{File: "--var"}}
	}
	return v
}

func (v *variables) read(file string, n *yaml.Node) map[string]variable {
	if n.Kind != yaml.MappingNode && !isNull(n) {
		v.fail(Position{file, n.Line}, "variables must be a mapping, not %+.64q; write NAME: VALUE", n.Value)
	}
	found := map[string]variable{}
	for key, value := range members(n) {
		switch at := (Position{file, key.Line}); {
		case !variableName.MatchString(key.Value):
			v.problems.Add(at, "the variable name %.64q is invalid; use letters, digits and underscores", key.Value)
		case value.Kind != yaml.ScalarNode:
			v.problems.Add(at, "variable %s must be text, a number or a boolean", key.Value)
		default:
			found[key.Value] = variable{value.Value, !isNull(value), at}
		}
	}
	return found
}

func (v *variables) declare(file string, defaults *yaml.Node) {
	for name, next := range v.read(file, defaults) {
		if first, exists := v.declared[name]; exists && (first.value != next.value || first.set != next.set) {
			v.problems.Add(next.at, "variable %s has another default at %s; remove one of them", name, first.at)
		} else {
			v.declared[name] = next
		}
	}
}

// reportUnused catches a misspelled name, which would silently leave the default in effect.
func (v *variables) reportUnused() {
	known := slices.Sorted(maps.Keys(v.used))
	known = slices.AppendSeq(known, maps.Keys(v.declared))
	for name, given := range v.given {
		if !slices.Contains(known, name) {
			v.problems.Add(given.at, "no manifest uses or declares variable %.64q%s", name, Suggest(name, known))
		}
	}
}

// substitute replaces the references in text. Values are not scanned for further references.
func (v *variables) substitute(at Position, text string) (_ string, ok bool) {
	if !strings.Contains(text, "${") {
		return text, true
	}
	before := len(*v.problems)
	text = reference.ReplaceAllStringFunc(text, func(match string) string {
		if match == "$${" {
			return "${"
		}
		parts := reference.FindStringSubmatch(match)
		value := v.lookUp(at, parts[1], parts[2])
		if !v.spend(at, len(value)) {
			return ""
		}
		return value
	})
	return text, len(*v.problems) == before && !v.exhausted
}

func (v *variables) lookUp(at Position, name, fallback string) string {
	v.used[name] = true
	switch {
	case name == "":
		v.problems.Add(at, "malformed variable; write ${NAME} or ${NAME:-DEFAULT}, or $${ for a literal ${")
	case v.given[name].set:
		return v.given[name].value
	case v.declared[name].set:
		return v.declared[name].value
	case fallback != "":
		return strings.TrimPrefix(fallback, ":-")
	default:
		v.problems.Add(at, "variable %s is not set; pass --var %[1]s=VALUE or give it a default, or write $${ for a literal ${", name)
	}
	return ""
}

// escape protects text from substitution.
func escape(text string) string { return strings.ReplaceAll(text, "${", "$${") }
