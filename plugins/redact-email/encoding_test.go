package main

import (
	"testing"

	"github.com/wasmill/wasmill/sdk/go/wasmilltest"
)

func TestBinaryValuesAreNotCorrupted(t *testing.T) {
	run := wasmilltest.New(t, newRedactor())
	for value, want := range map[string]wasmilltest.Verdict{
		"\x08\x07\x12\x0fann@example.org\x18\x2a": wasmilltest.Rejected,
		"\n\tann@x.org":              wasmilltest.Rejected,
		"\x81\xa1m\xa9ann@x.org":     wasmilltest.Rejected,
		"\x08\x07@\x01":              wasmilltest.Rejected,
		"\x00\x00\x00\x00\x01{}":     wasmilltest.Rejected,
		"a\x00@\x00x\x00":            wasmilltest.Rejected,
		"Gr\xfc\xdfe\tann@x.org\r\n": wasmilltest.Changed,
	} {
		if got := run.Values(value).Verdict(0); got != want {
			t.Errorf("%q is %s, want %s", value, got, want)
		}
	}
}

func TestMaskedKeysStayDistinct(t *testing.T) {
	run := wasmilltest.New(t, newRedactor(), wasmilltest.Config(`{"replacement":"-"}`))
	got := run.Values(`{"a@x.org":1,"b@x.org" :{"a@x.org":"c@x.org"},"-#2":3}`, `{"b@x.org":1}`)
	own := got.Own()
	if string(own[0].Value) != `{"-":1,"-#3" :{"-":"-"},"-#2":3}` || string(own[1].Value) != `{"-":1}` {
		t.Errorf("%s", got)
	}
}

func TestURLEncodedAddresses(t *testing.T) {
	got := wasmilltest.New(t, newRedactor()).Values(`["5%","/?a=ann%40x.org&b=joe%2540x.org"]`)
	if string(got.Own()[0].Value) != `["5%","/?a=[redacted]&b=[redacted]"]` {
		t.Errorf("%s", got)
	}
}
