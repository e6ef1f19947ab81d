package langs_test

import (
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/sdk/conformance"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

func TestRustDeclaresFields(t *testing.T) {
	const value = `{"isNew":true,"id":18446744073709551614,"type":-127,"the ratio":0.5,"other": 1.0,"text":"\u00e9\"","price":"12.50",` +
		`"raw":{"a": 1},"data":"AQID","times":[1500,"2026-07-01T12:00:00.5+02:00"],"counts":{"a":[1,null]},"nulled":1,"removed":1,` +
		`"items":[{"n":2,"sku":"A"},{"n":0,"sku":"B"},{"n":1,"sku":"C"}]}`
	const changed = `{"isNew":false,"id":18446744073709551615,"type":-128,"the ratio":0.25,"other": 1.0,"text":"É\"","price":"12.501",` +
		`"raw":[{"a": 1}],"data":"AwIB","times":[61500,"2026-07-01T12:01:00.5+02:00"],"counts":{"a":[1,null],"new":[null,-1]},"nulled":null,` +
		`"items":[{"n":1,"sku":"C"},{"n":2,"sku":"A"}],"added":{"n":0}}`
	with := func(old, text string) record.Record {
		return record.Record{Value: []byte(strings.Replace(value, old, text, 1))}
	}
	// The second record shows that nothing of the first one stays in the reused struct.
	got := conformance.Run(t, rustGuest(t, "fields"), `{}`, with("", ""), record.Record{Key: []byte("keep"), Value: []byte(value)},
		record.Record{}, with("-127", "-129"), with(`"isNew":true,`, ""), with(`"n":0`, `"n":null`))
	if len(got.Routed) != 1 || string(got.Routed[0].Value) != changed || string(got.Own[0].Value) != "whole" {
		t.Fatalf("routed %+v, verdicts %+v\nwant %s", got.Routed, got.Verdicts, changed)
	}
	if v := got.Verdicts; v[1].Kind != pipeline.Kept || v[2].Kind != pipeline.Kept {
		t.Errorf("an unchanged record and a tombstone: %+v", v[1:3])
	}
	for i, name := range []string{`"type"`, `"isNew"`, `"items.n"`} {
		if v := got.Verdicts[3+i]; v.Kind != pipeline.Rejected || !strings.Contains(v.Message, name) {
			t.Errorf("%+v, want a failure that names %s", v, name)
		}
	}
}
