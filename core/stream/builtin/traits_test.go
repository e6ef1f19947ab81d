package builtin

import (
	"crypto/sha256"
	"fmt"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/schema"
)

func TestTraitsLastAsLongAsTheirConfiguration(t *testing.T) {
	config := fmt.Appendf(nil, `{"keep":"value.test == '%s'"}`, t.Name())
	key, first := stageKey{"filter", sha256.Sum256(config)}, Describe("filter", config)
	runtime.GC()
	if Describe("filter", slices.Clone(config)) != first {
		t.Error("the traits of a stored stage are computed twice")
	}
	runtime.KeepAlive(config)
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); runtime.GC() {
		if _, kept := described.Load(key); !kept {
			return
		}
	}
	t.Error("the traits of a deleted stage stay in memory")
}

func TestStagesThatHideLess(t *testing.T) {
	for _, c := range []struct {
		plugin, old, now string
		want             bool
	}{
		{"redact", `{"mask":["a","b"],"hash":["c"]}`, `{"mask":["b"]}`, true},
		{"redact", `{"mask":["a"]}`, `{"remove":["a"]}`, false},
		{"redact", `{"mask":["a"],"keep_last":4}`, `{"mask":["a"]}`, false},
		{"pii", `{"fields":["a","b"]}`, `{"fields":["a"]}`, false},
		{"project", `{"fields":{"a":"x"}}`, `{"fields":{"a":"x","b":"y"}}`, true},
		{"project", `{"fields":{"a":"x"}}`, `{"fields":{"a":"y"}}`, false},
		{"project", `{"flatten":"_"}`, `{"flatten":"_","fields":["a"]}`, false},
		{"lookup", `{"fields":["a"]}`, `{"fields":["a","b"]}`, false},
	} {
		if got := Describe(c.plugin, []byte(c.now)).Relaxes(Describe(c.plugin, []byte(c.old))); got != c.want {
			t.Errorf("%s from %s to %s: got %t", c.plugin, c.old, c.now, got)
		}
	}
}

func readings(paths []schema.Path) (text string) {
	for _, p := range paths {
		text += fmt.Sprint(p.Readings)
	}
	return text
}

func TestSourcesOfOutputPaths(t *testing.T) {
	for _, c := range []struct{ name, config, path, value, row string }{
		{"filter", `{}`, "a.b", "[[a b]]", ""},
		{"rename", `{"fields":{"u":"user","u.m":"mail"}}`, "user.mail", "[[u m]][[u mail]]", ""},
		{"rename", `{"fields":{"a":"b","b":"a"}}`, "a.x", "[[b x]]", ""},
		{"rename", `{"fields":{"a":"b"}}`, "a", "", ""},
		{"project", `{"fields":{"c":"x.y"}}`, "c.mail", "[[x y mail]]", ""},
		{"project", `{"fields":{"c":"x.y"}}`, "x", "", ""},
		{"project", `{"flatten":"_"}`, "a_b_c", "[[a b c] [a b_c] [a_b c] [a_b_c]]", ""},
		{"split", `{"field":"lines"}`, "sku", "[[lines sku]]", ""},
		{"split", `{"field":"lines","on_missing":"keep"}`, "sku", "[[lines sku]][[sku]]", ""},
		{"split", `{"field":"lines","keep_parent":true}`, "lines.sku", "[[lines sku]]", ""},
		{"unwrap", `{}`, "id", "[[after id] [payload after id]]", ""},
		{"lookup", `{"into":"c"}`, "c.mail", "", "[[mail]]"},
		{"lookup", `{"into":"c"}`, "mail", "[[mail]]", ""},
		{"lookup", `{"fields":{"c":"after"}}`, "c.mail", "", "[[after mail]]"},
		{"lookup", `{"into":"c","fields":["after.home"]}`, "c.home.city", "", "[[after home city]]"},
		{"compute", `{"set":{"c":"value.x.y"}}`, "c.mail", "[[x y mail]]", ""},
		{"compute", `{"set":{"c":"coalesce(value.x, value.y)"}}`, "c.mail", "[[x mail]][[y mail]]", ""},
		{"compute", `{"set":{"c":"lower(value.x)"},"remove":["d"]}`, "c", "[[x]]", ""},
		{"compute", `{"set":{"c":1},"remove":["d"]}`, "d", "", ""},
		{"compute", `{"set":{"c":1},"remove":["d"]}`, "e", "[[e]]", ""},
		{"compute", `{"value":{"c":"json(value)"}}`, "c.mail", "[[mail]]", ""},
		{"compute", `{"value":{"c":"value.c"}}`, "e", "", ""},
		{"compute", `{"value":"(value.orders)"}`, "mail", "[[orders mail]]", ""},
		{"aggregate", `{}`, "count", "", ""},
		{"aggregate", `{"top_records":3}`, "top.u.mail", "[[u mail]]", ""},
		{"aggregate", `{"first":["a.u"]}`, "first['a.u'].mail", "[[a u mail]]", ""},
		{"aggregate", `{"last":["value"]}`, "last.value.mail", "[[mail]]", ""},
		{"", `{}`, "c.mail", "[[c mail]]", "[[c mail]][[mail]]"},
	} {
		p := Describe(c.name, []byte(c.config))
		path, _ := schema.ParsePath(c.path)
		paths := []schema.Path{path}
		if value, row := readings(p.Value.Sources(paths)), readings(p.Row.RowSources(paths)); value != c.value || row != c.row {
			t.Errorf("%s %s: %s comes from %q and the row's %q, want %q and %q", c.name, c.config, c.path, value, row, c.value, c.row)
		}
	}
}

func TestConditionsAndSchemasNameFields(t *testing.T) {
	for _, c := range []struct{ name, config, want string }{
		{"filter", `{"keep":"value.a.b == 1 or $['c d'] exists or value contains 'x'"}`, "[[a b]][[c d]]"},
		{"route", `{"routes":[{"when":"value.a == 1"},{"when":"key == 'value.b'"}]}`, "[[a]]"},
		{"cel", `{"keep":"value.l.exists(i, has(i.n))"}`, "[[l]][[l n]]"},
		{
			"compute", `{"key":["value.k"],"headers":{"h":"value.h"},"timestamp":"value.t","set":{"a":"value.b + 1"},"remove":["c"]}`,
			"[[k]][[h]][[t]][[b]][[a]][[c]]",
		},
		{"validate", `{"schema":{"properties":{"a":{"items":{"properties":{"b":true}}}}}}`, "[[a]][[a b]]"},
	} {
		if got := readings(Describe(c.name, []byte(c.config)).Paths); got != c.want {
			t.Errorf("%s %s: got %s, want %s", c.name, c.config, got, c.want)
		}
	}
}

func TestKeysOfCompute(t *testing.T) {
	for config, want := range map[string]string{
		`{"set":{"key":"value.a"}}`: "false false ", `{"key":"concat(topic, 'value.a', key)"}`: "true false ", `{"key":1}`: "true false ",
		`{"key":["key","-value.a"],"set":{"b":"value.b"}}`: "true true [[a]]", `{"key":"headers['a']"}`: "true true ",
		`{"key":"partition"}`: "true true ", `{"key":"day(timestamp)"}`: "true true ", `{"key":"value"}`: "true true ",
	} {
		if p := Describe("compute", []byte(config)); fmt.Sprint(p.Is(SetsKeys), p.KeyFromRow, " ", readings(p.KeyPaths)) != want {
			t.Errorf("%s: got %+v, want %s", config, p, want)
		}
	}
}
