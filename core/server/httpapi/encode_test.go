package httpapi

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
)

func TestEncodeValue(t *testing.T) {
	t.Parallel()
	ts := serveReal(t)
	for _, kind := range []string{"int", "long"} {
		schema := `{"type":"record","name":"Order","fields":[{"name":"total","type":"` + kind + `"}]}`
		ts.want(200, ts.post("/subjects/orders-value/versions", mediaRegistry, fmt.Sprintf(`{"schema":%q}`, schema)))
	}
	encode := func(subject, text string) answer {
		return ts.post("/v1/encode", mediaJSON, fmt.Sprintf(`{"subject":%q,"json":%q}`, subject, text))
	}
	got := decodeAnswer[api.EncodeResult](ts, 200, encode("orders-value", `{"total":9007199254740993}`))
	if value := base64.StdEncoding.EncodeToString(got.Value); got.SchemaID != 2 || value != "AAAAAAKCgICAgICAIA==" {
		t.Errorf("encoded with schema %d as %s", got.SchemaID, value)
	}
	for text, field := range map[string]string{`{"total":"a"}`: "total", `{}`: "total", `{"total":1,"extra":2}`: "extra"} {
		problem := ts.wantCode(errcode.InvalidRecord, encode("orders-value", text))
		if !strings.Contains(fmt.Sprint(problem["detail"]), field) {
			t.Errorf("%s: the error does not name %s: %v", text, field, problem["detail"])
		}
	}
	ts.wantCode(errcode.InvalidRecord, encode("orders-value", `{"total":`))
	ts.wantCode(errcode.NotFound, encode("unknown", "1"))
	ts.wantCode(errcode.InvalidRequest, encode("", "1"))
	ts.wantCode(errcode.InvalidRequest, encode("orders-value", ""))
}
