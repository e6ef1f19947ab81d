package preflight_test

import (
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

func (f fixture) declaring(declaration string) api.Stage {
	m, _, err := f.PutModule(f.ctx, "typed", wasmtest.Declared(declaration))
	f.check(err)
	return api.Stage{Module: "typed", Version: m.Version}
}

func TestMisspelledDeclaredFieldsAreRefused(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.topic("plain")
	f.topic("out")
	f.produce("plain", `{"customer":{"email":"a"},"items":[{"price":1,"total":1}],"user_id":1}`)
	for declaration, want := range map[string]string{
		`{"paths":["customer.emial"]}`:                             `field "customer.emial", but its input has "customer.email"`,
		`{"fields":[{"name":"UserID","fold":true,"type":"i64"}]}`:  `field "UserID", but its input has "user_id"`,
		`{"fields":[{"name":"User_ID","fold":true,"type":"i64"}]}`: "",
		`{"paths":["items.price","items.prices","total","a.b.c"]}`: "",
		`{"paths":["user_id","userId","customer.phone: string?"]}`: "",
	} {
		stage := f.declaring(declaration)
		f.refused(f.tryView("plain", stage), want)
		f.refused(f.tryPipeline("plain", stage), want)
		if want != "" {
			f.refused(f.tryDerivation("plain", "out", stage), want)
		} else {
			f.check(f.DeletePipeline(f.ctx, "plain", nil))
		}
	}
}

func TestDeclaredFieldsAreComparedWithSchemas(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.topic("avro")
	f.register("avro-value", "email")
	try := func(paths, encode, want string) {
		t.Helper()
		stage := f.declaring(`{"paths":` + paths + `}`)
		stage.Decode, stage.Encode = encode == "", encode
		f.refused(f.tryView("avro", stage), want)
	}
	try(`["emial"]`, "json", `field "emial", but its input has "email"`)
	try(`["email","total"]`, "", `field "total", which the schema of its input lacks`)
	try(`["total: number"]`, "json", `requires the field "total", which its input cannot have`)
	try(`["email","total"]`, "json", "")
	try(`["email"]`, "", "")
}

func TestDeclaredFieldsFollowTheFlow(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.topic("in")
	f.topic("out")
	f.produce("in", `{"email":"a"}`)
	rename := builtins(`rename {"fields":{"email":"contact"}}`)[0]
	masks := f.declaring(`{"paths":["email"]}`)
	const moved = `field "email", but its input has "contact"`
	f.refused(f.tryView("in", rename, masks), "stage 1 .*"+moved)
	f.refused(f.tryView("in", rename, f.declaring(`{"paths":["contact","email"]}`)), "")

	f.refused(f.tryView("out", masks), "")
	f.refused(f.tryDerivation("in", "out", builtins(`project {"fields":{"contact":"email"}}`)...), "would break view out-view.*"+moved)

	// The records of a topic are the output of its pipeline, and must not refuse the stages that have made them.
	f.topic("written")
	stages := []api.Stage{f.declaring(`{"paths":["user_id"]}`), builtins(`rename {"fields":{"user_id":"userId"}}`)[0]}
	f.refused(f.tryPipeline("written", stages...), "")
	f.produce("written", `{"user_id":1}`)
	f.refused(f.tryPipeline("written", append(stages, builtins("pass {}")...)...), "")
}
