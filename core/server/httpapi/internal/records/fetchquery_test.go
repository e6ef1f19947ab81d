package records

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

const defaultMaxFetchBytes = 16 << 20

var limits = wire.Limits{MaxFetchBytes: defaultMaxFetchBytes, MaxWait: time.Minute}

func parseQuery(query string) (fetchQuery, error) {
	var args fasthttp.Args
	args.Parse(query)
	return parseFetchQuery(&args, &limits)
}

func TestFetchQuery(t *testing.T) {
	type want struct {
		offset         int64
		at             broker.OffsetAt
		max, min       int
		wait           time.Duration
		follow         bool
		stages, config string
	}
	for query, w := range map[string]want{
		"":                                  {-1, broker.OffsetEarliest, DefaultFetchBytes, 1, 0, false, "", ""},
		"offset=17":                         {17, 0, DefaultFetchBytes, 1, 0, false, "", ""},
		"offset=latest":                     {-1, broker.OffsetLatest, DefaultFetchBytes, 1, 0, false, "", ""},
		"offset=2026-01-02T03:04:05.5Z":     {-1, broker.OffsetAtTime, DefaultFetchBytes, 1, 0, false, "", ""},
		"max_bytes=99999999999&min_bytes=0": {-1, 0, defaultMaxFetchBytes, 0, 0, false, "", ""},
		"max_bytes=10&min_bytes=20":         {-1, 0, 10, 10, 0, false, "", ""},
		"wait=5s":                           {-1, 0, DefaultFetchBytes, 1, 5 * time.Second, false, "", ""},
		"wait=250":                          {-1, 0, DefaultFetchBytes, 1, 250 * time.Millisecond, false, "", ""},
		"wait=9h&follow":                    {-1, 0, DefaultFetchBytes, 1, time.Minute, true, "", ""},
		"follow=false":                      {-1, 0, DefaultFetchBytes, 1, 0, false, "", ""},
		"module=a%402&module=b":             {-1, 0, DefaultFetchBytes, 1, 0, false, "a@2 b", "  "},
		"module=a&module_config={}":         {-1, 0, DefaultFetchBytes, 1, 0, false, "a", "{} "},
		"module=a&module=b&module_config=1&module_config=%7B%22x%22:2%7D": {-1, 0, DefaultFetchBytes, 1, 0, false, "a b", `1 {"x":2} `},
	} {
		q, err := parseQuery(query)
		if err != nil {
			t.Errorf("%q: %v", query, err)
			continue
		}
		got := want{offset: q.offset, at: q.spec.At, max: q.maxBytes, min: q.minBytes, wait: q.wait, follow: q.follow}
		for i, s := range q.stages {
			if i > 0 {
				got.stages += " "
			}
			got.stages += s.Module
			got.config += string(s.Config) + " "
		}
		if got != w {
			t.Errorf("%q:\n%+v, want\n%+v", query, got, w)
		}
	}
	for _, query := range []string{
		"offset=x", "offset=-1", "offset=", "offset=99999999999999999999", "offset=1&offset=2", "max_bytes=0", "max_bytes=1k", "min_bytes=-1",
		"wait=-1s", "wait=soon", "follow=maybe", "offsets=1", "module=a&module=b&module_config={}", "module_config={}",
	} {
		if _, err := parseQuery(query); !errcode.Is(err, errcode.InvalidRequest) {
			t.Errorf("%q: error %v", query, err)
		}
	}
	if _, err := parseQuery("module=a&module_config={"); !errcode.Is(err, errcode.InvalidJSON) {
		t.Errorf("broken configuration: %v", err)
	}
}

func FuzzFetchQuery(f *testing.F) {
	for _, s := range []string{"", "offset=12&max_bytes=5&min_bytes=1&wait=5s&follow=true", "offset=2026-01-02T03:04:05Z", "module=a&module_config=%7B%7D", "offset=%", "&&=", "wait=1e9s"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, query string) {
		q, err := parseQuery(query)
		if err != nil {
			if code := errcode.From(err).Code; code == errcode.Unknown {
				t.Errorf("%q: %v", query, err)
			}
			return
		}
		if q.offset < -1 || q.maxBytes < 1 || q.maxBytes > limits.MaxFetchBytes || q.minBytes < 0 || q.minBytes > q.maxBytes ||
			q.wait < 0 || q.wait > limits.MaxWait || len(q.stages) > api.MaxStages {
			t.Errorf("%q: %+v", query, q)
		}
		for _, s := range q.stages {
			if s.Config != nil && !json.Valid(s.Config) {
				t.Errorf("%q: configuration %q", query, s.Config)
			}
		}
	})
}
