//go:build !race

package js_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
)

// resized is an expression for a view that follows a buffer, which held "abcd" and then got a new size.
func resized(view string, size int) string {
	return fmt.Sprintf(`((b) => { new Uint8Array(b).set([97, 98, 99, 100]); const a = %s; b.resize(%d); return a })`+
		`(new ArrayBuffer(4, {maxByteLength: 8}))`, view, size)
}

func TestBinaryValues(t *testing.T) {
	const abcd = `Uint8Array.of(97, 98, 99, 100).buffer`
	g := evaluator(t, `{}`)
	for _, c := range []struct {
		expression, bytes string
		json              string // what a record gets instead of the bytes
	}{
		{abcd, "abcd", ""},
		{`new ArrayBuffer(0)`, "", ""},
		{`new SharedArrayBuffer(2)`, "\x00\x00", ""},
		{`new Uint8Array(` + abcd + `, 1, 2)`, "bc", ""},
		{`new DataView(` + abcd + `)`, "abcd", ""},
		{`new DataView(` + abcd + `, 1, 2)`, "bc", ""},
		{`new DataView(` + abcd + `, 4)`, "", ""},
		{resized(`new Uint8Array(b, 1)`, 2), "b", ""},
		{resized(`new Uint8Array(b, 1)`, 5), "bcd\x00", ""},
		{resized(`new DataView(b, 1)`, 3), "bc", ""},
		{resized(`new Uint16Array(b)`, 3), "ab", `{"0":25185}`},
		{`Int8Array.of(-1, 2)`, "\xff\x02", `{"0":-1,"1":2}`},
		{`Uint8ClampedArray.of(300)`, "\xff", `{"0":255}`},
		{`Uint16Array.of(1, 2, 3).subarray(1, 2)`, "\x02\x00", `{"0":2}`},
		{`Float32Array.of(1.5)`, "\x00\x00\xc0\x3f", `{"0":1.5}`},
	} {
		mac := hmac.New(sha256.New, []byte(c.bytes))
		mac.Write([]byte(c.bytes))
		want := fmt.Sprintf("%x %x", sha256.Sum256([]byte(c.bytes)), mac.Sum(nil))
		if got := evaluate(g, `((x) => wasmill.sha256(x) + " " + wasmill.hmacSha256(x, x))(`+c.expression+`)`, "1"); got != want {
			t.Errorf("the hashes of %s are %s, want %s", c.expression, got, want)
		}
		if want = c.bytes; c.json != "" {
			want = c.json
		}
		emit := `((x) => out.emit({key: x, value: x, headers: {h: x}}))(` + c.expression + `)`
		got := g.Run(record.Record{Key: []byte(emit), Value: []byte("1")}).Own
		if len(got) != 1 || string(got[0].Key) != want || string(got[0].Value) != want || string(got[0].Headers[0].Value) != want {
			t.Errorf("%s is written as %+v, want %q", c.expression, got, want)
		}
	}
	if got := evaluate(g, `new TextDecoder().decode(`+resized(`new Uint8Array(b)`, 2)+`)`, "1"); got != "ab" {
		t.Errorf("a view of a resized buffer is decoded as %q", got)
	}
}

func TestUnreadableBuffers(t *testing.T) {
	g := evaluator(t, `{}`)
	for _, value := range []string{
		`((b) => (b.transfer(), b))(new ArrayBuffer(4))`,
		`((a) => (a.buffer.transfer(), a))(new Uint8Array(4))`,
		resized(`new DataView(b, 1, 3)`, 2),
	} {
		for _, use := range []string{`out.keepValue(%s)`, `wasmill.sha256(%s)`, `wasmill.hmacSha256(%s, "a")`} {
			expression := fmt.Sprintf(use, value)
			if got := evaluate(g, expression, "1"); !strings.HasPrefix(got, "TypeError") {
				t.Errorf("%s is %q, want a TypeError", expression, got)
			}
		}
	}
}
