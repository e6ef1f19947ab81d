package copies

import (
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/flow"
	"github.com/wasmill/wasmill/core/metadata"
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
		{"aggregate", `{"by":"value"}`, "mail", "", "* key tombstones_dropped"},
		{"aggregate", `{"fields":["salary"]}`, "salary", "", "* key tombstones_dropped"},
		{"aggregate", `{"top":3}`, "mail", "", "* key unknown_stage"},
		{"lookup", `{"into":"row"}`, "", "mail", "row.mail looked_up"},
		{"lookup", `{"into":"row","rows":"text"}`, "", "mail", "row looked_up"},
		{"lookup", `{"fields":["city"]}`, "", "mail", ""},
		{"lookup", `{"found":"drop"}`, "", "mail", ""},
		{"compute", `{}`, "mail", "", "* key unknown_stage"},
		{"join", `{}`, "mail", "", "* key unknown_stage"},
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
