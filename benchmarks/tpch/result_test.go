package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func TestDifferentRowsAreFound(t *testing.T) {
	rows := func(text string) (list []json.RawMessage) {
		for r := range strings.FieldsSeq(text) {
			list = append(list, json.RawMessage(r))
		}
		return list
	}
	want := result{Floats: []string{"avg"}, Rows: rows(`{"sum":1.5,"avg":0.3333333333333333} {"n":2} {"n":2}`)}
	for got, difference := range map[string]string{
		`{"n":2e0} {"avg":0.333333333333333333,"sum":1.50} {"n":2}`:             "",
		`{"sum":1.500000000000000001,"avg":0.3333333333333333} {"n":2} {"n":2}`: `surplus: {"sum":1.500000000000000001,`,
		`{"sum":1.5,"avg":0.3333333333} {"n":2} {"n":2}`:                        `surplus: {"sum":1.5,"avg":0.3333333333}`,
		`{"sum":1.5,"avg":null} {"n":2} {"n":2}`:                                `surplus: {"sum":1.5,"avg":null}`,
		`{"n":2} {"n":"2/1"}`:                                                   `missing: {"n":2}`,
		`{"n":2} {"n":2,"m":null}`:                                              `missing: {"n":2}`,
		`{"n":2} {"n":2} {"n":2}`:                                               `surplus: {"n":2}`,
	} {
		if err := want.compare(rows(got)); (err == nil) != (difference == "") || !strings.Contains(fmt.Sprint(err), difference) {
			t.Errorf("%s: got %v, want %q", got, err, difference)
		}
	}
}
