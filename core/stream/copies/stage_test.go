package copies

import (
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/wasm/abi"
)

func markAt(path string) marks {
	if path == "" {
		return marks{}
	}
	return marks{certain: true}.at([][]string{strings.Split(path, ".")})
}

// text has the paths, with * for the whole value, then "key" and the codes of the warnings.
func (m marks) text() string {
	var words []string
	for _, path := range m.paths {
		if len(path) == 0 {
			path = []string{"*"}
		}
		words = append(words, strings.Join(path, "."))
	}
	if m.outside {
		words = append(words, "key")
	}
	for _, w := range m.warnings {
		words = append(words, w.Code)
	}
	return strings.Join(words, " ")
}

func TestStagesMoveTheField(t *testing.T) {
	for _, c := range []struct{ plugin, config, in, rows, want string }{
		{"redact", `{"remove":["user"]}`, "user.mail", "", ""},
		{"redact", `{"mask":["user.mail"]}`, "user", "", "user"},
		{"redact", `{"hash":["mail"]}`, "mail", "", "mail"},
		{"redact", `{"mask":["card"],"keep_last":4}`, "card", "", "card"},
		{"redact", `{"mask":["mail"],"on_invalid":"keep"}`, "mail", "", "mail"},
		{"pii", `{"fields":["mail"]}`, "mail", "", "mail"},
		{"rename", `{"fields":{"a":"b","b":"a"}}`, "a", "", "b"},
		{"rename", `{"fields":{"user":"u"}}`, "user.mail", "", "u.mail"},
		{"project", `{"fields":{"id":"id"}}`, "mail", "", ""},
		{"project", `{"fields":{"m":"user.mail"}}`, "user", "", "m"},
		{"project", `{"flatten":"_"}`, "user", "", "*"},
		{"split", `{"field":"lines"}`, "lines.mail", "", "mail"},
		{"split", `{"field":"lines"}`, "mail", "", ""},
		{"split", `{"field":"lines","on_missing":"keep"}`, "mail", "", "mail"},
		{"unwrap", `{"deletes":"drop"}`, "after.mail", "", "mail tombstones_dropped"},
		{"convert", `{"to":"csv","columns":["mail"]}`, "mail", "", "*"},
		{"rekey", `{"fields":["mail"]}`, "mail", "", "mail key key_changed"},
		{"filter", `{"keep":"value.age > 3"}`, "mail", "", "mail"},
		{"filter", `{"keep":"value exists"}`, "mail", "", "mail tombstones_dropped"},
		{"aggregate", `{"by":"value.city"}`, "mail", "", ""},
		{"aggregate", `{"by":"value"}`, "mail", "", "key tombstones_dropped"},
		{"aggregate", `{"by":"value.mail","gap":"1m"}`, "mail", "", "key tombstones_dropped"},
		{"aggregate", `{"by":"value.user","size":"1m","top_groups":3}`, "user.mail", "", "key tombstones_dropped"},
		{"aggregate", `{"fields":["salary","age"]}`, "salary", "", "fields.salary tombstones_dropped"},
		{"aggregate", `{"first":["user"],"last":["value","id"]}`, "user.mail", "", "first.user.mail last.value.user.mail tombstones_dropped"},
		{"aggregate", `{"last":["id"],"distinct":["mail"],"sliding":"1m","threshold":2}`, "mail", "", ""},
		{"aggregate", `{"top_records":3,"rank_by":"value.age"}`, "mail", "", "top.mail tombstones_dropped"},
		{"aggregate", `{"subtotals":{"by":"city","values":["Oslo"],"fields":["salary"]}}`, "salary", "", "subtotals tombstones_dropped"},
		{"aggregate", `{"subtotals":{"by":"city","values":["Oslo"]}}`, "city", "", "subtotals tombstones_dropped"},
		{"aggregate", `{"subtotals":{"by":"city","values":["Oslo"],"distinct":["mail"]}}`, "mail", "", ""},
		{"aggregate", `{"median":["age"]}`, "mail", "", "* key unknown_stage"},
		{"lookup", `{"into":"row"}`, "", "mail", "row.mail looked_up"},
		{"lookup", `{"into":"row","rows":"text"}`, "", "mail", "row looked_up"},
		{"lookup", `{"fields":["city"]}`, "", "mail", ""},
		{"lookup", `{"found":"drop"}`, "", "mail", ""},
		{"", `{}`, "", "mail", "* key looked_up"},
	} {
		s := newStage(flow.Derivation.Named("d"), metadata.Stage{Config: []byte(c.config)}, c.plugin)
		if got := s.apply(markAt(c.in), markAt(c.rows)).text(); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestStageOptionsDefeatARemoval(t *testing.T) {
	for want, definition := range map[string]metadata.Stage{
		"mail":                {Config: []byte(`{"fields":{"id":"id"}}`), OnError: abi.OnErrorSkip},
		"* key unknown_stage": {Config: []byte(`{"fields":{"id":{"$secret":"s"}}}`), Secrets: []string{"s"}},
		"*":                   {Config: []byte(`{"fields":{"m":"mail"}}`), SchemaID: 1},
	} {
		if got := newStage(flow.Node{}, definition, "project").apply(markAt("mail"), marks{}).text(); got != want {
			t.Errorf("%+v: got %q, want %q", definition, got, want)
		}
	}
}

// A table that a cycle fills with its own rows nests the field deeper in each round.
func TestNestingEnds(t *testing.T) {
	s, m := newStage(flow.Node{}, metadata.Stage{Config: []byte(`{"into":"row"}`)}, "lookup"), markAt("mail")
	for range 2 * maxDepth {
		m = s.apply(m, m)
	}
	if !s.apply(m, m).equal(m) {
		t.Errorf("the marks still change: %s", m.text())
	}
}

func TestComputeMovesTheField(t *testing.T) {
	inKey := marks{outside: true}
	for _, c := range []struct {
		config string
		in     marks
		want   string
	}{
		{`{"set":{"n":"value.age + 1","c":7}}`, markAt("mail"), "mail"},
		{`{"set":{"mail":"'hidden'"}}`, markAt("mail"), ""},
		{`{"remove":["user"]}`, markAt("user.mail"), ""},
		{`{"set":{"m":"lower(value . mail)"},"remove":["mail"]}`, markAt("mail"), "m"},
		{`{"value":{"u":"value.user","id":"value.id"}}`, markAt("user.mail"), "u.mail"},
		{`{"value":{"u":"string(value.user)"}}`, markAt("user.mail"), "u"},
		{`{"value":{"text":"value","all":"json(value)"}}`, markAt("mail"), "all.mail text"},
		{`{"value":{"id":"value.id","label":"'value.mail'"}}`, markAt("mail"), ""},
		{`{"value":"value.user"}`, markAt("user.mail"), "mail"},
		{`{"value":"concat(value.user.mail, '')"}`, markAt("user"), "*"},
		{`{"value":{"m":"value['a\\b']"}}`, markAt(`a\b`), "m"},
		{`{"value":{"m":"value.user['']"}}`, markAt("user"), "m"},
		{`{"value":{},"key":["value.id","value.mail"]}`, markAt("mail"), "key key_changed"},
		{`{"value":{},"headers":{"m":"value"}}`, markAt("mail"), "key"},
		{`{"value":{},"timestamp":"value.born"}`, markAt("born"), "key tombstones_dropped"},
		{`{"timestamp":"value.at","tombstones":"rekey"}`, markAt("mail"), "mail"},
		{`{"key":"lower(key)"}`, markAt("mail"), "mail"},
		{`{"key":"lower(key)","tombstones":"keep"}`, markAt("mail"), "mail key_changed"},
		{`{"set":{"k":"key","h":"headers.m","t":"year(timestamp)","n":"value.n"}}`, inKey, "h k t key"},
		{`{"value":"json(key)"}`, inKey, "* key"},
		{`{"explode":"value.list"}`, markAt("mail"), "* key unknown_stage"},
	} {
		s := newStage(flow.Node{}, metadata.Stage{Config: []byte(c.config)}, "compute")
		if got := s.apply(c.in, marks{}).text(); got != c.want {
			t.Errorf("%s: got %q, want %q", c.config, got, c.want)
		}
	}
}

func TestJoinMovesTheField(t *testing.T) {
	join := newStage(flow.Node{}, metadata.Stage{Config: []byte(`{"within":"1m"}`)}, "join")
	for key, want := range map[string]string{
		"": "users.user.mail", "value.id": "users.user.mail", "value.user.mail": "users.user.mail key", "$.user": "users.user.mail key",
	} {
		got := join.forInput(metadata.Input{Topic: "users", Key: key}).apply(markAt("user.mail"), marks{}).text()
		if got != want+" tombstones_dropped" {
			t.Errorf("key %q: got %q, want %q", key, got, want)
		}
	}
}

func TestStateOfAggregateHasMoreThanItsResults(t *testing.T) {
	for config, want := range map[string]bool{
		`{"distinct":["mail"]}`: true, `{"distinct":["value"]}`: true, `{"last":["value"]}`: true,
		`{"subtotals":{"by":"n","values":[1],"distinct":["mail"]}}`: true,
		`{"top_records":1,"rank_by":"timestamp"}`:                   true, `{"distinct":["id"],"first":["id"],"gap":"1m"}`: false,
	} {
		if got := newStage(flow.Node{}, metadata.Stage{Config: []byte(config)}, "aggregate").stores(markAt("mail")); got != want {
			t.Errorf("%s: got %v", config, got)
		}
	}
}
