package schema

import "testing"

func TestMatchCase(t *testing.T) {
	s := compiled(t, Protobuf, `syntax = "proto2"; message R {
		optional string note = 1; repeated R items = 2; map<string, R> byKey = 3; optional int32 id = 4; optional int32 Id = 5; }`)
	for text, want := range map[string]string{
		`{"Note":"Note","Items":[{"Note":"","NOTE":1}]}`: `{"note":"Note","items":[{"note":"","NOTE":1}]}`,
		`{"ByKey":{"Note":{"Note":""}}}`:                 `{"byKey":{"Note":{"note":""}}}`,
		`{"ID":1,"Id":2,"Other":{"Note":3}}`:             `{"ID":1,"Id":2,"Other":{"Note":3}}`,
	} {
		got, err := s.MatchCase(new(Scratch), []byte(text), []string{"Note", "Items", "ByKey", "ID", "Id", "Other"}, Original{})
		if string(got) != want {
			t.Errorf("got %s, %v; want %s", got, err, want)
		}
	}
}
