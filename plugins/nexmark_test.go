//go:build !race

package plugins_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/sdk/conformance"
	"github.com/wasmill/wasmill/wasm/javascript"
)

const (
	bidURL = "https://www.nexmark.com/rswp/bsu/_gzj/item.htm?query=1&channel_id=163053568"
	bid    = `{"auction":1107,"bidder":1001,"price":2000001,"channel":"channel-7568","url":"` + bidURL + `",` +
		`"dateTime":1767299400123,"extra":"tjegpemlelrhcglaovelrtxwcwcintpbwbhwemkngirkduwbwfbwmnrtegvmrittzc"}`
	channelID = `if(lower(value.channel) == 'apple', '0', lower(value.channel) == 'google', '1', lower(value.channel) == 'facebook', '2', ` +
		`lower(value.channel) == 'baidu', '3', extract(value.url, '(&|^)channel_id=([^&]*)', 2))`
)

// nexmark has the stateless parts of the Nexmark queries, and what they make of bid.
var nexmark = []struct{ name, plugin, config, want string }{
	{"q1", "compute", `{"set":{"price":"0.908 * value.price"},"remove":["channel","url"]}`, `{"auction":1107,"bidder":1001,"price":1816000.908,` +
		`"dateTime":1767299400123,"extra":"tjegpemlelrhcglaovelrtxwcwcintpbwbhwemkngirkduwbwfbwmnrtegvmrittzc"}`},
	{"q2-filter", "filter", `{"keep":"value.auction % 123 == 0"}`, "kept"},
	{"q2", "compute", `{"value":{"auction":"value.auction","price":"value.price"}}`, `{"auction":1107,"price":2000001}`},
	{
		"q10", "compute", `{"value":{"dt":"formatTime(value.dateTime, '%Y-%m-%d')","hm":"formatTime(value.dateTime, '%H:%M')"}}`,
		`{"dt":"2026-01-01","hm":"20:30"}`,
	},
	{"q14-filter", "filter", `{"keep":"0.908 * value.price > 1000000 and 0.908 * value.price < 50000000"}`, "kept"},
	{
		"q14", "compute", `{"value":{"price":"0.908 * value.price","bidTimeType":"if(hour(value.dateTime) >= 8 and hour(value.dateTime) <= 18, ` +
			`'dayTime', hour(value.dateTime) <= 6 or hour(value.dateTime) >= 20, 'nightTime', 'otherTime')","c_counts":"count(value.extra, 'c')"}}`,
		`{"price":1816000.908,"bidTimeType":"nightTime","c_counts":4}`,
	},
	{
		"q16", "compute", `{"key":["value.channel","formatTime(value.dateTime, '%Y-%m-%d')"],"timestamp":"value.dateTime","max_ahead":"36500d","value":{` +
			`"rank1":"if(value.price < 10000, value.bidder)","rank2":"if(value.price >= 10000 and value.price < 1000000, value.bidder)",` +
			`"rank3":"if(value.price >= 1000000, value.bidder)"}}`,
		`{"rank1":null,"rank2":null,"rank3":1001}`,
	},
	{"q21", "compute", `{"value":{"auction":"value.auction","channel_id":"` + channelID + `"}}`, `{"auction":1107,"channel_id":"163053568"}`},
	{
		"q21-split", "compute", `{"value":{"channel_id":"splitPart(splitPart(concat('&', value.url), '&channel_id=', 1), '&', 0)"}}`,
		`{"channel_id":"163053568"}`,
	},
	{
		"q22", "compute", `{"value":{"dir1":"splitPart(value.url, '/', 3)","dir2":"splitPart(value.url, '/', 4)",` +
			`"dir3":"splitPart(value.url, '/', 5)"}}`,
		`{"dir1":"rswp","dir2":"bsu","dir3":"_gzj"}`,
	},
}

func TestNexmarkExpressions(t *testing.T) {
	configs := map[string]string{}
	for _, q := range nexmark {
		configs[q.name] = q.config
		becomes(t, load(t, q.plugin, q.config), bid, q.want)
	}
	becomes(t, load(t, "filter", configs["q2-filter"]), `{"auction":1108}`, "dropped")
	becomes(t, load(t, "filter", configs["q14-filter"]), `{"price":1101321}`, "dropped", `{"price":1101322}`, "kept")
	becomes(t, load(t, "compute", configs["q14"]),
		`{"dateTime":"2026-01-01 18:59:59.999"}`, `{"price":null,"bidTimeType":"dayTime","c_counts":null}`,
		`{"dateTime":"2026-01-01 19:00:00.000"}`, `{"price":null,"bidTimeType":"otherTime","c_counts":null}`)
	becomes(t, load(t, "compute", configs["q21"]),
		`{"channel":"Baidu"}`, `{"auction":null,"channel_id":"3"}`,
		`{"channel":"x","url":"a?channel_id=1"}`, `{"auction":null,"channel_id":null}`)
	for config, want := range map[string]string{
		configs["q16"]: "channel-7568:2026-01-01=", `{"key":"formatTime(value.dateTime, '%Y-%m-%d')"}`: "2026-01-01=",
	} {
		if got := computed(t, config, record.Record{Value: []byte(bid)}); !strings.HasPrefix(got, want) {
			t.Errorf("%s gives %s", config, got)
		}
	}
	const joined = `{"auctions":{"dateTime":10,"expires":20},"bids":{"dateTime":%d}}`
	q9 := load(t, "filter", `{"keep":"value.bids.dateTime >= value.auctions.dateTime and value.bids.dateTime <= value.auctions.expires"}`)
	becomes(t, q9, fmt.Sprintf(joined, 9), "dropped", fmt.Sprintf(joined, 10), "kept", fmt.Sprintf(joined, 20), "kept",
		fmt.Sprintf(joined, 21), "dropped", `{"auctions":{"dateTime":10,"expires":20},"bids":null}`, "dropped")
}

// BenchmarkExpressions takes bids through the queries, and through scripts and CEL that do the same.
func BenchmarkExpressions(b *testing.B) {
	run := func(name string, guest func(*testing.B) *conformance.Guest) {
		b.Run(name, func(b *testing.B) {
			g, records := guest(b), make([]record.Record, 250)
			for i := range records {
				records[i].Value = []byte(bid)
			}
			for b.Loop() {
				g.Run(records...)
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(records)), "ns/record")
		})
	}
	for _, q := range nexmark {
		run(q.name, func(b *testing.B) *conformance.Guest { return load(b, q.plugin, q.config) })
	}
	run("q2-filter-cel", func(b *testing.B) *conformance.Guest { return load(b, "cel", `{"keep":"value.auction % 123 == 0"}`) })
	for name, body := range map[string]string{
		"q1":        `v.price *= 0.908; delete v.channel; delete v.url; out.keepValue(v);`,
		"q2-filter": `if (v.auction % 123 === 0) out.keep();`,
		"q21":       `out.keepValue({auction: v.auction, channel_id: /(&|^)channel_id=([^&]*)/.exec(v.url)[2]});`,
	} {
		run(name+"-script", func(b *testing.B) *conformance.Guest {
			wasm, err := javascript.Module("query.js", []byte(`export function transform(record, out) { const v = record.json(); `+body+` }`))
			if err != nil {
				b.Fatal(err)
			}
			g, err := conformance.LoadInto(b, shared, wasm, `{}`)
			if err != nil {
				b.Fatal(err)
			}
			g.Fuel(record.Record{Value: []byte(bid)}) // fails if the script does
			return g
		})
	}
}
