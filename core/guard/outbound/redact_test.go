package outbound

import (
	"bytes"
	"encoding/base64"
	"strings"
	"testing"
)

const echoedToken = "/1w2e3/I7O8+9a0s/h4j5k="

var echoes = NewEchoFilter(Secrets{
	"bearer": "Bearer " + echoedToken, "short": "Token abc123def4", "suffix": "/completions?key=k3y-k3y-k3y&mode=standard",
	"basic": "Basic " + base64.StdEncoding.EncodeToString([]byte("reporting:pass😀word")),
})

func TestEchoesAreFoundInAnyEscaping(t *testing.T) {
	forms := []string{"abc123def4", "k3y-k3y-k3y", `pass\ud83d\ude00word`}
	for _, pairs := range [][]string{
		{"/", `\/`}, {"/", `\\\/`}, {"=", `\u003d`}, {"+", `\u002B`, "/", `\/`}, {"/", `\x2f`}, {"/", "%2f"}, {"=", "%253D"},
		{"+", "%2B", "/", `\/`}, {"/", "&#x2F;", "+", "&#43;", "=", "&equals;"}, {"/", `\u0026#47;`},
	} {
		forms = append(forms, strings.NewReplacer(pairs...).Replace(echoedToken))
	}
	const other = `reporting standard completions 100% \/ &amp; %41 \u00e9\n`
	for _, form := range forms {
		if got, _ := echoes.Redact([]byte(other + form + other + form)); string(got) != other+redacted+other+redacted {
			t.Errorf("%s became %s", form, got)
		}
	}
	for _, prefix := range []string{"", "a", "ab"} {
		if _, found := echoes.Redact(base64.StdEncoding.AppendEncode(nil, []byte(prefix+echoedToken+"z"))); !found {
			t.Errorf("the token is not found in Base64 after %q", prefix)
		}
	}
}

func FuzzRedact(f *testing.F) {
	f.Add(`\u00`, `%`)
	f.Add(`&ampabc;\`, `&#;\x`)
	f.Fuzz(func(t *testing.T, before, after string) {
		if got, _ := echoes.Redact([]byte(before + echoedToken + after)); bytes.Contains(got, []byte(echoedToken)) {
			t.Errorf("got %s", got)
		}
	})
}

func TestEndpointQueries(t *testing.T) {
	for query, allowed := range map[string]bool{
		"model=small&api-version=2024-02-15": true, "query=INSERT%20INTO+t&max_tokens=9": true,
		"api_key=hunter2": false, "a=1&%74oken=hunter2": false, "a=1;Password=hunter2": false, "code=hunter2": false, "q=a hunter2": false,
	} {
		if _, err := ParseEndpoint("https://a.test/?" + query); (err == nil) != allowed || err != nil && strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v", query, err)
		}
	}
}
