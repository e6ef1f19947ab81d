package httpapi

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

func TestRouterFindsEveryRoute(t *testing.T) {
	rs := allRoutes(t)
	r := wire.NewRouter(rs)
	for _, rt := range rs {
		var params wire.Params
		path := rt.Pattern
		found, _ := r.Find([]byte(rt.Method), []byte(path), &params)
		if found != rt {
			t.Errorf("%s %s is not found", rt.Method, path)
		}
	}
	var params wire.Params
	if rt, _ := r.Find([]byte("GET"), []byte("/v1/topics/a%2fb%zz%4/partitions/7/records"), &params); rt == nil || string(params[0]) != "a/b%zz%4" || string(params[1]) != "7" {
		t.Errorf("parameters %q", params)
	}
}

func TestRepeatedParametersAreRefused(t *testing.T) {
	t.Parallel()
	ts := serveBroker(t, Options{}, openBroker(t, broker.Options{}))
	ts.want(http.StatusCreated, ts.post("/v1/topics", mediaJSON, `{"name":"t"}`))
	for _, a := range []answer{
		ts.get("/subjects?subjectPrefix=a&subjectPrefix=b"), ts.post("/v1/cluster/take-over?force=false&force=true", mediaJSON, ""),
		ts.get("/v1/derivations/d/state?key=a&key=b"), ts.get("/v1/topics/t/records?offset=0&offset=1"),
		ts.post("/v1/topics/t/records?partition=0&partition=1", "text/plain", "v"),
	} {
		if a.StatusCode != http.StatusBadRequest || !strings.Contains(string(a.body), "twice") {
			t.Errorf("%s: %d %s", a.Request.URL, a.StatusCode, a.body)
		}
	}
	ts.want(http.StatusOK, ts.get("/subjects?subjectPrefix=a&subjectPrefix=a&other=1&other=2"))
}

func TestEveryRouteRefusesUnknownParameters(t *testing.T) {
	t.Parallel()
	ts := serveBroker(t, Options{}, openBroker(t, broker.Options{}))
	for _, rt := range allRoutes(t) {
		if rt.Signed || rt.WriteError != nil { // webhooks and the schema registry serve other vendors' clients
			continue
		}
		path := regexp.MustCompile(`{\w+}`).ReplaceAllString(rt.Pattern, "1") + "?x=1"
		a := ts.do(rt.Method, path, strings.NewReader("{}"), "Content-Type", mediaJSON)
		if a.StatusCode != http.StatusBadRequest || !strings.Contains(string(a.body), `parameter \"x\"`) {
			t.Errorf("%s %s: %d %s", rt.Method, path, a.StatusCode, a.body)
		}
	}
}
