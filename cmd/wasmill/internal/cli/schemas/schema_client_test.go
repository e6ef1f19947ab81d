package schemas

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/env"
)

func TestResponseOfAProxyIsExplained(t *testing.T) {
	proxy := httptest.NewServer(http.NotFoundHandler())
	defer proxy.Close()
	a := &env.Env{Streams: env.Streams{Getenv: func(string) string { return "" }}, Connection: env.Connection{Server: proxy.URL}}
	r, err := NewRegistry(a)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if err := r.Do(t.Context(), http.MethodGet, SubjectPath("a/b"), nil, new(any)); err == nil || !strings.Contains(err.Error(), "must not decode %2F") {
		t.Error(err)
	}
}
