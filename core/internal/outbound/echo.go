package outbound

import "bytes"

// minEchoedPartBytes exceeds minPartBytes, because stored data must not lose words that a URL happens to contain.
const minEchoedPartBytes = 16

// EchoFilter removes the credentials that a remote system has copied into data that will be stored. It is immutable.
type EchoFilter struct{ forms [][]byte }

// NewEchoFilter takes the secrets that requests contain.
func NewEchoFilter(sent Secrets) (f EchoFilter) {
	for _, form := range sent.forms(minEchoedPartBytes) {
		if len(form) >= minPartBytes {
			f.forms = append(f.forms, []byte(form))
		}
	}
	return f
}

// Redact replaces each secret, its long parts and their common encodings. It reports whether there were any.
func (f EchoFilter) Redact(data []byte) (_ []byte, changed bool) {
	for _, form := range f.forms {
		if bytes.Contains(data, form) {
			data, changed = bytes.ReplaceAll(data, form, []byte(redacted)), true
		}
	}
	return data, changed
}
