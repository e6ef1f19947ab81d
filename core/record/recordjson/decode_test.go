package recordjson

import (
	"bytes"
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
)

// A shape with every kind of field that bodies have.
type shape struct {
	Name     string             `json:"name"`
	Count    int32              `json:"count,omitempty"`
	Settings map[string]string  `json:"settings"`
	Changes  map[string]*string `json:"changes"`
	Steps    []step             `json:"steps"`
	On       *bool              `json:"on"`
}

type step struct {
	Config json.RawMessage `json:"config"`
	Limits struct {
		Bytes int64 `json:"bytes"`
	} `json:"limits,omitzero"`
}

func TestDecode(t *testing.T) {
	var got shape
	err := Decode([]byte(`{"name":"\u00fc", "count":-5, "settings":{"a":12,"b":true,"c":"x"}, "changes":{"a":null,"b":1.5},
		"steps":[{"config":{"x": [1, null]}}, {"limits":{"bytes":9}, "config":null}], "on": true}`), &got)
	if err != nil {
		t.Fatal(err)
	}
	number := "1.5"
	want := shape{
		Name: "ü", Count: -5, Settings: map[string]string{"a": "12", "b": "true", "c": "x"}, Changes: map[string]*string{"a": nil, "b": &number},
		Steps: []step{{Config: json.RawMessage(`{"x": [1, null]}`)}, {Config: json.RawMessage("null")}}, On: new(true),
	}
	want.Steps[1].Limits.Bytes = 9
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

func TestDecodeSaysWhere(t *testing.T) {
	for _, c := range []struct {
		body   string
		column int
		says   string
	}{
		{`{"name":"a","name":"b"}`, 13, `"name" is given twice`},
		{`{"Name":"a"}`, 2, `unknown member "Name"; valid members are name, count`},
		{`{"settings":{"a":"1","a":"2"}}`, 22, "twice"},
		{`{"steps":[{"config":{"a":1,"b":[{"c":1,"c":2}]}}]}`, 40, "twice"},
		{`{"steps":[{"config":{"\u0061":1,"a":2}}]}`, 33, "twice"},
		{`{"steps":[{},{"limits":{"byte":1}}]}`, 25, "unknown"},
		{`{"steps":[{"limits":1}]}`, 21, `member "steps[0].limits", an object, should be`},
		{`{"count":"5"}`, 10, "a whole number"},
		{`{"count":1.5}`, 10, "from -2147483648 to 2147483647"},
		{`{"count":2147483648}`, 10, "from -2147483648 to 2147483647"},
		{`{"name":5}`, 9, "a string"},
		{`{"on":"true"}`, 7, "true or false"},
		{`{"settings":{"a":{}}}`, 18, "a string, a number, true or false"},
		{`{"steps":{}}`, 10, "an array"},
		{`{"name":"a"}{"name":"b"}`, 13, "the end of the text"},
	} {
		err := Decode([]byte(c.body), new(shape))
		var e *errcode.Error
		if !errors.As(err, &e) || e.Code != errcode.InvalidJSON || e.Fields["column"] != c.column || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: %v; want column %d and %q", c.body, err, c.column, c.says)
		}
	}
}

// What Decode takes, encoding/json takes as the same: it is stricter, and differs in settings alone.
func FuzzDecode(f *testing.F) {
	for _, s := range []string{`{"name":"a","count":1}`, `{"settings":{"a":"b"},"steps":[{"config":[1,{"a":2}]}]}`, `{"changes":{"a":null},"steps":[{"config":null}]}`, `{"settings":{"a":null,"b":1}}`, `{"Name":1}`, `nullx`} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		var got, want shape
		if Decode(bytes.Clone(body), &got) != nil {
			return
		}
		var mistyped *json.UnmarshalTypeError
		if err := json.Unmarshal(body, &want); errors.As(err, &mistyped) && mistyped.Type.Kind() == reflect.String {
			return // a setting that is a number or a boolean
		} else if err != nil {
			t.Fatalf("%q: taken, where encoding/json says %v", body, err)
		}
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("%q: got %+v, want %+v", body, got, want)
		}
	})
}
