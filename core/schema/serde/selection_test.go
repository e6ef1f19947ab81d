package serde

import (
	"bytes"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/registry"
	"github.com/wasmill/wasmill/core/storage/statelog/statelogtest"
)

// A run decodes all its values before it encodes one. The second message makes it consult the history in between.
func TestAValueKeepsItsOtherFieldsWhenALaterOneIsRenamed(t *testing.T) {
	leader := registry.New(new(statelogtest.Log).Elect())
	var id byte
	for _, name := range []string{"email", "mail"} {
		answer, err := leader.Serve(t.Context(), &registry.Request{Op: registry.Register, Subject: "s", Definition: schema.Definition{
			Type: schema.Protobuf, Text: `syntax="proto3"; message A{string email=1; string id=2;} message B{string ` + name + `=1;}`,
		}})
		if err != nil || answer.Refusal != nil {
			t.Fatal(answer, err)
		}
		id = byte(answer.Versions[0].ID)
	}
	email, _ := schema.ParsePath("email")
	codec := (&Cache{Ask: leader.Serve}).Codecs(Stage{Paths: []schema.Path{email}, Members: []string{"email"}})(t.Context(), "s")
	defer codec.Close()
	a, b := []byte{0, 0, 0, 0, id, 0, 10, 1, '@', 18, 1, '7'}, []byte{0, 0, 0, 0, id, 2, 2, 10, 1, '@'}
	values := [][]byte{a, b, a}
	texts := []string{`{"email":"@"}`, "{\"email\"\t:\"@\"}", `{"email":"@"}`} // a tab marks a renamed field
	for i, value := range values {
		if text, err := codec.Decode(nil, value); err != nil || string(text) != texts[i] {
			t.Fatalf("value %d is %s: %v", i, text, err)
		}
	}
	for i, value := range values {
		for _, masked := range []string{`"*"`, ` "*"`} { // the second cannot be spliced
			made := strings.Replace(texts[i], `"@"`, masked, 1)
			if got, err := codec.Encode([]byte(made), value); err != nil || !bytes.Equal(got, bytes.Replace(value, []byte("@"), []byte("*"), 1)) {
				t.Errorf("value %d with %s becomes %q: %v", i, made, got, err)
			}
		}
	}
}
