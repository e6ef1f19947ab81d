// Package webhook verifies the requests of webhook sources and converts them to records. It does no I/O.
package webhook

import (
	"cmp"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/api/settings"
	"github.com/wasmill/wasmill/core/errcode"
)

const maxNameBytes = 255 // of a header name or a field path

// Prepare validates a spec and returns it with its defaults, and with header names in lower case.
func Prepare(spec api.SourceSpec) (api.SourceSpec, error) {
	settings.Fill(&spec)
	spec.TokenHeader = strings.ToLower(spec.TokenHeader)
	spec.KeyHeader, spec.IDHeader = strings.ToLower(spec.KeyHeader), strings.ToLower(spec.IDHeader)
	var headers []string
	for _, name := range spec.Headers {
		headers = append(headers, strings.ToLower(name))
	}
	slices.Sort(headers)
	spec.Headers = slices.Compact(headers)
	return spec, cmp.Or(settings.Check(spec), checkSettings(spec), checkHeaders(spec),
		checkPath("key_field", spec.KeyField), checkPath("id_field", spec.IDField))
}

func invalid(format string, args ...any) error {
	return errcode.New(errcode.InvalidRequest, format, args...)
}

func checkSettings(spec api.SourceSpec) error {
	switch {
	case spec.TokenHeader != "" && spec.Scheme != api.SchemeToken:
		return invalid("token_header does not apply to the scheme %s; remove it, or use the scheme token", spec.Scheme)
	case spec.TokenHeader != "" && !IsHeaderName(spec.TokenHeader):
		return invalid("token_header %.64q is not a header name", spec.TokenHeader)
	case spec.KeyHeader != "" && spec.KeyField != "":
		return invalid("key_header and key_field are both set; set one")
	case spec.IDHeader != "" && spec.IDField != "":
		return invalid("id_header and id_field are both set; set one")
	}
	return nil
}

// IsHeaderName reports whether a definition may name a header.
func IsHeaderName(name string) bool {
	return len(name) <= maxNameBytes && httpguts.ValidHeaderFieldName(name)
}

// credentialWords are parts of the names of headers that carry credentials, in any sender's scheme.
var credentialWords = []string{"authorization", "cookie", "signature", "hmac", "token", "secret", "password", "api-key", "apikey"}

// CarriesCredential reports whether the name of a header suggests that its value is a credential.
func CarriesCredential(name string) bool {
	name = strings.ToLower(name)
	return slices.ContainsFunc(credentialWords, func(word string) bool { return strings.Contains(name, word) })
}

// checkHeaders checks the headers whose values a source uses.
func checkHeaders(spec api.SourceSpec) error {
	used := slices.DeleteFunc([]string{spec.KeyHeader, spec.IDHeader}, func(name string) bool { return name == "" })
	for _, name := range append(used, spec.Headers...) {
		if !IsHeaderName(name) {
			return invalid("%.64q is not a header name", name)
		}
		if name == spec.TokenHeader || CarriesCredential(name) {
			return invalid("the header %s may carry a credential, and is never stored; remove it from headers, key_header and id_header", name)
		}
	}
	if slices.Contains(storedHeaders(spec), spec.TokenHeader) {
		return invalid("token_header is %s, which is stored with each record; use another header", spec.TokenHeader)
	}
	return nil
}

// storedHeaders returns the names of the headers that a source stores, sorted.
func storedHeaders(spec api.SourceSpec) []string {
	names := slices.Concat([]string{"content-type"}, schemes[spec.Scheme].stored, spec.Headers)
	slices.Sort(names)
	return slices.Compact(names)
}
