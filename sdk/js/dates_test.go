//go:build !race

package js_test

import "testing"

// These tests need no Node.js. Their expected values are its results.

func checkExpressions(t *testing.T, results map[string]string) {
	t.Helper()
	var calls []call
	for expression, want := range results {
		calls = append(calls, call{"out.keepValue(" + expression + ")", want})
	}
	checkCalls(t, `const at = new Date("2026-07-01T23:30:00Z"), iso = (text) => new Date(text).toJSON() ?? "invalid";`, calls)
}

func TestDates(t *testing.T) {
	checkExpressions(t, map[string]string{
		`iso("2026-07-01 23:30:00-05:00")`:        "2026-07-02T04:30:00.000Z",
		`iso("2026-07-01 09:15:00.250000-08:00")`: "2026-07-01T17:15:00.250Z",
		`iso("2026-07-01 23:30:00-05")`:           "2026-07-02T04:30:00.000Z",
		`iso("Wed, 1 Jul 2026 11:30 PM EDT")`:     "2026-07-02T03:30:00.000Z",
		`iso("31/07/2026")`:                       "invalid",
		`iso("1782948600")`:                       "invalid",
		`String(at)`:                              "Wed Jul 01 2026 23:30:00 GMT+0000 (Coordinated Universal Time)",
	})
}

func TestLocalesAndTimeZones(t *testing.T) {
	const berlin = `.map((t) => new Date(t).toLocaleTimeString("de", {timeZone: "europe/berlin"})).join()`
	checkExpressions(t, map[string]string{
		`at.toLocaleDateString("sv-SE", {timeZone: "Asia/Tokyo"})`:                                            "2026-07-02",
		`at.toLocaleString(undefined, {timeZone: "America/New_York", timeZoneName: "short"})`:                 "7/1/2026, 7:30:00 PM EDT",
		`["2026-03-29T00:59:59Z", "2026-03-29T01:00Z", "2026-10-25T00:59:59Z", "2026-10-25T01:00Z"]` + berlin: "01:59:59,03:00:00,02:59:59,02:00:00",
		`["1990-03-25T00:59:59Z", "1990-03-25T01:00Z"]` + berlin:                                              "01:59:59,03:00:00",
		`(1234.5).toLocaleString("en-US", {style: "currency", currency: "USD"})`:                              "$1,234.50",
		`[1234.5, 1000n].toLocaleString("de")`:                                                                "1.234,5,1.000",
		`new Float64Array([1234.5]).toLocaleString("de")`:                                                     "1.234,5",
		`["b", "Z", "é", "A", "a"].sort((a, b) => a.localeCompare(b)).join("")`:                               "aAbéZ",

		`at.toLocaleString("en-US", {timeZone: "Mars/Olympus"})`: "error: Invalid time zone",
		`at.toLocaleString("en-US", {timeZoneName: "long"})`:     "error: the option timeZoneName is not supported",
		`at.toLocaleString("th")`:                                "error: this locale is not supported",
		`at.toLocaleString("en-US-u-ca-hebrew")`:                 "error: this locale is not supported",
		`(1e6).toLocaleString("en", {notation: "compact"})`:      "error: the option notation is not supported",
		`"z".localeCompare("ä", "sv")`:                           "error: is not supported; compare with <",
		`"中".localeCompare("文")`:                                 "error: is not supported; compare with <",
		`"i".toLocaleUpperCase("tr")`:                            "error: this locale is not supported",
	})
}
