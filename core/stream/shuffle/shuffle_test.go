package shuffle

import (
	"bytes"
	"encoding/hex"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/builtin"
)

func TestEnvelopeLayout(t *testing.T) {
	e := Envelope{Head: 2, Partition: 3, Offset: 300, Sources: 4, Rekeyed: true}
	if got := hex.EncodeToString(e.Wrap(nil, []byte("k"))); got != "030203ac02046b" {
		t.Errorf("the envelope is %s", got)
	}
	e.Counted, e.More, e.Before = true, true, 0xd
	if got := hex.EncodeToString(e.Wrap(nil, nil)); got != "de0203ac0204" {
		t.Errorf("the envelope of a part is %s", got)
	}
	for _, key := range [][]byte{nil, {}, []byte("k")} {
		var got Envelope
		gotKey, err := got.Unwrap(e.Wrap(nil, key))
		if err != nil || got != e || !bytes.Equal(gotKey, key) || (gotKey == nil) != (key == nil) {
			t.Errorf("key %q: %+v, %q, %v", key, got, gotKey, err)
		}
	}
}

func FuzzUnwrap(f *testing.F) {
	f.Add((&Envelope{Head: 1, Counted: true}).Wrap(nil, []byte("k")))
	f.Add([]byte{0x80})
	f.Fuzz(func(t *testing.T, wrapped []byte) {
		var e, again Envelope
		key, err := e.Unwrap(wrapped)
		if err != nil {
			return
		}
		if sameKey, err := again.Unwrap(e.Wrap(nil, key)); err != nil || again != e || !bytes.Equal(key, sameKey) {
			t.Errorf("%+v became %+v, %v", e, again, err)
		}
	})
}

func TestEqualNumbersShareAPartition(t *testing.T) {
	s, err := NewSelector("value.a")
	if err != nil {
		t.Fatal(err)
	}
	want := s.Partition(0, nil, []byte(`{"a":1}`), 1000)
	for _, value := range []string{`{"a":1.0}`, `{"a":1e0}`, `{"a":"1.0"}`} {
		if got := s.Partition(0, nil, []byte(value), 1000); got != want {
			t.Errorf("%s is in partition %d, want %d", value, got, want)
		}
	}
}

func TestGroupIsTheLastMemberWithItsName(t *testing.T) {
	s, err := NewSelector("value.id")
	if err != nil {
		t.Fatal(err)
	}
	for _, value := range []string{
		`{"id":7,"x":1}`, `{"id":1,"x":"y","id":7}`, `{"id":1,"id":2,"\u0069d":7}`, `{"id":7,"x":{"id":1}}`,
		`{"x":"\\","id":7}`, `{"id":7,"x":"\\\",\"id\":1"}`, `{"":"","id":7}`, `[{"id":1},{"id":7}]`,
	} {
		if got := s.Group(nil, []byte(value)); string(got) != "7" {
			t.Errorf("%s has the group %q", value, got)
		}
	}
}

