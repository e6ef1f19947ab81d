package httpapi

import (
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
)

func TestDecodeValues(t *testing.T) {
	t.Parallel()
	ts := serveReal(t)
	ts.want(200, ts.post("/subjects/ids-value/versions", mediaRegistry, `{"schema":"\"long\""}`))
	const valid, truncated, unknownSchema, unframed = `"AAAAAAGCgICAgICAIA=="`, `"AAAAAAGC"`, `"AAAAAAkC"`, `"e30="`
	decode := func(values ...string) answer {
		return ts.post("/v1/decode", mediaJSON, `{"values_b64":[`+strings.Join(values, ",")+`]}`)
	}
	got := decodeAnswer[api.DecodeResult](ts, 200, decode(valid, truncated, unknownSchema, unframed)).Values
	if len(got) != 4 || got[0] != (api.DecodedValue{JSON: "9007199254740993"}) {
		t.Fatalf("decoded %+v", got)
	}
	for _, v := range got[1:] {
		if v.JSON != "" || v.Error == "" {
			t.Errorf("want an error: %+v", v)
		}
	}
	for _, refused := range []answer{decode(), decode(`"?"`), decode(strings.Repeat(valid+",", maxDecodeValues) + valid)} {
		ts.wantCode(errcode.InvalidRequest, refused)
	}
}
