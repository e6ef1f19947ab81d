package preflight_test

import (
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/metadata"
)

func TestAStoredViewThatExposesAKeyIsReportedAndBlocksNoChange(t *testing.T) {
	f := start(t)
	f.topic("signups")
	redact := f.plugin("redact")
	f.view("signups", redact(`{"mask":["mail"]}`, false))
	_, err := f.Parts.Changes.Serve(f.ctx, metadata.PutConnector{ // unchecked, as in an earlier release
		Kind: string(api.KindSource), Name: "shop", Spec: []byte(`{"topic":"signups","key_field":"mail"}`), Writes: []string{"signups"}, Paused: true,
	}, "")
	f.check(err)
	f.view("signups", redact(`{"mask":["mail","card"]}`, false))
	var found []string
	for _, p := range f.Parts.Checker.Problems(f.ctx) {
		found = append(found, p.Name+": "+p.Detail)
	}
	f.want(found, "^signups-view: view signups-view redacts the key_field")
}
