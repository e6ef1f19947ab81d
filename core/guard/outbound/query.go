package outbound

import (
	"iter"
	"net/url"
	"regexp"
	"strings"
)

var (
	// credentialName matches the names of parameters that usually hold a credential, and those of dataKeyName.
	credentialName = regexp.MustCompile(
		`(?i)secret|passw|signature|credential|hmac|(token|key|auth|authorization|jwt|pwd)$|^(code|sig|sign|pass|p|sas|appid)$`)
	// dataKeyName omits routing_key, which is a credential at PagerDuty.
	dataKeyName = regexp.MustCompile(`(?i)^(insert_deduplication_token|(partition|shard|sharding|sort|range|row|primary|foreign|unique|` +
		`merge|upsert|order|ordering|group|grouping|message|record|object|cache|quota|dedup|deduplication|idempotency)[-_.]?key)$`)
	// quotableName excludes the texts that may be a credential themselves.
	quotableName = regexp.MustCompile(`^[A-Za-z_.-]{1,32}$`)
)

func isCredentialName(name string) bool {
	return credentialName.MatchString(name) && !dataKeyName.MatchString(name)
}

// parameters visits the decoded names and the encoded values of a query.
func parameters(query string) iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		for pair := range strings.FieldsFuncSeq(query, func(r rune) bool { return r == '&' || r == ';' }) {
			name, value, _ := strings.Cut(pair, "=")
			if name, _ = url.QueryUnescape(name); !yield(name, value) {
				return
			}
		}
	}
}

// queryCredentials returns the values of the parameters that match credentialName.
func queryCredentials(query string) (values []string) {
	for name, value := range parameters(query) {
		if credentialName.MatchString(name) {
			values = append(values, value)
		}
	}
	return values
}

// CheckQuery refuses the query of a definition if it may hold a credential. The error quotes no value.
func CheckQuery(query string) error {
	for name, value := range parameters(query) {
		if !isCredentialName(name) {
			continue
		}
		which := "a parameter"
		if strings.Trim(value, "=") != "" && quotableName.MatchString(name) {
			which = `the parameter "` + name + `"`
		}
		return invalid("%s in the query of the URL may hold a credential; store that parameter in a secret that begins with "+
			"a question mark, and name the secret as the URL's suffix", which)
	}
	return nil
}
