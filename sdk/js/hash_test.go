//go:build !race

package js_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/sdk/conformance"
)

func TestHashes(t *testing.T) {
	g := evaluator(t, `{}`)
	// The vectors of FIPS 180 and RFC 4231.
	for expression, want := range map[string]string{
		`wasmill.sha256("")`:              "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855",
		`wasmill.sha256("abc")`:           "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad",
		`wasmill.sha256("a".repeat(1e6))`: "cdc76e5c9914fb9281a1c7e284d73e67f1809a48a497200e046d39ccc7112cd0",
		`wasmill.hmacSha256(new Uint8Array(20).fill(0x0b), "Hi There")`: "b0344c61d8db38535ca8afceaf0bf12b" +
			"881dc200c9833da726e9376c2e32cff7",
		`wasmill.hmacSha256("Jefe", "what do ya want for nothing?")`: "5bdcc146bf60754e6a042426089575c7" +
			"5a003f089d2739839dec58b964ec3843",
	} {
		if got := evaluate(g, expression, "1"); got != want {
			t.Errorf("%s is %s, want %s", expression, got, want)
		}
	}
	for length := range 140 { // around the block size, for both data and key
		text := strings.Repeat("x", length)
		mac := hmac.New(sha256.New, []byte(text))
		mac.Write([]byte("é" + text))
		want := fmt.Sprintf("%x %x", sha256.Sum256([]byte(text)), mac.Sum(nil))
		const both = `wasmill.sha256(new TextEncoder().encode(v)) + " " + wasmill.hmacSha256(v, "é" + v)`
		if got := evaluate(g, both, `"`+text+`"`); got != want {
			t.Errorf("%d bytes: %s, want %s", length, got, want)
		}
	}
	binary := record.Record{Key: []byte(`wasmill.sha256(record.header("h"))`)}
	binary.Headers = []record.RecordHeader{{Key: []byte("h"), Value: []byte("\xff\x00")}}
	if got := g.Run(binary).Own; len(got) != 1 || string(got[0].Value) != fmt.Sprintf("%x", sha256.Sum256([]byte("\xff\x00"))) {
		t.Errorf("a binary header: %+v", got)
	}
	for _, expression := range []string{
		`wasmill.sha256()`, `wasmill.sha256(null)`, `wasmill.sha256(() => 1)`, `wasmill.hmacSha256("key")`,
		`wasmill.hmacSha256(config.missing, "a")`, `wasmill.hmacSha256(config, "a")`,
	} {
		if got := evaluate(g, expression, "1"); !strings.HasPrefix(got, "TypeError") {
			t.Errorf("%s is %q, want a TypeError", expression, got)
		}
	}

	t.Run("equals the redact plugin", func(t *testing.T) {
		const key = "0123456789abcdéf"
		redact, err := conformance.Load(t, readFile(t, "../../plugins/redact/redact.wasm"), `{"hash":["a"],"key":"`+key+`"}`)
		if err != nil {
			t.Fatal(err)
		}
		for _, field := range []string{`"ann@x.org"`, `""`, `"\u00e9\n😀"`, `42`, `1234567890123456789`, `true`, `{"b":[1]}`} {
			value := `{"a":` + field + `}`
			want := redact.Run(record.Record{Value: []byte(value)}).Own[0].Value
			if got := evaluate(g, `({a: wasmill.hmacSha256("`+key+`", v.a)})`, value); got != string(want) {
				t.Errorf("%s: %s, want %s", field, got, want)
			}
		}
	})
}
