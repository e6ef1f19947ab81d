package builtin

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// Needs returns the top-level members of an object on which the results of a stage and of the stages after it depend. later is
// that list for the stages after it. A nil list stands for the whole value, which the last stage must pass on.
func Needs(hash string, config []byte, later []string) []string {
	t := confinedTraits(hash, config)
	switch {
	case t == nil || t.needs == nil || t.passesMembers && later == nil:
		return nil
	case t.passesMembers:
		return sortedNames(slices.Concat(t.needs, later))
	}
	return t.needs
}

// RowNeeds returns the top-level members of a table's row that a stage reads. It returns nil unless they are known.
func RowNeeds(hash string, config []byte) []string {
	if t := confinedTraits(hash, config); t != nil {
		return t.rowNeeds
	}
	return nil
}

// confinedTraits returns nil if a stage may read more than its traits say.
func confinedTraits(hash string, config []byte) *Traits {
	if !buildOf(hash).confined || bytes.Contains(config, []byte(`"$secret"`)) {
		return nil
	}
	return Describe(Name(hash), config)
}

// firstKeys returns the top-level members in which some paths begin. It returns nil if a path has no keys.
func firstKeys(paths [][]string) []string {
	var names []string
	for _, keys := range paths {
		if len(keys) == 0 || strings.ContainsRune(keys[0], utf8.RuneError) { // the plugin may decode that differently
			return nil
		}
		names = append(names, keys[0])
	}
	return sortedNames(names)
}

// sortedNames never returns nil.
func sortedNames(names []string) []string {
	slices.Sort(names)
	return append([]string{}, slices.Compact(names)...)
}

// operandMembers returns the top-level members that the operands among some tokens begin with, or nil if one may need more.
func operandMembers(tokens []string) []string {
	var names []string
	for _, t := range tokens {
		if !isValueOperand(t) {
			continue
		}
		found := firstMember.FindStringSubmatch(t)
		if found == nil || strings.ContainsRune(t, utf8.RuneError) {
			return nil
		}
		names = append(names, found[1]+found[2]+found[3])
	}
	return sortedNames(names)
}

// firstMember matches an operand whose first key is plain ASCII, or is in quotes and has no escapes.
var firstMember = regexp.MustCompile(`^(?:value|\$)(?:\.([\w$@-]+)|\['([^'\\]*)'\]|\["([^"\\]*)"\])(?:$|[.\[])`)

// tokensOf returns those of the expressions in some settings.
func tokensOf(s settings, names ...string) (all []string) {
	for _, name := range names {
		for _, expression := range texts(s[name], true) {
			all = append(all, tokens(expression)...)
		}
	}
	return all
}
