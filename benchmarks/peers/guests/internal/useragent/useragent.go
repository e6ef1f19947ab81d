// Package useragent is the part that both Go guests of the job requests share.
package useragent

import "strings"

// browsers are in the order of precedence: Edge also names Chrome, and Chrome also names Safari.
var browsers = []struct{ token, name string }{{"Edg/", "edge"}, {"Firefox/", "firefox"}, {"Chrome/", "chrome"}, {"Safari/", "safari"}}

// Browser returns the browser that a User-Agent header names.
func Browser(agent string) string {
	for _, b := range browsers {
		if strings.Contains(agent, b.token) {
			return b.name
		}
	}
	return "other"
}
