//go:build !race

package plugins_test

import (
	"context"
	"maps"
	"sync"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/plugins"
	"github.com/wasmill/wasmill/sdk/conformance"
	"github.com/wasmill/wasmill/wasm/engine"
)

func TestAllPluginsReadTheSamePaths(t *testing.T) {
	const value = `{"u":[{"m":"a@x.org"}]}`
	rooted := []string{`value.u.m`, `$.u.m`, `$.u[*].m`, `value.u[].m`, `value['u']["m"]`}
	for _, path := range append([]string{`u.m`, `u[*].m`, `['u'].m`}, rooted...) {
		p := quoted(path)
		becomes(t, load(t, "redact", `{"remove":[`+p+`]}`), value, `{"u":[{}]}`)
		becomes(t, load(t, "pii", `{"fields":[`+p+`]}`), value, `{"u":[{"m":"[email]"}]}`)
		becomes(t, load(t, "project", `{"fields":{"x":`+p+`}}`), value, `{"x":"a@x.org"}`)
		becomes(t, load(t, "convert", `{"to":"csv","columns":[`+p+`]}`), value, `a@x.org`)
	}
	for _, path := range rooted {
		becomes(t, load(t, "filter", `{"keep":`+quoted(path+" exists")+`}`), value, "kept", `{}`, "dropped")
		becomes(t, load(t, "dedupe", `{"by":`+quoted(path)+`}`), value, "dropped", value, "kept")
	}
}

func TestAmbiguousPaths(t *testing.T) {
	becomes(t, load(t, "redact", `{"remove":["value.id","tags[]","user[mail]","['a[0]']"]}`),
		`{"id":1,"value":{"id":2}}`, `{"value":{}}`,
		`{"id":1,"value":{}}`, `{"value":{}}`,
		`{"tags":1,"tags[]":2,"user[mail]":3,"a[0]":4}`, `{}`)
	becomes(t, load(t, "pii", `{"fields":["value.m"]}`),
		`{"m":"a@x.org","value":{"m":"b@x.org"}}`, `{"m":"[email]","value":{"m":"[email]"}}`)
	becomes(t, load(t, "project", `{"fields":{"x":"value.id","y":"$.id"}}`),
		`{"id":1,"value":{"id":2}}`, `{"x":2,"y":1}`,
		`{"id":1,"value":{}}`, `{"y":1}`,
		`{"id":1,"value":7}`, `{"x":1,"y":1}`)
	becomes(t, load(t, "dedupe", `{"by":"value.id"}`),
		`{"id":1,"value":{"id":3}}`, "kept", `{"id":2,"value":{"id":3}}`, "kept")
}

func TestPathsWithoutAReadingAreRefused(t *testing.T) {
	for path, want := range map[string]string{
		`$.u[0].m`: "array index", `$.*.m`: "wildcard", `$.u[?(@.a)]`: "filter", `$..m`: "empty key",
		`$['u`: "unclosed bracket", `$[*]`: "no key",
	} {
		refusals(t, "sample", map[string]string{`{"percent":1,"by":` + quoted(path) + `}`: want})
	}
	refusals(t, "redact", map[string]string{`{"mask":["$..m"]}`: "empty key"})
	refusals(t, "filter", map[string]string{`{"keep":"value.tags[*] == 1"}`: "contains"})
}

type guestMetrics struct {
	engine.NoObserver
	mu   sync.Mutex
	sums map[string]int64
}

func (m *guestMetrics) GuestMetric(_, name string, delta int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sums[name] += delta
}

func TestMatchesAreCountedPerPath(t *testing.T) {
	for name, setting := range map[string]string{"redact": "mask", "pii": "fields"} {
		metrics := &guestMetrics{sums: map[string]int64{}}
		e, err := engine.New(engine.Options{Observer: metrics})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = e.Close(context.Background()) })
		module, err := plugins.Module(name)
		if err != nil {
			t.Fatal(err)
		}
		g, err := conformance.LoadInto(t, e, module, `{"`+setting+`":["$.u[*].m","typo"]}`)
		if err != nil {
			t.Fatal(err)
		}
		for range 2 {
			g.Run(record.Record{Value: []byte(`{"u":[{"m":"a@x.org"},{"m":1}]}`)}, deletion)
		}
		metrics.mu.Lock()
		if want := (map[string]int64{"matches_u_m": 4, "matches_typo": 0}); !maps.Equal(metrics.sums, want) {
			t.Errorf("%s: got %v, want %v", name, metrics.sums, want)
		}
		metrics.mu.Unlock()
	}
}

func TestSeveralMatchesAreRejected(t *testing.T) {
	const one, two = `{"a":[{"b":1},{}]}`, `{"a":[{"b":1},{"b":2}]}`
	for _, tt := range []struct{ name, config, ofOne string }{
		{"sample", `{"by":"value.a.b","percent":100}`, "kept"},
		{"dedupe", `{"by":"value.a.b"}`, "kept"},
		{"dedupe", `{"by":"value.a.b","keep":"first"}`, "kept"},
		{"enrich", `{"by":"value.a.b","table":{"2":0},"field":"c"}`, "kept"},
		{"enrich", `{"by":"value.a.b","table":{"2":0},"header":"c"}`, "kept"},
		{"project", `{"fields":{"c":"c","b":"value.a.b"}}`, `{"b":1}`},
		{"convert", `{"to":"csv","columns":["c","value.a.b"]}`, `,1`},
	} {
		becomes(t, load(t, tt.name, tt.config),
			one, tt.ofOne, two, "rejected 2: value.a.b matches several fields; split the array first")
	}
	becomes(t, load(t, "project", `{"fields":{"b":"a.b"},"first_match":true}`), two, `{"b":1}`)
	becomes(t, load(t, "convert", `{"to":"csv","columns":["a.b"],"first_match":true}`), two, `1`)
}
