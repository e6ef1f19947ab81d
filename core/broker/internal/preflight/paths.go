package preflight

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/stream/builtin"
)

// doubtfulPaths match paths that probably hide nothing. The plugins accept them because they are valid JSON keys.
var doubtfulPaths = []struct {
	pattern *regexp.Regexp
	reason  string
}{
	{regexp.MustCompile(`^(key|headers)($|[.\[])`), "it selects a JSON field, not the record's key or headers"},
	{regexp.MustCompile(`^value$`), `it selects a JSON field named "value", not the whole value`},
	{regexp.MustCompile(`\.\d+($|\.)`), "a number is an object key, not an array index"},
	{regexp.MustCompile(`\[[-\d:?(]`), "an index or filter is part of the key; use [*] for all array elements"},
	{regexp.MustCompile(`\[[^\]]*$`), "an unclosed bracket is part of the key"},
	{regexp.MustCompile(`^\$(\[\*?\])*$`), "it selects a JSON field with that name, not the whole value"},
	{regexp.MustCompile(`^\s|\s$|[/,]|\*($|[^\]])`), "spaces, slashes, commas and asterisks are part of the key"},
}

var quotedKey = regexp.MustCompile(`\['[^']*'\]|\["[^"]*"\]`)

// checkPaths reports the paths in the configuration of a built-in plugin that match nothing.
func (s *stage) checkPaths(ctx context.Context) {
	for _, m := range s.traits.Masks {
		s.checkSpelling(m.Text)
	}
	paths := slices.Clone(s.traits.Fields)
	for _, in := range s.Inputs {
		if s.traits.Is(builtin.Joins) && in.Topic == s.Topic {
			paths = append(paths, s.traits.ForInput(in.Topic, in.Key).Fields...)
		}
	}
	if s.input.framed && len(paths) > 0 {
		s.findInSchemas(ctx, paths)
	}
}

// checkSpelling applies doubtfulPaths. A quoted key, as in ['key'], is explicit.
func (s *stage) checkSpelling(path string) {
	unquoted := quotedKey.ReplaceAllString(path, ".k")
	for _, doubt := range doubtfulPaths {
		if doubt.pattern.MatchString(unquoted) {
			s.findings.add("the path %.255q may match nothing: %s; if the key is spelled so, quote it as in ['key']", path, doubt.reason)
		}
	}
}

// findInSchemas reports the paths that neither the schemas of the input nor a recent version of the source's subject has.
func (s *stage) findInSchemas(ctx context.Context, paths []schema.Path) {
	schemas := &s.check.schemas
	name, _ := s.check.sourceSubject(ctx)
	nearest, complete := map[string][]string{}, !s.input.hidden
	var compared []int
	for _, id := range slices.Concat(s.input.current, schemas.subject(ctx, name).ids) {
		if len(paths) == 0 || slices.Contains(compared, id) {
			continue
		}
		compiled := schemas.compile(ctx, id)
		if compared = append(compared, id); compiled == nil {
			complete = false
			continue
		}
		paths = slices.DeleteFunc(paths, func(p schema.Path) bool {
			ok, near := compiled.HasPath(p)
			if len(nearest[p.Text]) == 0 {
				nearest[p.Text] = near
			}
			return ok
		})
	}
	switch {
	case len(paths) == 0 || schemas.failed || complete && len(compared) == 0:
	case !complete:
		s.check.gaps.add("could not compare all paths with the schemas of topic %q: a schema does not exist, or the caller may not read it", s.Topic)
	default:
		for _, p := range paths {
			hint := ""
			if near := nearest[p.Text]; len(near) > 0 {
				hint = " (the schema has " + clip(strings.Join(near, ", ")) + ")"
			}
			s.findings.add("the schema of topic %q has no field %.255q; correct the path%s", s.Topic, p.Text, hint)
		}
	}
}
