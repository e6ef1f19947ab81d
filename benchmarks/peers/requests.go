package main

import (
	"fmt"
	"math/rand/v2"
	"time"
)

// requesting cleans a request log. It drops the health checks, removes the query from the URL, zeroes the last byte of
// the client's address, lowercases the user, keeps the first line of the message, and adds the browser.
var requesting = logic{
	streams:  "requests",
	encoding: jsonRequest,
	outputs:  1,
	output: func(s *shape) int {
		if s.heartbeat {
			return dropped
		}
		return 0
	},
	result: cleaning.result,
}

// change is a text of a request before and after the job, as JSON without the quotation marks. Escapes have their
// shortest form, which is the only one that a peer with a whole parse reproduces.
type change struct{ input, result string }

var (
	requestUsers = []change{
		{"Ann.Adams", "ann.adams"}, {"bjorn.berg", "bjorn.berg"}, {"Chidi.COSTA", "chidi.costa"}, {"Émile.Dubois", "émile.dubois"},
		{"Łucja.Żak", "łucja.żak"}, {`CORP\\Dolores`, `corp\\dolores`}, {"emi.endo", "emi.endo"}, {"Дарья.Орлова", "дарья.орлова"},
	}
	// requestAgents have the browser as their result.
	requestAgents = []change{
		{"Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/141.0.0.0 Safari/537.36", "chrome"},
		{"Mozilla/5.0 (Linux; Android 10; K) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Mobile Safari/537.36", "chrome"},
		{"Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/141.0.0.0 Safari/537.36 Edg/141.0.0.0", "edge"},
		{"Mozilla/5.0 (iPhone; CPU iPhone OS 18_6 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/18.6 Safari/604.1", "safari"},
		{"Mozilla/5.0 (X11; Linux x86_64; rv:143.0) Gecko/20100101 Firefox/143.0", "firefox"},
		{"shop-android/7.1.9 okhttp/5.1.0", "other"},
	}
	requestMessages = []string{
		"request completed", "request completed", "served from the cache after revalidation with the origin",
		`no results for \"crème brûlée\" in the catalog`, "注文を受け付けました 🎉", `cannot open C:\\exports\\Größen.csv`,
	}
)

// jsonRequest encodes a flat log entry of about 700 bytes. The heartbeats among the orders become health checks.
func jsonRequest(o order, layout *rand.Rand) []byte {
	pick := func(from ...string) string { return from[layout.IntN(len(from))] }
	path := fmt.Sprintf("/api/v2/%s/%s", pick("products", "orders", "reviews", "carts"), o.items[0].sku)
	if o.kind == "heartbeat" {
		path = pick("/healthz", "/health/ready")
	}
	url := change{path + pick("", "?page=2&sort=price", "?q=caf%C3%A9&session="+o.session), path}
	network := fmt.Sprintf("10.%d.%d.", layout.IntN(256), layout.IntN(256))
	address := change{fmt.Sprint(network, layout.IntN(256)), network + "0"}
	line := pick(requestMessages...)
	message := change{line + pick("", "", `\n\tat shop.Catalog.find(Catalog.java:214)\n\tat shop.Api.handle(Api.java:87)`), line}
	user, agent := requestUsers[layout.IntN(len(requestUsers))], requestAgents[layout.IntN(len(requestAgents))]
	text := func(c change) string {
		if o.isResult {
			return `"` + c.result + `"`
		}
		return `"` + c.input + `"`
	}

	service := pick("catalog", "checkout", "search", "accounts")
	b := fmt.Appendf(nil, `,"time":%q,"level":%q,"service":%q,"pod":"%s-7d9f8b6c5-%05x","region":%q`,
		time.UnixMilli(o.at).UTC().Format(time.RFC3339Nano), pick("info", "info", "warn"), service, service, layout.IntN(1<<20), o.region)
	b = fmt.Appendf(b, `,"method":%q,"host":"shop.example.org","url":%s,"protocol":%q,"status":%s`,
		pick("GET", "GET", "POST"), text(url), pick("HTTP/1.1", "HTTP/2.0"), pick("200", "200", "304", "404", "500"))
	b = fmt.Appendf(b, `,"bytes":%d,"duration_ms":%v,"cached":%s,"client_ip":%s,"city":%q`, layout.IntN(200_000),
		float64(layout.IntN(90_000))/100, pick("true", "false"), text(address), pick("Lyon", "Zürich", "São Paulo", "Austin", "大阪"))
	if layout.IntN(100) < 60 {
		b = fmt.Appendf(b, `,"user":%s`, text(user))
	}
	referer := pick("null", `"https://shop.example.org/catalog/shoes?color=blue&size=42"`, `"https://www.example.com/search?q=running+shoes"`)
	b = fmt.Appendf(b, `,"user_agent":%q,"referer":%s,"trace_id":"%016x%016x","span_id":%q,"message":%s`,
		agent.input, referer, layout.Uint64(), layout.Uint64(), o.session, text(message))
	if o.isResult {
		b = fmt.Appendf(b, `,"browser":%q`, agent.result)
	}
	return append(b, '}')
}
