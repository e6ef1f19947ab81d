//go:build unix

package clients

import (
	"bytes"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
)

// An exchange is a request that has reached the proxy.
type exchange struct {
	*http.Request
	body     []byte
	broker   string
	upstream *http.Transport
}

type response struct {
	status int
	header http.Header
	body   []byte
}

// A fault decides the response to a request. nil drops the connection.
type fault func(*exchange) *response

// maxHeaderBytes bounds the request line and the response headers, as the default buffers of nginx do.
const maxHeaderBytes = 4 << 10

// forward passes the request to the broker.
func forward(x *exchange) *response {
	if len(x.RequestURI) > maxHeaderBytes {
		return page(http.StatusRequestURITooLong, "text/html", "<h1>URI too long</h1>")(x)
	}
	req, err := http.NewRequestWithContext(x.Context(), x.Method, x.broker+x.RequestURI, bytes.NewReader(x.body))
	if err != nil {
		panic(err)
	}
	req.Header = x.Header.Clone()
	req.Header.Set("Accept-Encoding", "identity")
	resp, err := x.upstream.RoundTrip(req)
	if err != nil {
		return nil
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil
	}
	resp.Header.Del("Content-Length")
	return &response{resp.StatusCode, resp.Header, body}
}

func page(status int, contentType, body string) fault {
	return func(*exchange) *response {
		return &response{status, http.Header{"Content-Type": {contentType}}, []byte(body)}
	}
}

var (
	badGateway = page(http.StatusBadGateway, "text/html", "<h1>Bad Gateway</h1>")
	tooLarge   = page(http.StatusRequestEntityTooLarge, "text/html", "<h1>Too Large</h1>")
)

func hang(x *exchange) *response {
	<-x.Context().Done()
	return nil
}

func loseResponse(x *exchange) *response {
	forward(x)
	return nil
}

// edit forwards the request and changes the response.
func edit(change func(*response)) fault {
	return func(x *exchange) *response {
		r := forward(x)
		if r != nil {
			change(r)
		}
		return r
	}
}

// truncate halves the response body. Content-Length is that of the original if keepLength is set.
func truncate(keepLength bool) fault {
	return edit(func(r *response) {
		if keepLength {
			r.header.Set("Content-Length", strconv.Itoa(len(r.body)))
		}
		r.body = r.body[:len(r.body)/2]
	})
}

func when(match func(*exchange) bool, f fault) fault {
	return func(x *exchange) *response {
		if match(x) {
			return f(x)
		}
		return forward(x)
	}
}

func on(pathSuffix string, f fault) fault {
	return when(func(x *exchange) bool { return strings.HasSuffix(x.URL.Path, pathSuffix) }, f)
}

func limitBody(n int) fault {
	return when(func(x *exchange) bool { return len(x.body) > n }, tooLarge)
}

// firstAttempts applies f to the first occurrence of each request, so that only a retry reaches the broker unharmed.
// It ignores the query, which names the transaction, and the body except in the producer's writes.
func firstAttempts(f fault) fault {
	var seen sync.Map
	return when(func(x *exchange) bool {
		key := x.Method + x.URL.Path
		if x.URL.Path == "/v1/topics/t/records" {
			key += string(x.body)
		}
		_, retry := seen.LoadOrStore(key, true)
		return !retry
	}, f)
}

type proxy struct {
	*httptest.Server
	broker   string
	upstream *http.Transport
	fault    atomic.Pointer[fault]
	requests atomic.Int64
}

func (p *proxy) inject(f fault) { p.fault.Store(&f) }

func (p *proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.requests.Add(1)
	body, err := io.ReadAll(r.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	resp := (*p.fault.Load())(&exchange{r, body, p.broker, p.upstream})
	if resp == nil {
		panic(http.ErrAbortHandler)
	}
	maps.Copy(w.Header(), resp.header)
	w.WriteHeader(resp.status)
	w.Write(resp.body)
}
