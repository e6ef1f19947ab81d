package wire

import (
	"bytes"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/errcode"
)

// Browsers send requests for any page that they show. Without authentication, that a request reaches the broker
// says nothing about who wants it: a page from anywhere may write to a broker on its visitor's machine, with a
// request that browsers send without asking (a form, a POST of text/plain), and read from it too once the page's
// own name resolves to the broker's address (DNS rebinding). So a request must name the broker by a name that no
// stranger can own, and must not come from a page of another origin, unless the configuration allows it.

// anyOrigin in Options.Origins allows every page.
const anyOrigin = "*"

// privateDomains are the ends of names that public DNS never answers, so that no stranger can own one: reserved ones,
// and that of services in Kubernetes, which is no top-level domain.
var privateDomains = []string{".localhost", ".local", ".internal", ".home.arpa", ".test", ".svc"}

// checkSender refuses requests that a browser sends for a page that may not.
func (s *Server) checkSender(ctx *fasthttp.RequestCtx) error {
	h := &ctx.Request.Header
	if host := hostName(ctx.Host()); !s.isOwnHost(host) {
		return errcode.New(errcode.OriginNotAllowed,
			"the request is for host %q, which is not allowed; use the broker's address, or add the name to allowed-host in the broker's configuration", Clip(host)).
			With("host", string(Clip(host)))
	}
	origin := h.Peek(fasthttp.HeaderOrigin)
	switch {
	case s.allowsOrigin(origin), len(origin) > 0 && isSameOrigin(origin, ctx.Host()):
		return nil
	case len(origin) == 0 && !isForeignFetch(ctx):
		return nil
	case len(origin) == 0:
		origin = []byte("another site")
	}
	return errcode.New(errcode.OriginNotAllowed,
		"the request comes from a web page of %s; add its origin to cors-origin in the broker's configuration if the page may use this broker", Clip(origin)).
		With("origin", string(Clip(origin)))
}

// hostName is the name in a Host header, without a port.
func hostName(host []byte) []byte {
	if i := bytes.LastIndexByte(host, ':'); i >= 0 && bytes.IndexByte(host[i:], ']') < 0 {
		host = host[:i]
	}
	return bytes.TrimSuffix(host, []byte{'.'})
}

// isOwnHost reports whether a name is the broker's own, or one that no stranger can make resolve to it: an IP
// address, a name without a dot, or one in a private domain. Clients of HTTP/1.0 may send none; browsers do not.
func (s *Server) isOwnHost(name []byte) bool {
	dot := bytes.LastIndexByte(name, '.')
	if dot < 0 || name[0] == '[' || dot+1 < len(name) && name[dot+1] >= '0' && name[dot+1] <= '9' { // no top-level domain begins with a digit
		return true
	}
	for _, domain := range privateDomains {
		if len(name) > len(domain) && bytes.EqualFold(name[len(name)-len(domain):], []byte(domain)) {
			return true
		}
	}
	for _, own := range s.opts.Hosts {
		if own == anyOrigin || strings.EqualFold(own, string(name)) {
			return true
		}
	}
	return false
}

// allowsOrigin reports whether the configuration allows pages of an origin.
func (s *Server) allowsOrigin(origin []byte) bool {
	for _, allowed := range s.opts.Origins {
		if allowed == anyOrigin || len(origin) > 0 && strings.EqualFold(allowed, string(origin)) {
			return true
		}
	}
	return false
}

// isSameOrigin reports whether a page's origin is the host that its request is for. The scheme does not count: a
// proxy may end TLS before the broker.
func isSameOrigin(origin, host []byte) bool {
	scheme, own, ok := bytes.Cut(origin, []byte("://"))
	if !ok {
		return false // null, for example
	}
	port := []byte(":80")
	if bytes.EqualFold(scheme, []byte("https")) {
		port = []byte(":443")
	}
	return bytes.EqualFold(bytes.TrimSuffix(own, port), bytes.TrimSuffix(host, port))
}

// isForeignFetch reports whether a browser says that a page of another origin makes the request. Browsers leave
// Origin out of some: they say so in Sec-Fetch-Site. To open an address from a link elsewhere is no such request.
func isForeignFetch(ctx *fasthttp.RequestCtx) bool {
	h := &ctx.Request.Header
	switch string(h.Peek("Sec-Fetch-Site")) {
	case "cross-site", "same-site":
		return !(ctx.IsGet() || ctx.IsHead()) || string(h.Peek("Sec-Fetch-Mode")) != "navigate"
	}
	return false
}

// exposedHeaders are those of answers that a page of another origin may read.
var exposedHeaders = strings.Join([]string{
	HeaderHighWatermark, HeaderLogStart, HeaderNextOffset, HeaderLeader, headerRequestID, headerRetryAfter,
	fasthttp.HeaderETag, fasthttp.HeaderLocation, fasthttp.HeaderAllow, HeaderRebalance, HeaderProvisional, HeaderSearch,
}, ", ")

// shareAnswer lets a page of an allowed origin read the answer (CORS).
func (s *Server) shareAnswer(ctx *fasthttp.RequestCtx) {
	if len(s.opts.Origins) == 0 {
		return
	}
	h := &ctx.Response.Header
	h.Add(fasthttp.HeaderVary, fasthttp.HeaderOrigin)
	origin := ctx.Request.Header.Peek(fasthttp.HeaderOrigin)
	if len(origin) == 0 || !s.allowsOrigin(origin) {
		return
	}
	h.SetBytesV(fasthttp.HeaderAccessControlAllowOrigin, origin)
	h.Set(fasthttp.HeaderAccessControlExposeHeaders, exposedHeaders)
}

// preflightSeconds is how long a browser may remember the answer to a preflight request.
const preflightSeconds = "600"

// answerOptions answers OPTIONS with the methods of an address, and a preflight request with what a page may send.
func answerOptions(ctx *fasthttp.RequestCtx, allow []string) {
	h := &ctx.Response.Header
	methods := strings.Join(allow, ", ")
	ctx.SetStatusCode(fasthttp.StatusNoContent)
	h.Set(fasthttp.HeaderAllow, methods)
	asked := &ctx.Request.Header
	if len(h.Peek(fasthttp.HeaderAccessControlAllowOrigin)) == 0 || len(asked.Peek(fasthttp.HeaderAccessControlRequestMethod)) == 0 {
		return
	}
	h.Set(fasthttp.HeaderAccessControlAllowMethods, methods)
	h.Set(fasthttp.HeaderAccessControlMaxAge, preflightSeconds)
	// Any header may be sent: Wasmill-Header-<name> has no end of names.
	if headers := asked.Peek(fasthttp.HeaderAccessControlRequestHeaders); len(headers) > 0 {
		h.SetBytesV(fasthttp.HeaderAccessControlAllowHeaders, headers)
	}
	h.Add(fasthttp.HeaderVary, "Access-Control-Request-Method, Access-Control-Request-Headers")
	if string(asked.Peek("Access-Control-Request-Private-Network")) == "true" {
		h.Set("Access-Control-Allow-Private-Network", "true")
	}
}
