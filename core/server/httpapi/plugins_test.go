package httpapi

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/plugins"
)

func TestPluginsCanBeListedAndDownloaded(t *testing.T) {
	t.Parallel()
	ts := serve(t, Options{})
	var list api.PluginList
	if err := json.Unmarshal(ts.want(200, ts.get("/v1/plugins")).body, &list); err != nil {
		t.Fatal(err)
	}
	if len(list.Plugins) != len(builtin.All()) || string(list.Plugins[0].Example) != builtin.All()[0].Example {
		t.Errorf("plugins: %+v", list.Plugins)
	}
	for name, want := range map[string]bool{"unique": true, "aggregate": true, "join": true, "dedupe": false, "lookup": false} {
		if !slices.ContainsFunc(list.Plugins, func(p api.Plugin) bool { return p.Name == name && p.Stateful == want }) {
			t.Errorf("%s is not listed with stateful %t", name, want)
		}
	}
	wasm, err := plugins.Module("redact")
	if err != nil || !bytes.Equal(ts.want(200, ts.get("/v1/plugins/redact")).body, wasm) {
		t.Errorf("the download differs from the plugin: %v", err)
	}
	ts.wantCode(errcode.NotFound, ts.get("/v1/plugins/..%2Fredact"))
}

func TestDraftsRunWithoutBeingStored(t *testing.T) {
	t.Parallel()
	ts := serveReal(t)
	run := func(query, members string) answer {
		return ts.post("/v1/modules/mine/dry-run"+query, mediaJSON, `{`+members+`,"records":[{"value":{"card":"1"}}]}`)
	}
	for members, want := range map[string]string{
		`"plugin":"redact","config":{"mask":["card"]}`:                     `"[redacted]"`,
		`"plugin":"redact","config":{"mask":["card"]},"text":true`:         `\"[redacted]\"`,
		`"script":"export const transform = (r, out) => out.keepValue(7)"`: `"value":7`,
	} {
		got := string(ts.want(200, run("", members)).body)
		if !strings.Contains(got, want) || !strings.Contains(got, `"module":"mine@draft"`) {
			t.Errorf("%s: %s", members, got)
		}
	}
	if got := ts.wantCode(errcode.InvalidModule, run("", `"script":"\nlet = ("`)); !strings.Contains(got["detail"].(string), "mine.js:2") {
		t.Errorf("the syntax error has no location: %v", got)
	}
	ts.wantCode(errcode.InvalidModule, run("", `"script":""`))
	ts.wantCode(errcode.InvalidModule, run("", `"plugin":"nope"`))
	ts.wantCode(errcode.InvalidPipeline, run("", `"plugin":"redact","config":{"nope":1}`))
	ts.wantCode(errcode.InvalidRequest, run("", `"plugin":"redact","script":"1"`))
	ts.wantCode(errcode.InvalidRequest, run("", `"language":"perl","script":"1"`))
	if got := ts.wantCode(errcode.InvalidModule, run("", `"language":"python","script":""`)); !strings.Contains(got["detail"].(string), "mine.py") {
		t.Errorf("the script was not taken for Python: %v", got)
	}
	ts.wantCode(errcode.InvalidRequest, run("?version=1", `"plugin":"redact"`))
	ts.wantCode(errcode.UnknownModule, run("", `"plugin":null,"script":null`))
	if got := string(ts.want(200, ts.get("/v1/modules")).body); !strings.Contains(got, `"modules":[]`) {
		t.Errorf("a draft was stored: %s", got)
	}
}
