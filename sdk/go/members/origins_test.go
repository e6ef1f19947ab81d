package members

import (
	"slices"
	"testing"
)

func TestOriginsOfTypedFrames(t *testing.T) {
	const (
		number = `{"name":"p","type":"i64"}`
		text   = `{"s":"{\"{","items":[ {"p":1}, {"p":2} ],"o":{}}`
	)
	list := func(of string) string { return `{"fields":[{"name":"items","type":"array","of":` + of + `}]}` }
	positional, identified := list(`{"type":"object","fields":[`+number+`]}`), list(`{"type":"object","fields":[`+number+`,{"type":"origin"}]}`)
	for _, tt := range []struct {
		declaration string
		edit        func(items []any) []any
		want        []int32
	}{
		{identified, func(items []any) []any { return items }, []int32{0, 1, 2, 3}},
		{identified, func(items []any) []any { return []any{items[1], items[0], items[1]} }, []int32{0, 2, 1, 2, 3}},
		{identified, func(items []any) []any { return append(items, parse(t, []byte(`{"p":3,"$origin":0}`))) }, []int32{0, 1, 2, New, 3}},
		{positional, func(items []any) []any { return []any{items[1], items[0]} }, []int32{0, Unassigned, Unassigned, 3}},
		{positional, func(items []any) []any { return items[1:] }, []int32{0, Unassigned, 3}},
		{list(`{"type":"json"}`), func(items []any) []any { return []any{items[1], items[0]} }, []int32{0, Opaque, Opaque, 3}},
	} {
		f := mustDeclare(t, tt.declaration)
		frame, err := f.Read([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		value := f.decode(frame).(map[string]any)
		value["items"] = tt.edit(value["items"].([]any))
		if got, err := f.Origins(0, f.encode(parse(t, marshal(t, value))), 1<<10); err != nil || got.Inputs != 4 || !slices.Equal(got.Of, tt.want) {
			t.Errorf("%v: got %v, %v; want %v", value, got, err, tt.want)
		}
	}
}
