package builtin

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/plugins"
)

func TestModulesAreRecognizedByContent(t *testing.T) {
	module, err := plugins.Module("pii")
	if err != nil {
		t.Fatal(err)
	}
	for hash, want := range map[string]string{
		fmt.Sprintf("%x", sha256.Sum256(module)):                           "pii",
		fmt.Sprintf("%x", sha256.Sum256(module[1:])):                       "",
		"85cb45028496f5e9cca17c43e8052da625b8f366863f7178c944db24640a4bcf": "redact", // an earlier release
	} {
		if got := Name(hash); got != want {
			t.Errorf("Name(%s) = %q, want %q", hash, got, want)
		}
	}
}

// A stored module that a later release does not recognize would stop following renamed fields.
func TestLaterReleasesRecognizeTheCurrentPlugins(t *testing.T) {
	for _, name := range Names() {
		module, err := plugins.Module(name)
		if err != nil {
			t.Fatal(err)
		}
		if line := fmt.Sprintf("%x %s", sha256.Sum256(module), name); !strings.Contains(released, line) {
			t.Errorf("released.txt lacks %s; run make plugins", line)
		}
	}
}

func TestFields(t *testing.T) {
	for _, c := range []struct{ name, config, want string }{
		{"redact", `{"mask":["a.b"],"remove":["c"],"key":"k"}`, "[[c]] [[a b]] "},
		{"project", `{"fields":{"out":"in"}}`, "[[in]] "},
		{"rename", `{"fields":{"in":"out"}}`, "[[in]] "},
		{"aggregate", `{"by":"value.a","fields":["n"]}`, "[[a]] [[n]] "},
		{"aggregate", `{"distinct":["u"],"first":["value"],"last":["n"],"rank_by":"sum(n)"}`, "[[u]] [[n]] "},
		{"aggregate", `{"rank_by":["value.a asc","timestamp","value.b desc"]}`, "[[a]] [[b]] "},
		{"aggregate", `{"subtotals":{"by":"s","values":[1],"fields":["value"],"distinct":["u"]}}`, "[[s]] [[value]] [[u]] "},
		{"dedupe", `{"by":"key"}`, ""},
		{"convert", `{"to":"json","columns":["a"]}`, ""},
		{"lookup", `{"table":"t","key":"value.a.b","into":"c","fields":["d"]}`, "[[a b]] "},
		{"lookup", `{"table":"t","key":{"id":"value.a","tenant":"value.b"}}`, "[[a]] [[b]] "},
		{"lookup", `{"table":"t","key":"headers.a"}`, ""},
		{"", `{"mask":["a"]}`, ""},
	} {
		got := ""
		for _, f := range Describe(c.name, []byte(c.config)).Fields {
			got += fmt.Sprint(f.Readings, " ")
		}
		if got != c.want {
			t.Errorf("%s %s: got %q, want %q", c.name, c.config, got, c.want)
		}
	}
}

func TestLookupIgnoresValuesOnlyAsAListOfKeysOrHeaders(t *testing.T) {
	for config, want := range map[string]bool{
		`{"missing":"drop"}`: true, `{"key":"headers['a']"}`: true,
		`{"key":"value"}`: false, `{"key":"value.a"}`: false, `{"into":"a"}`: false, `{"fields":["a"]}`: false,
	} {
		if got := Describe("lookup", []byte(config)).IgnoresValues; got != want {
			t.Errorf("%s: got %t", config, got)
		}
	}
	if paths := Describe("lookup", []byte(`{"key":"value.a"}`)).Paths; len(paths) != 1 || paths[0].Use == schema.Hidden {
		t.Errorf("lookup hides %v", paths)
	}
}

func TestMembers(t *testing.T) {
	for _, c := range []struct{ plugin, config, want string }{
		{"filter", `{"keep":"value.b.value == 'value.x' or not $['a b'].c exists and key == 'k'"}`, "a b,b"},
		{"filter", `{"keep":"value.a == 1 or value contains 'x'"}`, ""},
		{"filter", `{"keep":"value[*].a == 1"}`, ""},
		{"filter", `{"keep":"value.aé == 1"}`, ""},
		{"filter", `{"keep":"value['a\\\\b'] == 1"}`, ""},
		{"filter", `{"keep":"value.a matches 'x'"}`, ""},
		{"filter", `{"keep":"1-value.a > -value.b*abs(value.c-d)"}`, "a,b,c-d"},
		{"filter", `{"keep":"value.a < length(value)"}`, ""},
		{"filter", `{"keep":"extract(value.a, 'x') == 'x'"}`, ""},
		{"route", `{"routes":[{"when":"value.a == 1","to":"x"},{"when":"value.b == 1","to":"y"}]}`, "a,b"},
		{"redact", `{"mask":["value.a.b"],"hash":["$.c[*].d"],"remove":["e.f"]}`, "$,a,c,e,value"},
		{"redact", `{"mask":["a"],"remove":["b"]}`, ""},
		{"redact", `{"mask":["a",""]}`, ""},
		{"redact", `{"mask":["a"],"replacement":"` + strings.Repeat("x", maxReplacementBytes) + `"}`, ""},
		{"pii", `{"fields":["a"]}`, ""},
	} {
		module, err := plugins.Module(c.plugin)
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(Members(fmt.Sprintf("%x", sha256.Sum256(module)), []byte(c.config)), ","); got != c.want {
			t.Errorf("%s %s has the members %q, want %q", c.plugin, c.config, got, c.want)
		}
	}
}

func TestTotaledMembers(t *testing.T) {
	for config, want := range map[string][]string{
		`{}`: {},
		`{"by":"value.c.country","fields":["pay.amount","pay.tax"],"top_groups":3,"rank_by":"count"}`: {"c", "pay"},
		`{"distinct":["a"],"subtotals":{"by":"b","values":[1],"fields":["value.c"]}}`:                 {"a", "b", "c", "value"},
		`{"by":"value"}`:         nil,
		`{"distinct":["value"]}`: nil,
		`{"subtotals":{"by":"b","values":[1],"distinct":["value"]}}`: nil,
		`{"last":["a"]}`:                       nil,
		`{"top_records":1}`:                    nil,
		`{"fields":["a"],"on_invalid":"keep"}`: nil,
		`{"fields":["a"],"on_invalid":"drop"}`: nil,
		`{"fields":["a"],"unknown":1}`:         nil,
	} {
		if got := Describe("aggregate", []byte(config)).needs; !slices.Equal(got, want) || (got == nil) != (want == nil) {
			t.Errorf("%s: the members are %#v, want %#v", config, got, want)
		}
	}
}

func TestARedactBeforeSharedParsingGetsWholeValues(t *testing.T) {
	if got := Members("cbd1e1e94da09610910081df44f4571dd212d6c237ad20618cad7978c7c8c0c8", []byte(`{"mask":["a"]}`)); got != nil {
		t.Errorf("it gets only %q", got)
	}
}
