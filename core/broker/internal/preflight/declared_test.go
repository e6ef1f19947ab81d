package preflight_test

import (
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

func (f fixture) declaring(declaration string) api.Stage {
	_, _, err := f.PutModule(f.ctx, "typed", wasmtest.Declared(declaration))
	f.check(err)
	return api.Stage{Module: "typed"}
}

func TestMisspelledDeclaredFieldsAreFound(t *testing.T) {
	f := start(t)
	f.topic("plain")
	f.produce("plain", `{"customer":{"email":"a"},"items":[{"price":1}],"user_id":1}`)
	f.want(f.view("plain", f.declaring(`{"paths":["customer.emial","items.price","items.prices","total","userId"]}`)),
		`field "userId", but its input has "user_id"`, `field "customer.emial", but its input has "email"`)
	f.want(f.view("plain", f.declaring(`{"fields":[{"name":"User_ID","fold":true,"type":"i64"}]}`)))

	f.topic("avro")
	f.produce("avro", f.register("avro-value", "email"))
	stage := f.declaring(`{"paths":["emial","total"]}`)
	stage.Decode = true
	f.want(f.view("avro", stage), `field "emial", but its input has "email"`, `field "total", which the schema of its input lacks`)
	stage.Decode, stage.Encode = false, "json"
	f.want(f.view("avro", stage), `field "emial", but its input has "email"`)
}
