package webhook

import (
	"bytes"
	"net/url"
)

// maxFormParameters bounds the memory for parsing a body that is not verified yet.
const maxFormParameters = 1000

func isForm(h Headers) bool {
	mediaType, _, _ := bytes.Cut(h.Peek("content-type"), []byte(";"))
	return bytes.EqualFold(bytes.TrimSpace(mediaType), []byte("application/x-www-form-urlencoded"))
}

// parseForm returns the parameters of a form or query, and reports whether they are all of it.
func parseForm(text []byte) (_ url.Values, complete bool) {
	if bytes.Count(text, []byte("&")) >= maxFormParameters {
		return nil, false
	}
	form, err := url.ParseQuery(string(text))
	return form, err == nil
}

// formField returns the value of a parameter that occurs once in a form, or nil.
func formField(body []byte, name string) []byte {
	if bytes.HasPrefix(body, []byte("{")) { // a string in JSON could look like parameters
		return nil
	}
	if form, _ := parseForm(body); len(form[name]) == 1 {
		return []byte(form[name][0])
	}
	return nil
}
