package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
)

// proxied returns a session whose requests are forwarded unless intercept has answered them.
func (s session) proxied(intercept func(http.ResponseWriter, *http.Request) bool) session {
	target, _ := url.Parse(s.server)
	forward := httputil.NewSingleHostReverseProxy(target)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !intercept(w, r) {
			forward.ServeHTTP(w, r)
		}
	}))
	s.Cleanup(proxy.Close)
	return session{TB: s.TB, server: proxy.URL}
}

// The topic's value schema stays in place for the stage, and the records have no key, so no schema check refuses them.
func TestAClosedTopicRefusesRecordsThatFitItsSchema(t *testing.T) {
	t.Parallel()
	const manifest = `
schemas: [{subject: in-value, schema: {type: record, name: R, fields: [{name: email, type: string}]}}]
topics: [{name: in, config: {value.schema.subject: in-value}}]
modules: [{builtin: redact}]
pipelines: [{topic: in, stages: [{module: redact, encode: destination, on_error: drop, config: {mask: [email]}}]}]
`
	const record, line = `{"email":"ann@example.org"}`, "apply --no-trial -f -"
	s := newSession(t, "off")
	interrupted := s.proxied(func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.HasSuffix(r.URL.Path, "/switch") {
			return false
		}
		io.Copy(io.Discard, r.Body)
		http.Error(w, "interrupted", http.StatusTeapot)
		return true
	})
	if code, output := interrupted.try(manifest, line); code == 0 {
		t.Fatalf("the switch was not interrupted:\n%s", output)
	}
	if code, output := s.try(record, "produce in --value-subject in-value"); code == 0 || !strings.Contains(output, "repeat the apply") {
		t.Fatalf("before the switch: exit code %d:\n%s", code, output)
	}
	s.want(0, manifest, line)
	s.want(0, record, "produce in")
	if stored := s.want(0, "", "consume in"); strings.TrimSpace(stored) != `{"email":"[redacted]"}` {
		t.Errorf("the topic has %s", stored)
	}
}
