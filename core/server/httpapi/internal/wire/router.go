package wire

import (
	"bytes"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/errcode"
)

// Handler serves a route. It writes the response to the call, or returns an error, which discards what it has
// written.
type Handler func(*Call) error

// Route is one method at one address.
type Route struct {
	Method   string
	Pattern  string // parameters are in braces, each is one path segment
	Handle   Handler
	segments []string // "" marks a parameter

	Waits      bool // long polls and streams: ends at once when the server shuts down
	Produces   bool // writes records
	Always     bool // answered during shutdown too
	Public     bool // needs no credentials
	Signed     bool // with Public: the handler verifies a credential in the request, so any host and origin may send it
	RunsModule bool // uses fuel, without producing or fetching
	Query      bool // has parameters in its query, which the handler reads and checks; otherwise any is an error

	// WriteError replaces the problem details of a failed request with another format; may be nil.
	// The handler returned err, and e is its classification.
	WriteError func(http *fasthttp.RequestCtx, err error, e *errcode.Error)
}

// maxSegments is more than any route has.
const maxSegments = 8

// maxParams is the most parameters that a route has.
const maxParams = 2

// Params are the path parameters of a request.
type Params [maxParams][]byte

// Router finds routes without allocating: paths are compared segment by segment, the routes with as
// many segments as the path are few.
type Router struct {
	bySegments [maxSegments + 1][]*Route
}

// NewRouter indexes routes, which must not be changed afterwards.
func NewRouter(routes []*Route) *Router {
	r := &Router{}
	for _, rt := range routes {
		rt.segments = strings.Split(rt.Pattern[1:], "/")
		for i, seg := range rt.segments {
			if seg[0] == '{' {
				rt.segments[i] = ""
			}
		}
		n := len(rt.segments)
		r.bySegments[n] = append(r.bySegments[n], rt)
	}
	return r
}

// Find looks up a path as it was sent; params are decoded and may alias it. A slash that is escaped
// belongs to its segment. HEAD finds what GET finds. When only the method does not fit, route is nil
// and allow names the methods that would.
func (r *Router) Find(method, path []byte, params *Params) (found *Route, allow []string) {
	if len(path) == 0 || path[0] != '/' {
		return nil, nil
	}
	var segments [maxSegments][]byte
	n := 0
	for rest := path[1:]; ; n++ {
		if n == maxSegments {
			return nil, nil
		}
		seg, tail, more := bytes.Cut(rest, []byte{'/'})
		segments[n] = unescapeSegment(seg)
		if !more {
			n++
			break
		}
		rest = tail
	}
	head := string(method) == "HEAD"
	for _, rt := range r.bySegments[n] {
		if !rt.match(segments[:n], params) {
			continue
		}
		if string(method) == rt.Method || head && rt.Method == fasthttp.MethodGet {
			return rt, nil
		}
		allow = append(allow, rt.Method)
		if rt.Method == fasthttp.MethodGet {
			allow = append(allow, "HEAD")
		}
	}
	if len(allow) > 0 {
		allow = append(allow, "OPTIONS")
	}
	slices.Sort(allow)
	return nil, slices.Compact(allow)
}

func (rt *Route) match(segments [][]byte, params *Params) bool {
	p := 0
	for i, want := range rt.segments {
		if want == "" {
			if len(segments[i]) == 0 {
				return false
			}
			params[p] = segments[i]
			p++
		} else if string(segments[i]) != want {
			return false
		}
	}
	return true
}

// unescapeSegment resolves percent escapes; what is no escape stays as it is.
func unescapeSegment(seg []byte) []byte {
	if bytes.IndexByte(seg, '%') < 0 {
		return seg
	}
	out := make([]byte, 0, len(seg))
	for i := 0; i < len(seg); i++ {
		if seg[i] == '%' && i+2 < len(seg) {
			var c [1]byte
			if _, err := hex.Decode(c[:], seg[i+1:i+3]); err == nil {
				out = append(out, c[0])
				i += 2
				continue
			}
		}
		out = append(out, seg[i])
	}
	return out
}
