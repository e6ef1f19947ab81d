// Command requests-go drops the health checks from a request log, shortens or normalizes four fields, and adds the browser.
package main

import (
	"strings"

	"github.com/wasmill/wasmill/benchmarks/peers/guests/internal/useragent"
	wasmill "github.com/wasmill/wasmill/sdk/go"
)

// Request has the fields that the transform reads or writes.
type Request struct {
	URL       string `json:"url"`
	ClientIP  string `json:"client_ip"`
	User      string `json:"user,omitempty"`
	UserAgent string `json:"user_agent"`
	Message   string `json:"message"`
	Browser   string `json:"browser"`
}

func init() {
	wasmill.Each(func(r *Request, out *wasmill.Output) {
		if strings.HasPrefix(r.URL, "/health") {
			return
		}
		r.URL, _, _ = strings.Cut(r.URL, "?")
		r.ClientIP = r.ClientIP[:strings.LastIndex(r.ClientIP, ".")+1] + "0"
		r.User = strings.ToLower(r.User)
		r.Message, _, _ = strings.Cut(r.Message, "\n")
		r.Browser = useragent.Browser(r.UserAgent)
		out.Keep()
	})
}

func main() {}
