package apitest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"github.com/wasmill/wasmill/core/errcode"
)

// resource is a kind of thing that has versions: made and replaced by PUT, taken away by DELETE.
type resource struct {
	kind    string
	path    string // of one of them
	body    string // of a PUT, with a place for the stages
	missing errcode.Code
}

// versioned are the resources whose versions count. Each has topics of its own, which its kind names.
var versioned = []resource{
	{"pipeline", "/v1/topics/pipeline-in/pipeline", `{%s}`, errcode.NotFound},
	{"view", "/v1/views/seen", `{"topic":"view-in",%s}`, errcode.UnknownView},
	{"derivation", "/v1/derivations/copy", `{"topic":"derivation-in","output":"derivation-out",%s}`, errcode.UnknownDerivation},
}

// conformVersions follows one resource through its life: the status of every call, its versions, and
// what becomes of calls that name one.
func conformVersions(k *kit, r resource) {
	k.topic(r.kind + "-in")
	k.topic(r.kind + "-out")
	module := "for-" + r.kind
	k.module(module, 2)
	body := func(version int) string {
		return fmt.Sprintf(r.body, fmt.Sprintf(`"stages":[{"module":"%s@%d"}]`, module, version))
	}
	// is demands a version in the answer and in its ETag.
	is := func(status int, version int, a reply) {
		k.t.Helper()
		k.same(k.want(status, a), "version", fmt.Sprint(version))
		if got, want := a.Header.Get("ETag"), fmt.Sprintf(`"%d"`, version); got != want {
			k.t.Errorf("ETag is %s, want %s", got, want)
		}
	}
	conflict := func(version int, a reply) {
		k.t.Helper()
		k.same(k.refused(errcode.VersionConflict, a), "version", fmt.Sprint(version))
	}
	const created, replaced, done = http.StatusCreated, http.StatusOK, http.StatusNoContent

	k.refused(r.missing, k.do("GET", r.path, ""))
	k.refused(r.missing, k.do("DELETE", r.path, ""))
	conflict(0, k.do("PUT", r.path, body(1), "If-Match", `"1"`))
	is(created, 1, k.do("PUT", r.path, body(1)))
	is(replaced, 1, k.do("PUT", r.path, body(1))) // nothing changes
	is(replaced, 1, k.do("GET", r.path, ""))
	is(replaced, 2, k.do("PUT", r.path, body(2)))

	conflict(2, k.do("PUT", r.path, body(1), "If-Match", `"1"`))
	conflict(2, k.do("PUT", r.path, body(2), "If-Match", `"1"`)) // even if nothing would change
	conflict(2, k.do("PUT", r.path, body(1), "If-None-Match", "*"))
	is(replaced, 3, k.do("PUT", r.path, body(1), "If-Match", `"2"`))
	for _, bad := range []string{"3", `W/"3"`, `"0"`, `""`, `"x"`, `"3", "4"`, "*"} {
		k.refused(errcode.InvalidRequest, k.do("PUT", r.path, body(2), "If-Match", bad))
		k.refused(errcode.InvalidRequest, k.do("DELETE", r.path, "", "If-Match", bad))
	}
	k.refused(errcode.InvalidRequest, k.do("PUT", r.path, body(2), "If-None-Match", `"3"`))
	k.refused(errcode.InvalidRequest, k.do("PUT", r.path, body(2), "If-Match", `"3"`, "If-None-Match", "*"))
	is(replaced, 3, k.do("GET", r.path, "")) // what was refused changed nothing

	k.refused(errcode.InvalidPipeline, k.do("PUT", r.path, fmt.Sprintf(r.body, `"stages":[]`)))
	k.refused(errcode.UnknownModule, k.do("PUT", r.path, fmt.Sprintf(r.body, `"stages":[{"module":"none"}]`)))

	conflict(3, k.do("DELETE", r.path, "", "If-Match", `"2"`))
	k.want(done, k.do("DELETE", r.path, "", "If-Match", `"3"`))
	k.refused(r.missing, k.do("GET", r.path, ""))
	is(created, 4, k.do("PUT", r.path, body(1), "If-None-Match", "*")) // versions count on
	k.want(done, k.do("DELETE", r.path, ""))
	k.refused(r.missing, k.do("DELETE", r.path, ""))
	is(created, 5, k.do("PUT", r.path, body(1)))
}

