package webhook

import (
	"bufio"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"hash"
	"iter"
	"maps"
	"net/url"
	"slices"
	"strings"
)

// The placeholders of api.SourceHMAC.Content, besides {header:NAME}.
const (
	bodyPlaceholder      = "{body}"
	formPlaceholder      = "{form}"
	timestampPlaceholder = "{timestamp}"
	urlPlaceholder       = "{url}"
)

// parts splits a template into placeholders, with their braces, and the text between them.
func parts(template string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for rest := template; rest != ""; {
			end := strings.IndexByte(rest, '{')
			if end == 0 {
				end = strings.IndexByte(rest, '}') + 1
			}
			if end <= 0 {
				end = len(rest)
			}
			if !yield(rest[:end]) {
				return
			}
			rest = rest[end:]
		}
	}
}

// headerIn returns the name in the placeholder {header:NAME}.
func headerIn(part string) (name string, ok bool) {
	name, opened := strings.CutPrefix(part, "{header:")
	name, closed := strings.CutSuffix(name, "}")
	return strings.ToLower(name), opened && closed && IsHeaderName(name)
}

// checkContent refuses a template that would let someone who has captured a request send another body.
func checkContent(template string) error {
	used := map[string]bool{}
	for part := range parts(template) {
		switch part {
		case bodyPlaceholder, formPlaceholder, timestampPlaceholder, urlPlaceholder:
			if used[part] {
				return invalid("hmac.content has %s twice; remove one", part)
			}
			used[part] = true
		default:
			if _, ok := headerIn(part); !ok && strings.ContainsAny(part, "{}") {
				return invalid("hmac.content has an unknown placeholder; use {body}, {timestamp}, {header:NAME}, {url} or {form}")
			}
		}
	}
	if !used[bodyPlaceholder] && !used[formPlaceholder] {
		return invalid("hmac.content does not cover the body; add {body} or {form}")
	}
	return nil
}

// content has the values of the placeholders for one request.
type content struct {
	request   Request
	timestamp string
	url       string // empty unless it is signed
	body      []byte
}

// write hashes the signed text. It reports false if that text cannot cover the body.
func (c content) write(mac hash.Hash, template string) bool {
	for part := range parts(template) {
		switch part {
		case bodyPlaceholder:
			mac.Write(c.body)
		case timestampPlaceholder:
			mac.Write([]byte(c.timestamp))
		case urlPlaceholder:
			mac.Write([]byte(c.url))
		case formPlaceholder:
			if !c.writeForm(mac) {
				return false
			}
		default:
			if name, ok := headerIn(part); ok {
				mac.Write(c.request.Headers.Peek(name))
			} else {
				mac.Write([]byte(part))
			}
		}
	}
	return true
}

// writeForm hashes the sorted parameters of the body. For a body that is not a form, Twilio adds its digest to the signed
// URL instead. The content type is not signed, so it must not choose between the two.
func (c content) writeForm(mac hash.Hash) bool {
	if query, _ := parseForm(c.request.Query); c.url != "" && query.Has("bodySHA256") {
		sum := sha256.Sum256(c.body)
		return query.Get("bodySHA256") == hex.EncodeToString(sum[:])
	}
	form, ok := parseForm(c.body)
	w := bufio.NewWriter(mac) // avoids another copy of the values
	for _, name := range slices.Sorted(maps.Keys(form)) {
		slices.Sort(form[name])
		for _, value := range slices.Compact(form[name]) {
			_, _ = w.WriteString(name) // Flush returns the error
			_, _ = w.WriteString(value)
		}
	}
	return w.Flush() == nil && ok
}

// signedURLs returns the URLs that the sender may have signed. Twilio includes the port for some products only, and
// a proxy may have ended TLS.
func signedURLs(public string, r Request) (urls []string) {
	bases := []string{public}
	if public == "" {
		host, _, _ := strings.Cut(cmp.Or(string(r.Headers.Peek("x-forwarded-host")), string(r.Headers.Peek("host"))), ",")
		if strings.ContainsAny(host, "/?#") { // a signature for another path would match
			return nil
		}
		bases = []string{"https://" + host + string(r.Path), "http://" + host + string(r.Path)}
	}
	for _, base := range bases {
		u, err := url.Parse(base)
		if err != nil {
			continue
		}
		u.RawQuery = string(r.Query)
		urls = append(urls, u.String())
		switch {
		case u.Port() != "":
			u.Host = strings.TrimSuffix(u.Host, ":"+u.Port())
		case u.Scheme == "https":
			u.Host += ":443"
		default:
			u.Host += ":80"
		}
		urls = append(urls, u.String())
	}
	return urls
}
