package access

import (
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/auth"
)

// resourceLabel matches a resource in a refusal of the metadata, such as "view orders-clean".
var resourceLabel = regexp.MustCompile(`\b(?:the )?(pipeline of topic|view|derivation|link|sink|source) ([\w.-]+)`)

// Refusal removes the resources that the caller may not describe from an error that names what a change conflicts with. The
// metadata knows no caller, so it lists all of them, in the text and in the field "used_by" or "derivation".
func (r Redactor) Refusal(ctx context.Context, err error) error {
	e := errcode.From(err)
	if e == nil {
		return err
	}
	users := stringsOf(e.Fields["used_by"])
	derivation, _ := e.Fields["derivation"].(string)
	hiddenLabels := map[string]string{} // their replacements, by kind and name
	for _, text := range append(slices.Clip(users), "derivation "+derivation) {
		if m := resourceLabel.FindStringSubmatch(text); m != nil {
			kind, _, _ := strings.Cut(m[1], " ")
			if !r.Permits(ctx, auth.Describe, auth.Type(kind).Named(m[2])) {
				hiddenLabels[m[1]+" "+m[2]] = "a hidden " + kind
			}
		}
	}
	if len(hiddenLabels) == 0 {
		return err
	}
	hide := func(text string) string {
		return resourceLabel.ReplaceAllStringFunc(text, func(label string) string {
			if replacement, ok := hiddenLabels[strings.TrimPrefix(label, "the ")]; ok {
				return replacement
			}
			return label
		})
	}
	redacted := &errcode.Error{Code: e.Code, Detail: hide(e.Detail), Fields: maps.Clone(e.Fields)}
	if derivation != "" {
		delete(redacted.Fields, "derivation")
		if d := r.Image().Derivation(derivation); d != nil && !r.Permits(ctx, auth.Describe, auth.Topic.Named(d.Topic)) {
			redacted.Detail = strings.ReplaceAll(redacted.Detail, " of "+d.Topic+",", " of its source,")
		}
		return redacted
	}
	for i := range users {
		users[i] = hide(users[i])
	}
	return redacted.With("used_by", users)
}

// stringsOf copies a list in the fields of an error, which may have come from another broker.
func stringsOf(field any) (texts []string) {
	switch list := field.(type) {
	case []string:
		texts = append(texts, list...)
	case []any:
		for _, item := range list {
			text, _ := item.(string)
			texts = append(texts, text)
		}
	}
	return texts
}
