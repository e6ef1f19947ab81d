package telemetry

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
)

// openMetricsFaults are breaches of what OpenMetrics demands beyond Prometheus' own format, and strict readers refuse:
// each metric once, its samples behind its metadata and named by its type, and an end.
func openMetricsFaults(text string) (faults []string) {
	suffixes := map[string][]string{
		"counter": {"_total", "_created"}, "gauge": {""}, "info": {"_info"}, "unknown": {""},
		"histogram": {"_bucket", "_sum", "_count", "_created"}, "summary": {"", "_sum", "_count", "_created"},
	}
	body, ended := strings.CutSuffix(text, "# EOF\n")
	if !ended || strings.Contains(body, "# EOF") {
		faults = append(faults, "the end is not marked")
	}
	seen, name, kind := map[string]bool{}, "", ""
	for line := range strings.Lines(body) {
		if m := regexp.MustCompile(`^# (HELP|TYPE|UNIT) (\S+) (.*)\n$`).FindStringSubmatch(line); m != nil {
			if m[2] != name && seen[m[2]] {
				faults = append(faults, m[2]+" is there twice")
			}
			name = m[2]
			if seen[name+" "+m[1]] {
				faults = append(faults, name+" has two lines of "+m[1])
			}
			seen[name], seen[name+" "+m[1]] = true, true
			switch {
			case m[1] == "TYPE":
				kind = m[3]
			case m[1] == "UNIT" && !strings.HasSuffix(name, "_"+m[3]):
				faults = append(faults, name+" does not end with its unit")
			}
			continue
		}
		sample := regexp.MustCompile(`^[^{ ]+`).FindString(line)
		if suffix, ok := strings.CutPrefix(sample, name); !ok || !slices.Contains(suffixes[kind], suffix) {
			faults = append(faults, sample+" is no sample of the "+kind+" "+name)
		}
	}
	return faults
}

// TestStrictReaders: what /metrics answers to either kind of reader keeps the rules of its format.
func TestStrictReaders(t *testing.T) {
	tel := start(t, Options{})
	observe(t, tel)
	problems, err := promlint.New(strings.NewReader(scrape(t, tel))).Lint()
	if err != nil {
		t.Error(err)
	}
	for _, p := range problems {
		t.Errorf("%s: %s", p.Metric, p.Text)
	}
	for _, accept := range []string{"application/openmetrics-text; version=1.0.0", "application/openmetrics-text; version=0.0.1"} {
		r := httptest.NewRequest(http.MethodGet, "/metrics", nil)
		r.Header.Set("Accept", accept)
		w := httptest.NewRecorder()
		tel.Handler().ServeHTTP(w, r)
		if kind := w.Header().Get("Content-Type"); w.Code != http.StatusOK || !strings.HasPrefix(kind, accept) {
			t.Errorf("status %d, %s for %s", w.Code, kind, accept)
		}
		if !bytes.Contains(w.Body.Bytes(), []byte("\ngo_gc_heap_allocs_bytes_total ")) {
			t.Error("what was allocated is not told")
		}
		for _, fault := range openMetricsFaults(w.Body.String()) {
			t.Error(fault)
		}
	}
}

func TestOpenMetricsFaultsAreSeen(t *testing.T) {
	for text, want := range map[string]string{
		"# TYPE a gauge\na 1\n# TYPE a counter\na_total 1\n# EOF\n": "a has two lines of TYPE",
		"# TYPE a gauge\n# TYPE b gauge\n# HELP a x\n# EOF\n":       "a is there twice",
		"# TYPE a counter\na 1\n# EOF\n":                            "a is no sample of the counter a",
		"# TYPE a_seconds gauge\n# UNIT a_seconds bytes\n# EOF\n":   "a_seconds does not end with its unit",
		"# TYPE a gauge\na{b=\"c\"} 1\n":                            "the end is not marked",
	} {
		if got := openMetricsFaults(text); !slices.Equal(got, []string{want}) {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}