func FuzzSelector(f *testing.F) {
	for _, value := range []string{`{"a":{"b":"\`, `{"a":[[{"b"`, `{"a":}`, `}`, strings.Repeat("[", 2*maxDepth)} {
		f.Add([]byte(value))
	}
	s, err := NewSelector("value.a.b")
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, value []byte) {
		if p := s.Partition(0, nil, value, 7); p < 0 || p >= 7 {
			t.Errorf("partition %d", p)
		}
	})
}

func plugin(name, config string) Stage {
	return Stage{Traits: builtin.Describe(name, []byte(config)), Stateful: name == "aggregate" || name == "unique"}
}

func TestAnalyze(t *testing.T) {
	count, byUser := plugin("aggregate", ``), plugin("aggregate", `{"by":"$.user"}`)
	filter, rekey, once := plugin("filter", `{}`), plugin("rekey", `{}`), plugin("unique", `{"by":"key"}`)
	script := plugin("", ``)
	statefulScript := Stage{Traits: script.Traits, Stateful: true}
	keyed := func(stage int) metadata.Grouping { return metadata.Grouping{Stage: stage, By: "key", Stateful: true} }
	moved := func(stage int, by string) metadata.Grouping {
		return metadata.Grouping{Stage: stage, By: by, Stateful: true, Regroups: true}
	}
	for name, c := range map[string]struct {
		stages  []Stage
		rekeyed bool
		want    metadata.Grouping
		certain bool
	}{
		"no state":                       {[]Stage{rekey}, false, metadata.Grouping{By: "key"}, false},
		"by key":                         {[]Stage{filter, once, count, once, rekey}, false, keyed(1), false},
		"stateful script":                {[]Stage{statefulScript, script}, false, keyed(0), false},
		"by field":                       {[]Stage{filter, byUser, once}, false, moved(1, "value.user"), true},
		"after rekey":                    {[]Stage{rekey, statefulScript}, false, moved(1, "key"), true},
		"after a script":                 {[]Stage{script, count}, false, moved(1, "key"), false},
		"after a script that keeps keys": {[]Stage{{Traits: script.Traits, KeepsKeys: true}, count}, false, keyed(1), false},
		"after hashed keys":              {[]Stage{plugin("pii", `{"keys":true}`), count}, false, moved(1, "key"), false},
		"after pii with a secret":        {[]Stage{plugin("pii", `{"secret":{"$secret":"s"}}`), count}, false, moved(1, "key"), false},
		"after masked values":            {[]Stage{plugin("pii", `{}`), count}, false, keyed(1), false},
		"source with a rekey":            {[]Stage{count}, true, moved(0, "key"), true},
		"unique by field":                {[]Stage{plugin("unique", `{"by":"value.id"}`)}, false, moved(0, ""), true},
		"top groups":                     {[]Stage{plugin("aggregate", `{"size":"1h","top_groups":3}`)}, false, moved(0, ""), true},
		"two groupings":                  {[]Stage{once, byUser}, false, moved(0, ""), true},
		"rekey between two states":       {[]Stage{count, rekey, count}, false, moved(0, ""), true},
		"field named by a secret":        {[]Stage{plugin("aggregate", `{"by":{"$secret":"s"}}`)}, false, moved(0, ""), true},
		"state after a script's own":     {[]Stage{statefulScript, count}, false, moved(0, ""), false},
	} {
		if got, certain := Analyze(c.stages, c.rekeyed); got != c.want || certain != c.certain {
			t.Errorf("%s: %+v, certain %t", name, got, certain)
		}
	}
}

func TestEveryKindOfWindowUsesTime(t *testing.T) {
	for config, want := range map[string]bool{`{}`: false, `{"size":"1s"}`: true, `{"gap":"1s"}`: true, `{"sliding":"1s"}`: true} {
		if got := UsesTime([]Stage{plugin("aggregate", config)}); got != want {
			t.Errorf("%s: %t", config, got)
		}
	}
}

func TestNewKeysInACompactedTopicAreOrdered(t *testing.T) {
	rekey, filter, route := plugin("rekey", ``), plugin("filter", ``), plugin("route", ``)
	route.RoutesRows = true
	const unordered = -1
	for name, c := range map[string]struct {
		stages            []Stage
		compacted, merged bool
		stage             int
	}{
		"output":                  {[]Stage{rekey, filter}, true, false, 2},
		"plain output":            {[]Stage{rekey}, false, false, unordered},
		"old keys":                {[]Stage{filter, route}, true, false, unordered},
		"totals":                  {[]Stage{rekey, plugin("aggregate", ``)}, true, false, unordered},
		"route":                   {[]Stage{rekey, filter, route, filter}, false, false, 2},
		"route before rekey":      {[]Stage{route, rekey}, false, false, unordered},
		"keys change after route": {[]Stage{rekey, route, plugin("", ``)}, true, false, 3},
		"merged upstream":         {[]Stage{filter}, true, true, 1},
		"merged and routed":       {[]Stage{route}, false, true, 0},
	} {
		want := metadata.Grouping{Stage: c.stage, By: "key", Orders: true, Merged: c.merged}
		if got, ok := Order(c.stages, c.compacted, c.merged); ok != (c.stage != unordered) || ok && got != want {
			t.Errorf("%s: %+v, %t", name, got, ok)
		}
	}
}
