package outbound

import (
	"net/http"
	"strings"
	"testing"
	"time"
)

func TestRetryAfter(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	for value, want := range map[string]time.Duration{
		"7": 7 * time.Second, "Fri, 02 Jan 2026 03:05:05 GMT": time.Minute, "Fri, 02 Jan 2026 03:00:00 GMT": 0,
		"99999999999999999999": (1<<32 - 1) * time.Second, "": -1, "-3": -1, "soon": -1,
		"2.0": 2 * time.Second, "0.25": 250 * time.Millisecond, "NaN": -1, "1e3": -1, ".": -1,
	} {
		if got, ok := RetryAfter(http.Header{"Retry-After": {value}}, now); ok != (want >= 0) || ok && got != want {
			t.Errorf("%q is %v, %t", value, got, ok)
		}
	}
}

func TestCredentialsInQueries(t *testing.T) {
	for query, want := range map[string]string{
		"partition_key=id&primaryKey=id": "", "sort-key=a&api_key=hunter": `"api_key"`, "routing_key=hunter": `"routing_key"`,
		"secret_partition_key=hunter": `"secret_partition_key"`, "hunter-secret": "a parameter", "huntersecret==": "a parameter",
	} {
		_, err := ParseEndpoint("https://a.test/?" + query)
		if (err == nil) != (want == "") || err != nil && (!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter")) {
			t.Errorf("%s: %v", query, err)
		}
	}
}

func TestExcerptOmitsASecretThatIsCutOff(t *testing.T) {
	const secret = "the-secret-value"
	for _, filler := range []string{"\n", "<b>"} {
		body := "<html>denied"
		body += strings.Repeat(filler, (MaxExcerptInput-len(body)-10)/len(filler)) + secret
		if got := (Secrets{"s": secret}).Excerpt([]byte(body), 100); got != "denied" {
			t.Errorf("got %q", got)
		}
	}
}
