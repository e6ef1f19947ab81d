package httpsink

import (
	"errors"
	"net/url"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/record"
)

func TestPathsOfRecords(t *testing.T) {
	base := &url.URL{Scheme: "https", Host: "a.test", Path: "/v1/", RawQuery: "a=1"}
	for _, tt := range [][3]string{ // the template, the value, and the URL or "" for a refusal
		{"/u/{key}/{headers.x.y}", "", "u/k%201/last?a=1"},
		{"/{value.a.b}/{value['c.d']}", `{"a":{"b":12345678901234567890},"c.d":true}`, "12345678901234567890/true?a=1"},
		{"/{value.id}", `{"id":"a/b?c#%2e\u00e9\n"}`, "a%2Fb%3Fc%23%252e%C3%A9%0A?a=1"},
		{"?key={value}", "..&b=2", "?a=1&key=..%26b%3D2"},
		{"?q={value.id}", `{"id":""}`, "?a=1&q="},
		{"/{value}", "a..b", "a..b?a=1"},
		{"/{value}", ".."}, {"/{value}", "."}, {"/.{value}", "."}, {"/{value}", "a/../b"}, {"/{value}", `..\b`}, {"/{value}", "..;"},
		{"/{value}", ""}, {"/{value}", "/"}, {"/{value}", strings.Repeat("x", 3000)}, {"/{headers.z}"},
		{"/{value.id}", `{}`}, {"/{value.id}", `{"id":null}`}, {"/{value.id}", `{"id":[1]}`}, {"/{value.id}", `[1]`}, {"?q={value.id}", `{"id":1`},
	} {
		path, err := parsePath(tt[0])
		if err != nil {
			t.Fatalf("%s: %v", tt[0], err)
		}
		headers := []record.RecordHeader{sink.Header("x.y", "first"), sink.Header("x.y", "last")}
		out, err := (&preparation{path: path}).Prepare(&record.Record{Key: []byte("k 1"), Value: []byte(tt[1]), Headers: headers})
		_, refused := errors.AsType[*sink.Refusal](err)
		if got := withRoute(base, out.Route); refused != (tt[2] == "") || !refused && got != "https://a.test/v1/"+tt[2] {
			t.Errorf("%.50q: %s, %v", tt, got, err)
		}
	}
}

func TestInvalidPaths(t *testing.T) {
	for _, text := range []string{
		"{key}", ".b.test/", "/{id}", "/{}", "/{key", "/{{key}}", "/{headers}", "/{value.}", "/{value.a[0]}", "/{value.a[*].b}", "/a b", "/#",
		"/%{key}", "/../a", "/%2e%2E", "?{key}=1", "?a={key}&token=x",
	} {
		if _, err := parsePath(text); err == nil {
			t.Errorf("%s is accepted", text)
		}
	}
}