func conformViews(k *kit) {
	k.topic("clicks")
	k.module("for-clicks", 1)
	const stages = `"stages":[{"module":"for-clicks"}]`
	if got := k.want(http.StatusOK, k.do("GET", "/v1/views", ""))["views"]; got == nil {
		k.t.Error("a list of views is null")
	}
	k.refused(errcode.UnknownTopicOrPartition, k.do("PUT", "/v1/views/clicks-seen", `{"topic":"none",`+stages+`}`))
	k.refused(errcode.TopicAlreadyExists, k.do("PUT", "/v1/views/clicks", `{"topic":"clicks",`+stages+`}`))
	k.want(http.StatusCreated, k.do("PUT", "/v1/views/clicks-seen", `{"topic":"clicks",`+stages+`}`))
	k.refused(errcode.ViewReadOnly, k.do("PUT", "/v1/views/deeper", `{"topic":"clicks-seen",`+stages+`}`))
	k.refused(errcode.TopicAlreadyExists, k.do("POST", "/v1/topics", `{"name":"clicks-seen"}`))
	k.refused(errcode.ViewReadOnly, k.do("POST", "/v1/topics/clicks-seen/records", "x", "Content-Type", "text/plain"))
	k.refused(errcode.ViewReadOnly, k.do("PUT", "/v1/topics/clicks-seen/pipeline", `{`+stages+`}`))
	k.refused(errcode.TopicInUse, k.do("DELETE", "/v1/topics/clicks", ""))
	topic := k.want(http.StatusOK, k.do("GET", "/v1/topics/clicks-seen", ""))
	k.same(topic, "name", `"clicks-seen"`)
	k.same(topic, "view_of", `"clicks"`)
	k.same(topic, "pipeline_version", "1")
	k.want(http.StatusNoContent, k.do("DELETE", "/v1/views/clicks-seen", ""))
	k.want(http.StatusNoContent, k.do("DELETE", "/v1/topics/clicks", ""))
}

func conformDerivations(k *kit) {
	for _, name := range []string{"from", "to", "elsewhere"} {
		k.topic(name)
	}
	k.module("for-from", 1)
	const path, stages = "/v1/derivations/moves", `"stages":[{"module":"for-from"}]`
	if got := k.want(http.StatusOK, k.do("GET", "/v1/derivations", ""))["derivations"]; got == nil {
		k.t.Error("a list of derivations is null")
	}
	k.refused(errcode.UnknownTopicOrPartition, k.do("PUT", path, `{"topic":"none","output":"to",`+stages+`}`))
	k.refused(errcode.UnknownTopicOrPartition, k.do("PUT", path, `{"topic":"from","output":"none",`+stages+`}`))
	d := k.want(http.StatusCreated, k.do("PUT", path, `{"topic":"from","output":"to","start_from":"latest",`+stages+`}`))
	k.same(d, "start_from", `"latest"`)
	k.refused(errcode.AlreadyExists, k.do("PUT", path, `{"topic":"from","output":"elsewhere",`+stages+`}`))
	k.refused(errcode.AlreadyExists, k.do("PUT", path, `{"topic":"from","output":"to","start_from":"earliest",`+stages+`}`))
	k.refused(errcode.TopicInUse, k.do("DELETE", "/v1/topics/to", ""))
	got := k.want(http.StatusOK, k.do("GET", path, ""))
	if n := len(got["progress"].([]any)); n != 1 || got["id"] != d["id"] {
		k.t.Errorf("%d partitions' progress of derivation %v, want 1 of %v", n, got["id"], d["id"])
	}
	conformPause(k, path)
	k.want(http.StatusNoContent, k.do("DELETE", path, ""))
	k.refused(errcode.InvalidRequest, k.do("PUT", path, `{"topic":"from","output":"to","start_from":"yesterday",`+stages+`}`))
	for _, start := range []string{`"0"`, `"7"`, `"2026-01-31T08:00:00Z"`} {
		k.same(k.want(http.StatusCreated, k.do("PUT", path, `{"topic":"from","output":"to","start_from":`+start+`,`+stages+`}`)), "start_from", start)
		k.want(http.StatusNoContent, k.do("DELETE", path, ""))
	}
	k.refused(errcode.UnknownDerivation, k.do("PATCH", path, `{"paused":true}`))
	k.want(http.StatusNoContent, k.do("DELETE", "/v1/topics/to", ""))
}

// conformPause pauses a derivation, resumes it and lets it begin anew.
func conformPause(k *kit, path string) {
	is := func(paused, start string, a reply) {
		k.t.Helper()
		d := k.want(http.StatusOK, a)
		k.same(d, "start_from", start)
		if got := fmt.Sprint(d["paused"] == true); got != paused {
			k.t.Errorf("paused is %s, want %s", got, paused)
		}
	}
	is("true", `"latest"`, k.do("PATCH", path, `{"paused":true}`, "If-Match", `"1"`))
	is("true", `"latest"`, k.do("GET", path, ""))
	is("true", `"2026-01-31T08:00:00Z"`, k.do("PATCH", path, `{"start_from":"2026-01-31T08:00:00Z"}`))
	is("false", `"0"`, k.do("PATCH", path, `{"paused":false,"start_from":"0"}`))
	k.refused(errcode.InvalidRequest, k.do("PATCH", path, `{"start_from":"yesterday"}`))
	k.refused(errcode.InvalidRequest, k.do("PATCH", path, `{}`))
	k.refused(errcode.VersionConflict, k.do("PATCH", path, `{"paused":true}`, "If-Match", `"9"`))
}

