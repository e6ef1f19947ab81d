package outbound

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

// Empty reports whether the filter has nothing to search for.
func (f EchoFilter) Empty() bool { return len(f.forms) == 0 }

// Redact replaces each secret, its long parts and their common encodings. It reports whether there were any.
func (f EchoFilter) Redact(data []byte) (_ []byte, changed bool) { return redact(data, f.forms) }
