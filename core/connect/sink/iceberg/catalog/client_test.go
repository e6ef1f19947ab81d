package catalog

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/api"
)

// inProcess serves requests without a connection.
type inProcess http.HandlerFunc

func (h inProcess) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	h(w, r)
	_, _ = w.WriteString("{}")
	return w.Result(), nil
}

func newClient(h inProcess) *Client {
	return &Client{HTTP: &http.Client{Transport: h}, URL: "http://127.0.0.1", Namespace: []string{"db"}, Name: "t"}
}

func TestCatalogThatCannotVendCredentials(t *testing.T) {
	for vending, want := range map[Vending]int{VendingRequired: 2, VendingOptional: 1, VendingOff: 0} {
		refused := 0
		c := newClient(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/v1/config" && r.Header.Get("X-Iceberg-Access-Delegation") != "" {
				refused++
				w.WriteHeader(http.StatusBadRequest)
			}
		})
		c.Vending = vending
		for range 2 {
			if _, err := c.Load(t.Context()); (err != nil) != (vending == VendingRequired) {
				t.Errorf("vending %d: %v", vending, err)
			}
		}
		if refused != want {
			t.Errorf("vending %d: %d requests were refused, want %d", vending, refused, want)
		}
	}
}

func TestRetryAfter(t *testing.T) {
	for header, want := range map[string]time.Duration{
		"7": 7 * time.Second, "Sat, 01 Jan 2000 00:01:00 GMT": time.Minute, "86400": maxRetryAfter, "soon": time.Second,
	} {
		synctest.Test(t, func(t *testing.T) {
			start, requests := time.Now(), 0
			c := newClient(func(w http.ResponseWriter, _ *http.Request) {
				if requests++; requests == 1 {
					w.Header().Set("Retry-After", header)
					w.WriteHeader(http.StatusTooManyRequests)
				}
			})
			for c.Connect(t.Context()) != nil {
				<-time.After(time.Second)
			}
			if time.Since(start) != want {
				t.Errorf("%s: the second request came after %v, want %v", header, time.Since(start), want)
			}
		})
	}
}

func TestHeadersStayWithinTheCatalog(t *testing.T) {
	for tokenURL, want := range map[string]string{"http://127.0.0.1/v1/oauth/tokens": "north", "http://127.0.0.1:1/token": ""} {
		got := "no request"
		c := newClient(func(_ http.ResponseWriter, r *http.Request) { got = r.Header.Get("Realm") })
		c.Headers = http.Header{"Realm": {"north"}}
		c.UseOAuth(api.OAuth2{TokenURL: tokenURL})
		if c.Connect(t.Context()) == nil || got != want {
			t.Errorf("%s got the header %q, want %q", tokenURL, got, want)
		}
	}
}