// conformCandidate tries a version of a pipeline out, takes it back, and promotes it.
func conformCandidate(k *kit) {
	k.topic("tried")
	k.module("for-tried", 2)
	const path = "/v1/topics/tried/pipeline"
	const first, second = `"stages":[{"module":"for-tried@1"}]`, `"stages":[{"module":"for-tried@2"}]`
	is := func(status int, stages, candidate string, a reply) {
		k.t.Helper()
		p := k.want(status, a)
		for what, want := range map[string]string{"stages": stages, "candidate": candidate} {
			text, err := json.Marshal(p[what])
			if err != nil || !strings.Contains(string(text), want) {
				k.t.Errorf("%s is %s, want %s; %v", what, text, want, err)
			}
		}
	}
	k.refused(errcode.NotFound, k.do("POST", path+"/promote", ""))
	is(http.StatusCreated, `[]`, `"version":1`, k.do("PUT", path, `{"stages":[],"candidate":{`+first+`}}`))
	k.want(http.StatusNoContent, k.do("POST", path+"/rollback", ""))
	k.refused(errcode.NotFound, k.do("GET", path, ""))
	is(http.StatusCreated, `[]`, `"version":1`, k.do("PUT", path, `{"stages":[],"candidate":{`+first+`}}`))
	is(http.StatusOK, `"version":1`, `null`, k.do("POST", path+"/promote", ""))
	k.refused(errcode.NotFound, k.do("POST", path+"/promote", ""))
	k.refused(errcode.InvalidPipeline, k.do("PUT", path, `{`+first+`,"candidate":{"stages":[]}}`))
	k.refused(errcode.InvalidPipeline, k.do("PUT", path, `{`+first+`,"candidate":{`+second+`,"percent":101}}`))
	k.refused(errcode.InvalidPipeline, k.do("PUT", path, `{`+first+`,"candidate":{`+second+`,"percent":1,"partitions":[0]}}`))
	is(http.StatusOK, `"version":1`, `"partitions":[0]`, k.do("PUT", path, `{`+first+`,"candidate":{`+second+`,"partitions":[0]}}`))
	is(http.StatusOK, `"version":1`, `"percent":10`, k.do("PUT", path, `{`+first+`,"candidate":{`+second+`,"percent":10}}`))
	k.refused(errcode.ModuleInUse, k.do("DELETE", "/v1/modules/for-tried?version=2", ""))
	is(http.StatusOK, `"version":1`, `null`, k.do("POST", path+"/rollback", ""))
	is(http.StatusOK, `"version":1`, `"percent":20`, k.do("PUT", path, `{`+first+`,"candidate":{`+second+`,"percent":20}}`))
	k.refused(errcode.VersionConflict, k.do("POST", path+"/promote", "", "If-Match", `"1"`))
	is(http.StatusOK, `"version":2`, `null`, k.do("POST", path+"/promote", ""))
	is(http.StatusOK, `"version":1`, `null`, k.do("POST", path+"/rollback", ""))
}

// conformRollback takes a pipeline back to the version before, and again, and to one that is named.
func conformRollback(k *kit) {
	k.topic("rolled")
	k.module("for-rolled", 3)
	const path, rollback = "/v1/topics/rolled/pipeline", "/v1/topics/rolled/pipeline/rollback"
	// is demands a version of the pipeline with a version of the module.
	is := func(status, version, module int, a reply) {
		k.t.Helper()
		p := k.want(status, a)
		k.same(p, "version", fmt.Sprint(version))
		if got := p["stages"].([]any)[0].(map[string]any)["version"]; fmt.Sprint(got) != fmt.Sprint(module) {
			k.t.Errorf("version %d has version %v of the module, want %d", version, got, module)
		}
	}
	k.refused(errcode.UnknownTopicOrPartition, k.do("POST", "/v1/topics/none/pipeline/rollback", ""))
	k.refused(errcode.NotFound, k.do("POST", rollback, ""))
	for version := range 2 {
		k.want([]int{http.StatusCreated, http.StatusOK}[version], k.do("PUT", path, fmt.Sprintf(`{"stages":[{"module":"for-rolled@%d"}]}`, version+1)))
	}
	is(http.StatusOK, 3, 1, k.do("POST", rollback, ""))
	is(http.StatusOK, 4, 2, k.do("POST", rollback, ""))
	k.same(k.refused(errcode.VersionConflict, k.do("POST", rollback, "", "If-Match", `"3"`)), "version", "4")
	is(http.StatusOK, 5, 1, k.do("POST", rollback+"?version=1", "", "If-Match", `"4"`))
	k.refused(errcode.NotFound, k.do("POST", rollback+"?version=9", ""))
	k.refused(errcode.InvalidRequest, k.do("POST", rollback+"?version=0", ""))
	k.want(http.StatusNoContent, k.do("DELETE", path, ""))
	is(http.StatusCreated, 6, 1, k.do("POST", rollback, ""))

	k.want(http.StatusNoContent, k.do("DELETE", "/v1/modules/for-rolled?version=2", ""))
	k.refused(errcode.UnknownModule, k.do("POST", rollback+"?version=2", ""))
	is(http.StatusOK, 6, 1, k.do("GET", path, "")) // what was refused changed nothing
}
