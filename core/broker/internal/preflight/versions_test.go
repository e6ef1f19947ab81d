package preflight_test

import (
	"testing"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/schema/registry"
)

// Records keep the fields of a soft-deleted version, so a mask must be able to name them.
func TestMasksMayNameTheFieldsOfSoftDeletedVersions(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.register("people-value", "passport")
	f.register("people-value", "name")
	f.topic("people", "value.schema.subject=people-value")
	answer, err := broker.NewSchemas(f.Broker.Broker).Serve(f.ctx, &registry.Request{
		Op: registry.DeleteVersion, Subject: "people-value", Version: 1,
	})
	if f.check(err); answer.Refusal != nil {
		t.Fatal(answer.Refusal)
	}
	f.refused(f.tryView("people", builtins(masking("passport"))...), "")
	f.refused(f.tryView("people", builtins(masking("pasport"))...), `"pasport".*"passport"`)
}
