package httpapi

import (
	"slices"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

func TestRollbackTarget(t *testing.T) {
	t.Parallel()
	ts := serveReal(t)
	const pipeline, rollback = "/v1/topics/rolled/pipeline", "/v1/topics/rolled/pipeline/rollback"
	ts.wantCode(errcode.UnknownTopicOrPartition, ts.get(rollback))
	ts.want(201, ts.post("/v1/topics", mediaJSON, `{"name":"rolled"}`))
	for _, name := range []string{"a", "b"} {
		ts.want(201, ts.put("/v1/modules/"+name, mediaWasm, string(wasmtest.Identity())))
	}
	expect := func(query string, current, version uint64, module string, missing ...string) {
		t.Helper()
		got := decodeAnswer[api.RollbackTarget](ts, 200, ts.get(rollback+query))
		if got.CurrentVersion != current || got.Version != version || len(got.Stages) != 1 ||
			got.Stages[0].Module != module || !slices.Equal(got.MissingModules, missing) {
			t.Errorf("got %+v, want version %d of %d with module %s, missing %q", got, version, current, module, missing)
		}
	}
	ts.want(201, ts.put(pipeline, mediaJSON, `{"stages":[{"module":"a"}]}`))
	ts.wantCode(errcode.NotFound, ts.get(rollback))
	ts.want(200, ts.put(pipeline, mediaJSON, `{"stages":[{"module":"b"}]}`))
	expect("", 2, 1, "a")
	ts.want(200, ts.put(pipeline, mediaJSON, `{"stages":[{"module":"b"}],"candidate":{"stages":[{"module":"a"}]}}`))
	expect("", 3, 3, "b")
	ts.want(200, ts.post(rollback, "", ""))
	expect("", 4, 1, "a") // versions 2 and 3 have the active stages
	expect("?version=2", 4, 2, "b")
	ts.wantCode(errcode.NotFound, ts.get(rollback+"?version=9"))
	ts.want(204, ts.delete("/v1/modules/a"))
	expect("", 4, 1, "a", "a@1")
	ts.want(204, ts.delete(pipeline))
	expect("", 0, 4, "b")
}
