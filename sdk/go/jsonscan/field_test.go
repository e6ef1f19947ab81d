package jsonscan

import "testing"

func TestField(t *testing.T) {
	for _, c := range []struct{ path, doc, all, find string }{
		{`value.a.b`, `{"a":{"b":1}}`, "1", "1"},
		{`$['a.b']["c"]`, `{"a.b":{"c":1}}`, "1", "1"},
		{`a\.b.c[d]`, `{"a.b":{"c[d]":1}}`, "1", "1"},
		{`a[*].b`, `{"a":[ {"b":1}, {}, [{"c":0, "b":2}], 3 ]}`, "12", ""},
		{`value.a`, `{"a":1,"value":{"a":2}}`, "12", "2"},
		{`value.a`, `{"a":1,"value":{}}`, "1", ""},
		{`a.b`, `{"a":[{"b":1},]}`, "", ""},
		{``, `{"a":[2],"":1}`, "1", "1"},
		{`a[0]`, `{"a":[2],"a[0]":1}`, "1", "1"},
		{`a[]`, `{"a":[2],"a[]":1}`, "[2]1", "1"},
		{`a[*]`, `{"a":[2],"a[*]":1}`, "[2]1", "1"},
		{`*`, `{"a":[2],"*":1}`, "1", "1"},
		{`$`, `{"a":[2],"$":1}`, "1", "1"},
		{`['a`, `{"a":[2],"['a":1}`, "1", "1"},
		{`a['b']`, `{"a":[2],"a['b']":1}`, "1", "1"},
		{`$..a`, `{"$":{"":{"a":1}}}`, "1", "1"},
	} {
		f := NewField(c.path)
		spans, err := f.All([]byte(c.doc))
		var all []byte
		for _, at := range spans {
			all = append(all, c.doc[at.Start:at.End]...)
		}
		found, _ := f.Find([]byte(c.doc))
		if string(all) != c.all || string(found) != c.find || (err == nil) != Valid([]byte(c.doc)) {
			t.Errorf("%+v: All gives %q, %v; Find gives %q", c, all, err, found)
		}
	}
}
