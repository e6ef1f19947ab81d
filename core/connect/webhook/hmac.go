package webhook

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/hex"
	"hash"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/api"
)

// Tolerance is the default for the largest difference between a signed timestamp and the broker's clock.
const Tolerance = 5 * time.Minute

var algorithms = map[string]struct {
	hash func() hash.Hash
	size int
}{
	"sha1": {sha1.New, sha1.Size}, "sha256": {sha256.New, sha256.Size},
	"sha384": {sha512.New384, sha512.Size384}, "sha512": {sha512.New, sha512.Size},
}

// parseHMAC uses the first of the scheme's signatures that is well-formed in the request.
func parseHMAC(e *Endpoint, r Request) (matcher, error) {
	for _, s := range e.scheme.signatures {
		sent := digestsOf(s, r.Headers)
		if len(sent) == 0 {
			continue
		}
		timestamp, err := timestampOf(s, r)
		if err != nil {
			return nil, err
		}
		urls := []string{""}
		if e.scheme.signsURL() {
			urls = signedURLs(e.spec.PublicURL, r)
		}
		return func(key, body []byte) (matches bool) {
			for _, url := range urls {
				mac := hmac.New(algorithms[s.Algorithm].hash, key)
				if !(content{request: r, timestamp: timestamp, url: url, body: body}).write(mac, s.Content) {
					return false
				}
				want := mac.Sum(nil)
				for _, digest := range sent {
					matches = hmac.Equal(digest, want) || matches
				}
			}
			return matches
		}, nil
	}
	s := e.scheme.signatures[0]
	return nil, unverified("the header %s is missing or malformed; set the webhook's secret at the sender, which must send %sHMAC with %s in %s",
		http.CanonicalHeaderKey(s.Header), s.Prefix, s.Algorithm, s.Encoding)
}

// digestsOf returns the well-formed signatures of a request. A sender that rotates its secret can send several.
func digestsOf(s api.SourceHMAC, h Headers) (digests [][]byte) {
	for _, text := range items(string(h.Peek(s.Header)), s.Prefix) {
		if digest, ok := decode(s.Encoding, text); ok && len(digest) == algorithms[s.Algorithm].size {
			digests = append(digests, digest)
		}
	}
	return digests
}

// items returns the items of a list that begin with a prefix, without it. The prefix can contain separators.
func items(list, prefix string) (found []string) {
	for list != "" {
		rest, prefixed := strings.CutPrefix(list, prefix)
		if prefixed {
			rest = strings.TrimLeft(rest, " ")
		}
		end := strings.IndexAny(rest, ",; \t")
		if end < 0 {
			end = len(rest)
		}
		if prefixed && end > 0 {
			found = append(found, rest[:end])
		}
		list = rest[min(end+1, len(rest)):]
	}
	return found
}

// decode accepts both alphabets of base64, with or without padding. It returns no error, which could quote a secret.
func decode(encoding, text string) (_ []byte, ok bool) {
	switch encoding {
	case "hex":
		value, err := hex.DecodeString(text)
		return value, err == nil
	case "base64":
		alphabet := base64.RawStdEncoding
		if strings.ContainsAny(text, "-_") {
			alphabet = base64.RawURLEncoding
		}
		value, err := alphabet.DecodeString(strings.TrimRight(text, "=\r\n"))
		return value, err == nil
	}
	return []byte(text), true
}

// timestampOf checks the timestamp of a request and returns its text, or "" if the sender signs none.
func timestampOf(s api.SourceHMAC, r Request) (string, error) {
	if s.TimestampHeader == "" {
		return "", nil
	}
	found := items(string(r.Headers.Peek(s.TimestampHeader)), s.TimestampPrefix)
	if len(found) != 1 {
		return "", unverified("the header %s is missing or malformed; it needs exactly one %sTIMESTAMP",
			http.CanonicalHeaderKey(s.TimestampHeader), s.TimestampPrefix)
	}
	tolerance := cmp.Or(time.Duration(s.ToleranceMS)*time.Millisecond, Tolerance)
	return found[0], checkTimestamp(found[0], cmp.Or(s.TimestampFormat, "seconds"), tolerance, r.Time)
}

func checkTimestamp(text, format string, tolerance time.Duration, now time.Time) error {
	number, err := strconv.ParseInt(text, 10, 64)
	inUnits := time.Time.Unix
	switch format {
	case "milliseconds":
		inUnits = time.Time.UnixMilli
	case "rfc3339":
		var at time.Time
		at, err = time.Parse(time.RFC3339, text)
		number = at.Unix()
	}
	if err != nil {
		return unverified("the signature's timestamp is malformed; send it in the format %s", format)
	}
	if number < inUnits(now.Add(-tolerance)) || number > inUnits(now.Add(tolerance)) {
		return unverified("the signature's timestamp, read as %s, differs from the broker's clock by more than %v; "+
			"sign the request again, and check both clocks", format, tolerance)
	}
	return nil
}
