package wire

import (
	"encoding/json"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/errcode/remedy"
)

func TestAdviceSurvivesForwardingAndWrapping(t *testing.T) {
	original := remedy.ListViews.New(errcode.UnknownView, "no view").With("view", "v")
	text, err := json.Marshal(original)
	if err != nil {
		t.Fatal(err)
	}
	forwarded := new(errcode.Error)
	if err := json.Unmarshal(text, forwarded); err != nil {
		t.Fatal(err)
	}
	wrapped := errcode.New(errcode.InvalidRequest, "%w", original).With("view", "v")
	for _, e := range []*errcode.Error{original, original, forwarded, wrapped} { // twice: errors are immutable
		got := WithAdvice(e)
		if got.Detail != e.Detail+"; GET /v1/views lists them" || len(got.Fields) != 1 || got.Fields["view"] != "v" {
			t.Errorf("%v became %v with fields %v", e, got, got.Fields)
		}
	}
}
