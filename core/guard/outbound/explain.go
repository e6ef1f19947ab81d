package outbound

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"unicode"
)

const (
	// MaxExcerptInput is how much of a response Excerpt searches for text.
	MaxExcerptInput = 16 << 10
	// cutSecretBytes are dropped from the end of a longer response, because Scrub cannot find a secret that was cut off.
	cutSecretBytes = 4 << 10
	// maxReasonBytes bounds the excerpt in an error message.
	maxReasonBytes = 300
)

var (
	htmlStart = regexp.MustCompile(`(?i)^\s*<(!doctype html|html)`)
	// htmlMarkup also matches an element that the end of the input cuts off.
	htmlMarkup = regexp.MustCompile(`(?is)<style.*?(</style>|$)|<script.*?(</script>|$)|<[^>]*(>|$)`)
)

// Excerpt returns at most limit bytes from the start of a response, as one line without secrets. It omits the markup of an
// HTML page, which would fill the excerpt.
func (s Secrets) Excerpt(body []byte, limit int) string {
	isSpace := func(r rune) bool { return r == ' ' || unicode.IsControl(r) }
	text := s.Scrub(string(body[:min(len(body), MaxExcerptInput)]))
	if len(body) >= MaxExcerptInput {
		text = text[:max(len(text)-cutSecretBytes, 0)]
	}
	if htmlStart.MatchString(text) {
		text = cmp.Or(strings.TrimSpace(htmlMarkup.ReplaceAllString(text, " ")), text)
	}
	text = strings.Join(strings.FieldsFunc(text, isSpace), " ")
	return strings.Clone(strings.ToValidUTF8(text[:min(len(text), limit)], ""))
}

// WithTLSRemedy adds the setting to change to the error of a TLS handshake. It returns other errors unchanged.
func WithTLSRemedy(err error) error {
	var remedy string
	switch text := err.Error(); {
	case errors.As(err, new(x509.UnknownAuthorityError)):
		remedy = "tls.ca"
	case errors.As(err, new(x509.HostnameError)):
		remedy = "the host name or tls.server_name"
	case errors.As(err, new(tls.RecordHeaderError)), errors.Is(err, http.ErrSchemeMismatch):
		remedy = "that the port uses TLS"
	case strings.Contains(text, "remote error: tls:") && strings.Contains(text, "certificate"): // crypto/tls does not export alerts
		remedy = "tls.certificate and tls.key_secret"
	default:
		return err
	}
	return fmt.Errorf("%w; check %s", err, remedy)
}
