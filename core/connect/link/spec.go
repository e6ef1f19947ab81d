package link

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/api/settings"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/outbound"
	"github.com/wasmill/wasmill/core/metadata"
)

const maxPatternBytes = 1024

// topicPattern is a topic name with wildcards. It catches regular expressions, which would silently match nothing.
var topicPattern = regexp.MustCompile(`^!?[a-zA-Z0-9._*-]+$`)

// Prepare validates a definition and fills in its defaults. old is the stored definition, or nil.
func Prepare(spec api.LinkSpec, old *api.LinkSpec) (api.LinkSpec, error) {
	settings.Fill(&spec)
	_, startErr := startTime(spec)
	err := cmp.Or(settings.Check(spec), outbound.CheckKafka(spec.From), checkPatterns("topics", spec.Topics),
		checkPatterns("groups", spec.Groups), startErr, outbound.CheckRegistry(spec.SchemaRegistry))
	odd := slices.IndexFunc(spec.Topics, func(p string) bool { return !topicPattern.MatchString(p) })
	switch {
	case err != nil:
	case odd >= 0:
		err = invalid("topic pattern %.100q is invalid; use a name, with '*' for any characters and a leading '!' to exclude",
			spec.Topics[odd])
	case !slices.ContainsFunc(spec.Topics, func(p string) bool { return p[0] != '!' }):
		err = invalid("topics selects nothing; add a name, or a pattern such as '*'")
	case spec.IgnoreSchemas && spec.SchemaRegistry != nil:
		err = invalid("ignore_schemas contradicts schema_registry; remove one of them")
	case spec.Failback && spec.StartFrom != metadata.StartEarliest:
		err = invalid("failback continues where the clusters differ; remove start_from")
	case old != nil && old.KeepRecords != spec.KeepRecords:
		err = invalid("keep_records cannot be changed; create another link")
	}
	return spec, err
}

func checkPatterns(field string, patterns []string) error {
	for _, p := range patterns {
		if p == "" || p == "!" || len(p) > maxPatternBytes {
			return invalid("each pattern in %s must have 1 to %d bytes", field, maxPatternBytes)
		}
	}
	return nil
}

// startTime is zero for the earliest record.
func startTime(spec api.LinkSpec) (time.Time, error) {
	if spec.StartFrom == metadata.StartEarliest {
		return time.Time{}, nil
	}
	at, err := time.Parse(time.RFC3339Nano, spec.StartFrom)
	if err != nil || at.UnixMilli() <= 0 { // ListOffsets gives other meanings to negative times
		return at, invalid("start_from must be earliest or a time after 1970 such as 2006-01-02T15:04:05Z, not %.64q",
			spec.StartFrom)
	}
	return at, nil
}

func invalid(format string, args ...any) error {
	return errcode.New(errcode.InvalidRequest, format, args...)
}

// selects reports whether a name matches a pattern and no exclusion.
func selects(patterns []string, name string) (selected bool) {
	for _, p := range patterns {
		if excluded, ok := strings.CutPrefix(p, "!"); !ok {
			selected = selected || matches(p, name)
		} else if matches(excluded, name) {
			return false
		}
	}
	return selected
}

// selectsTopic is selects, except that a leading wildcard does not match the '_' with which internal topics begin.
func selectsTopic(patterns []string, name string) bool {
	if strings.HasPrefix(name, "_") {
		patterns = slices.DeleteFunc(slices.Clone(patterns), func(p string) bool { return p[0] == '*' })
	}
	return selects(patterns, name)
}

// NamedTopics returns the selected topics that patterns name without a wildcard.
func NamedTopics(patterns []string) []string {
	return slices.DeleteFunc(slices.Clone(patterns), func(p string) bool {
		return strings.ContainsAny(p, "*!") || !selects(patterns, p)
	})
}

func matches(pattern, name string) bool {
	prefix, rest, wild := strings.Cut(pattern, "*")
	if !wild {
		return pattern == name
	}
	name, ok := strings.CutPrefix(name, prefix)
	for ok {
		var part string
		if part, rest, wild = strings.Cut(rest, "*"); !wild {
			return strings.HasSuffix(name, part)
		}
		_, name, ok = strings.Cut(name, part)
	}
	return false
}
