// Package webhook verifies the requests of webhook sources and converts them to records. It does no I/O.
package webhook

import (
	"cmp"
	"net/url"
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
	if spec.HMAC != nil {
		s := *spec.HMAC
		s.Header, s.TimestampHeader = strings.ToLower(s.Header), strings.ToLower(s.TimestampHeader)
		spec.HMAC = &s
	}
	settings.Fill(&spec)
	spec.TokenHeader = strings.ToLower(spec.TokenHeader)
	spec.KeyHeader, spec.IDHeader = strings.ToLower(spec.KeyHeader), strings.ToLower(spec.IDHeader)
	var headers []string
	for _, name := range spec.Headers {
		headers = append(headers, strings.ToLower(name))
	}
	slices.Sort(headers)
	spec.Headers = slices.Compact(headers)
	return spec, cmp.Or(settings.Check(spec), checkSettings(spec), checkHMAC(spec), checkPublicURL(spec), checkHeaders(spec),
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
	case spec.HMAC != nil && spec.Scheme != api.SchemeHMAC:
		return invalid("the hmac settings do not apply to the scheme %s; remove them, or use the scheme hmac", spec.Scheme)
	case spec.HMAC == nil && spec.Scheme == api.SchemeHMAC:
		return invalid("hmac.header is missing; set it to the header with the signature")
	}
	return nil
}

func checkHMAC(spec api.SourceSpec) error {
	s := spec.HMAC
	if s == nil {
		return nil
	}
	timed := s.TimestampHeader != ""
	switch {
	case !IsHeaderName(s.Header):
		return invalid("hmac.header is not a header name; set it to a name such as X-Signature")
	case timed && !IsHeaderName(s.TimestampHeader):
		return invalid("hmac.timestamp_header is not a header name; set it to a name such as X-Timestamp")
	case max(len(s.Prefix), len(s.TimestampPrefix), len(s.Content)) > maxNameBytes:
		return invalid("hmac.prefix, hmac.timestamp_prefix or hmac.content is too long; the limit is %d bytes", maxNameBytes)
	case slices.Contains(append(storedHeaders(spec), spec.KeyHeader), s.Header):
		return invalid("hmac.header is %s, which is stored with each record; use another header, or remove it from headers and key_header", s.Header)
	case timed && !strings.Contains(s.Content, timestampPlaceholder):
		return invalid("the timestamp is not signed, so anyone could renew it; add {timestamp} to hmac.content, or remove hmac.timestamp_header")
	case !timed && (strings.Contains(s.Content, timestampPlaceholder) || s.TimestampPrefix != "" || s.TimestampFormat != "" || s.ToleranceMS != 0):
		return invalid("hmac.timestamp_header is missing; set it, or remove {timestamp}, the timestamp's prefix and format, and the tolerance")
	case s.TimestampHeader == s.Header && strings.HasPrefix(s.Prefix, s.TimestampPrefix):
		return invalid("the timestamp and the signature share a header; set hmac.timestamp_prefix to a text that only the timestamp has")
	}
	return checkContent(s.Content)
}

const maxURLBytes = 2048

func checkPublicURL(spec api.SourceSpec) error {
	if spec.PublicURL == "" {
		return nil
	}
	if !schemeOf(spec).signsURL() {
		return invalid("public_url does not apply, because the signature does not cover the URL; remove it")
	}
	u, err := url.Parse(spec.PublicURL)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.Path == "" || u.User != nil ||
		strings.ContainsAny(spec.PublicURL, "?#") || len(spec.PublicURL) > maxURLBytes {
		return invalid("public_url is not valid; set it to an http or https URL with a path, and without credentials, a query or a fragment")
	}
	return nil
}

func hasNewerScheme(spec api.SourceSpec) bool {
	return !slices.Contains([]api.SourceScheme{api.SchemeStandard, api.SchemeGitHub, api.SchemeStripe, api.SchemeToken}, spec.Scheme)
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
