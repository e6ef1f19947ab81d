package wire

import (
	"strings"
	"testing"

	"github.com/valyala/fasthttp"
)

func TestCallerOfProduceAndFetchIsNotAllocated(t *testing.T) {
	c := &client{calls: t.Context(), polls: t.Context()}
	var request fasthttp.RequestCtx
	request.Request.Header.SetUserAgent(strings.Repeat("agent ", 10))
	for _, rt := range []*Route{{Method: "POST", Produces: true}, {Method: "GET", Waits: true}} {
		if n := testing.AllocsPerRun(100, func() { c.contextFor(rt, &request, nil) }); n != 0 {
			t.Errorf("%s: %v allocations per request", rt.Method, n)
		}
	}
}
