package outbound

import (
	"cmp"
	"encoding/base64"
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
	var forms [][]byte
	for _, form := range s.forms(minPartBytes) {
		forms = append(forms, []byte(form))
	}
	scrubbed, _ := redact([]byte(text), forms)
	return urlText.ReplaceAllString(string(scrubbed), "$1$2")
}

// forms returns the secrets and their parts of at least minPart bytes, in the encodings that redact does not undo.
func (s Secrets) forms(minPart int) (forms []string) {
	for _, value := range s {
		parts := []string{strings.TrimPrefix(value, "whsec_")}
		for _, separators := range partSeparators {
			parts = append(parts, strings.FieldsFunc(value, func(r rune) bool { return strings.ContainsRune(separators, r) })...)
		}
		for _, part := range slices.Concat(atLeast(minPart, parts), atLeast(minPartBytes, credentialsIn(value)), []string{value}) {
			quoted := strconv.Quote(part)
			forms = append(forms, part, strings.ReplaceAll(part, " ", "+"), quoted[1:len(quoted)-1])
			forms = append(forms, inBase64(part)...)
			if decoded, err := url.QueryUnescape(part); err == nil {
				forms = append(forms, decoded)
			}
		}
	}
	slices.Sort(forms)
	return atLeast(1, slices.Compact(forms))
}

func atLeast(bytes int, texts []string) []string {
	return slices.DeleteFunc(texts, func(text string) bool { return len(text) < bytes })
}

// credentialsIn returns the parts of an Authorization header or a URL suffix whose position identifies them as credentials.
func credentialsIn(value string) []string {
	_, query, _ := strings.Cut(value, "?")
	found := queryCredentials(query)
	if words := strings.Fields(value); len(words) == 2 {
		found = append(found, words[1])
		if pair, err := base64.StdEncoding.DecodeString(words[1]); err == nil && strings.EqualFold(words[0], "Basic") {
			user, password, _ := strings.Cut(string(pair), ":")
			found = append(found, string(pair), cmp.Or(password, user)) // some APIs take the key as the user name
		}
	}
	return found
}

// inBase64 returns the encodings of a text on its own, and at each alignment within a longer text.
func inBase64(text string) (forms []string) {
	for _, encoding := range []*base64.Encoding{base64.RawStdEncoding, base64.RawURLEncoding} {
		forms = append(forms, encoding.EncodeToString([]byte(text)))
		for skip := 0; skip < 3 && len(text) >= minPartBytes; skip++ {
			forms = append(forms, encoding.EncodeToString([]byte(text[skip:]))[:(len(text)-skip)*4/3])
		}
	}
	return forms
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
