// Command requests-go-untyped is requests-go without declared fields. It parses each value with encoding/json.
package main

import (
	"bytes"
	"encoding/json"
	"strings"

	"github.com/wasmill/wasmill/benchmarks/peers/guests/internal/useragent"
	wasmill "github.com/wasmill/wasmill/sdk/go"
)

// Request has all fields, because the encoder writes no others.
type Request struct {
	ID        int64   `json:"id"`
	Time      string  `json:"time"`
	Level     string  `json:"level"`
	Service   string  `json:"service"`
	Pod       string  `json:"pod"`
	Region    string  `json:"region"`
	Method    string  `json:"method"`
	Host      string  `json:"host"`
	URL       string  `json:"url"`
	Protocol  string  `json:"protocol"`
	Status    int     `json:"status"`
	Bytes     int     `json:"bytes"`
	Duration  float64 `json:"duration_ms"`
	Cached    bool    `json:"cached"`
	ClientIP  string  `json:"client_ip"`
	City      string  `json:"city"`
	User      string  `json:"user,omitempty"`
	UserAgent string  `json:"user_agent"`
	Referer   *string `json:"referer"`
	TraceID   string  `json:"trace_id"`
	SpanID    string  `json:"span_id"`
	Message   string  `json:"message"`
	Browser   string  `json:"browser"`
}

func transform(record *wasmill.Record, out *wasmill.Output) {
	var r Request
	if err := json.Unmarshal(record.Value(), &r); err != nil {
		out.Reject(1, err.Error())
		return
	}
	if strings.HasPrefix(r.URL, "/health") {
		return
	}
	r.URL, _, _ = strings.Cut(r.URL, "?")
	r.ClientIP = r.ClientIP[:strings.LastIndex(r.ClientIP, ".")+1] + "0"
	r.User = strings.ToLower(r.User)
	r.Message, _, _ = strings.Cut(r.Message, "\n")
	r.Browser = useragent.Browser(r.UserAgent)

	var value bytes.Buffer
	encoder := json.NewEncoder(&value)
	encoder.SetEscapeHTML(false) // URLs keep their ampersands
	if err := encoder.Encode(&r); err != nil {
		out.Reject(1, err.Error())
		return
	}
	record.SetValue(bytes.TrimSpace(value.Bytes()))
	out.Keep()
}

func init() { wasmill.Register(wasmill.Transform{Fields: wasmill.FieldValue, Record: transform}) }

func main() {}
