package outbound

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/wasmill/wasmill/core/errcode"
)

const (
	redacted = "[redacted]"
	// minPartBytes is the length from which a part of a secret counts as a credential. Shorter parts are words such as
	// "Bearer".
	minPartBytes = 8
)

// partSeparators divide a secret in several ways, because a token in Base64 can itself contain "/" and "=".
var partSeparators = []string{" \t\r\n", " \t\r\n?&=", " \t\r\n?&=/:"}

// urlText matches a URL, and captures its scheme and host.
var urlText = regexp.MustCompile(`(?i)(https?://)(?:[^/?#\s"]*@)?([^/?#\s"]*)[^\s"]*`)

// Secrets are the values of a connector's secrets, by name.
type Secrets map[string]string

// Scrub removes credentials from a text that a library or a remote system wrote: each secret, its long parts and
// their common encodings, and everything in a URL except its scheme and host.
func (s Secrets) Scrub(text string) string {
	var pairs []string
	for _, form := range s.forms(minPartBytes) {
		pairs = append(pairs, form, redacted)
	}
	return urlText.ReplaceAllString(strings.NewReplacer(pairs...).Replace(text), "$1$2")
}

// forms returns the secrets and their parts of at least minPart bytes, in common encodings, longest first.
func (s Secrets) forms(minPart int) (forms []string) {
	for _, value := range s {
		parts := []string{strings.TrimPrefix(value, "whsec_")}
		for _, separators := range partSeparators {
			parts = append(parts, strings.FieldsFunc(value, func(r rune) bool { return strings.ContainsRune(separators, r) })...)
		}
		parts = slices.DeleteFunc(parts, func(part string) bool { return len(part) < minPart })
		for _, part := range append(parts, value) {
			inJSON, _ := json.Marshal(part) // a string always converts
			quoted := strconv.Quote(part)
			forms = append(forms, part, url.QueryEscape(part), url.PathEscape(part), quoted[1:len(quoted)-1],
				string(inJSON[1:len(inJSON)-1]), base64.RawStdEncoding.EncodeToString([]byte(part)))
			if decoded, err := url.QueryUnescape(part); err == nil {
				forms = append(forms, decoded)
			}
		}
	}
	slices.SortFunc(forms, func(a, b string) int { return cmp.Or(len(b)-len(a), strings.Compare(a, b)) })
	return slices.DeleteFunc(slices.Compact(forms), func(form string) bool { return form == "" })
}

// ScrubError is Scrub for an error, which may be nil. The result keeps the code of err, or has REMOTE_FAILED, and
// wraps err: log or show only its own text.
func (s Secrets) ScrubError(err error) error {
	if err == nil {
		return nil
	}
	scrubbed := &errcode.Error{Code: errcode.RemoteFailed, Detail: err.Error(), Cause: err}
	if coded := new(errcode.Error); errors.As(err, &coded) {
		scrubbed.Code, scrubbed.Fields = coded.Code, coded.Fields
		scrubbed.Detail = strings.Replace(scrubbed.Detail, coded.Code.String()+": ", "", 1)
	}
	scrubbed.Detail = s.Scrub(scrubbed.Detail)
	return scrubbed
}
