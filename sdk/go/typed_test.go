package wasmill_test

import (
	"encoding/json"
	"fmt"
	"math/big"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	wasmill "github.com/wasmill/wasmill/sdk/go"
	"github.com/wasmill/wasmill/sdk/go/wasmilltest"
)

// expect runs a change on one value. want is the result, "kept", or a part of the error.
func expect[T any](t *testing.T, value string, change func(*T), want string) {
	t.Helper()
	run := wasmilltest.New(t, wasmill.Typed(func(fields *T, out *wasmill.Output) {
		change(fields)
		out.Keep()
	}))
	got, err := run.Try(wasmilltest.Record{Value: []byte(value)})
	switch {
	case err != nil && strings.Contains(err.Error(), want):
	case err != nil:
		t.Errorf("%s: %v, want %s", value, err, want)
	case want == "kept" && got.Verdict(0) == wasmilltest.Kept:
	case string(got.Own()[0].Value) != want:
		t.Errorf("%s became\n%s, want\n%s", value, got.Own()[0].Value, want)
	}
}

func TestMissingAndZeroFields(t *testing.T) {
	type fields struct {
		Plain   int     `json:"plain"`
		Omitted string  `json:"omitted,omitempty"`
		Null    *int    `json:"null"`
		Gone    *string `json:"gone,omitzero"`
	}
	nothing := func(*fields) {}
	expect(t, `{"plain":0,"omitted":"","null":null}`, nothing, "kept")
	expect(t, `{"plain":0,"omitted":null}`, nothing, "kept")
	expect(t, `{"plain":1,"omitted":"x","null":2,"gone":""}`, func(f *fields) { *f = fields{} }, `{"plain":0,"null":null}`)
	expect(t, `{}`, func(f *fields) { f.Null, f.Omitted = new(int), "x" }, `{"plain":0,"omitted":"x","null":0}`)
	expect(t, `{"plain":"1"}`, nothing, `field "plain": expected an integer, found a string`)
	expect(t, `{}`, func(*struct {
		ID int `wasmill:"required"`
	}) {
	}, `field "ID": it is required, but missing`)
}

type level int

func (l level) MarshalText() ([]byte, error) { return []byte([]string{"low", "high"}[l]), nil }

func (l *level) UnmarshalText(text []byte) error {
	*l = level(slices.Index([]string{"low", "high"}, string(text)))
	return nil
}

// written requires that a zero or empty value is written when it is the only change.
func written[T any](t *testing.T, zero T, want string) {
	t.Helper()
	type fields struct {
		V T `json:"v"`
	}
	expect(t, `{"x":1}`, func(f *fields) { f.V = zero }, `{"x":1,"v":`+want+`}`)
	expect(t, `{"v":null}`, func(f *fields) { f.V = zero }, `{"v":`+want+`}`)
	expect(t, `{"v":`+want+`}`, func(f *fields) { f.V = zero }, "kept")
	expect(t, `{"in":[{"x":1}]}`, func(f *struct{ In []tracked[T] }) { f.In[0].V = zero }, `{"in":[{"x":1,"v":`+want+`}]}`)
}

type tracked[T any] struct {
	wasmill.Origin
	V T `json:"v"`
}

func TestAnObjectMovesWithItsOrigin(t *testing.T) {
	type row struct {
		wasmill.Origin
		ID    int      `json:"id"`
		Tags  []string `json:"tags"`
		Data  []byte   `json:"data"`
		Count []int64  `json:"count"`
		Attrs map[string]int
		Raw   json.RawMessage
	}
	type fields struct {
		Before, After *row
		Main          row `json:"main,omitzero"`
		List          []row
		Named         map[string]row
	}
	const a, b = `{"id":1,"x":"a"}`, `{"id":2,"x":"b","tags":["t"],"data":"AA==","count":[1],"attrs":{"k":1},"raw":1}`
	expect(t, `{"before":`+a+`,"after":null}`, func(f *fields) { f.After = f.Before }, `{"before":`+a+`,"after":`+a+`}`)
	expect(t, `{"before":`+a+`}`, func(f *fields) { f.Before, f.After = nil, f.Before }, `{"before":null,"After":`+a+`}`)
	expect(t, `{"before":`+a+`,"after":`+b+`}`, func(f *fields) { f.Before, f.After = f.After, f.Before }, `{"before":`+b+`,"after":`+a+`}`)
	expect(t, `{"before":`+a+`,"after":{"id":1}}`, func(f *fields) { f.Before = f.After }, `{"before":{"id":1},"after":{"id":1}}`)
	expect(t, `{"before":`+a+`,"main":`+b+`}`, func(f *fields) {
		f.Main = *f.Before
		f.Main.ID++
	}, `{"before":`+a+`,"main":{"id":2,"x":"a"}}`)
	expect(t, `{"list":[`+a+`,`+b+`]}`, func(f *fields) { f.After, f.List = &f.List[1], f.List[:1] }, `{"list":[`+a+`],"After":`+b+`}`)
	expect(t, `{"list":[`+a+`],"after":`+b+`}`, func(f *fields) { f.List[0] = *f.After }, `{"list":[`+b+`],"after":`+b+`}`)
	expect(t, `{"named":{"old":`+a+`}}`, func(f *fields) { f.Named = map[string]row{"new": f.Named["old"]} }, `{"named":{"new":`+a+`}}`)
	expect(t, `{"before":`+a+`}`, func(f *fields) { f.Before = &row{ID: 3} }, `{"before":{"id":3,"x":"a"}}`)

	type plain struct{ From, To tracked[*int] }
	expect(t, `{"from":{"x":1}}`, func(f *plain) { f.To = f.From }, `{"from":{"x":1},"To":{"x":1}}`)
	expect(t, `{"from":null,"to":{"x":1}}`, func(f *plain) { f.From, f.To = f.To, f.From }, `{"from":{"x":1},"to":null}`)
}

func TestZeroIsWrittenAsTheOnlyChange(t *testing.T) {
	written(t, 0.0, `0`)
	written(t, int8(0), `0`)
	written(t, false, `false`)
	written(t, "", `""`)
	written(t, level(0), `"low"`)
	written(t, big.Int{}, `0`)
	written(t, struct{ Count int }{}, `{"Count":0}`)
	written(t, []int{}, `[]`)
	written(t, []string{}, `[]`)
	written(t, []byte{}, `""`)
	written(t, map[string]int{}, `{}`)
	expect(t, `{"list":null}`, func(*struct {
		List, Flat []int
		Names      []string
		Map        map[string]int
		Data       []byte
		Exact      wasmill.Decimal
		Raw        json.RawMessage
		At         time.Time
	}) {
	}, "kept")
}

func TestTimesDecimalsAndMarshalers(t *testing.T) {
	type fields struct {
		At    time.Time
		Ms    time.Time `json:"ms" wasmill:"ms"`
		Price wasmill.Decimal
		Count json.Number
		Raw   json.RawMessage
		Big   *big.Int
		IP    netip.Addr
	}
	const value = `{"at":"2024-03-01T10:00:00.50+02:00","ms":0,"price":"1.10","count":1e2,"raw":[ 1 ],"big":123456789012345678901234567890,"ip":"::0001"}`
	expect(t, value, func(f *fields) {
		if got := fmt.Sprintln(f.At.Format(time.RFC3339Nano), f.Ms.Year(), f.Price, f.Count, string(f.Raw), f.IP); got != "2024-03-01T10:00:00.5+02:00 1970 1.10 1e2 [ 1 ] ::1\n" {
			t.Error(got)
		}
	}, "kept")
	expect(t, `{}`, func(f *fields) {
		if !f.At.IsZero() {
			t.Error(f.At)
		}
	}, `{"IP":""}`)
	expect(t, value, func(f *fields) {
		f.At, f.Ms, f.Price, f.Raw, f.IP = f.At.UTC(), f.Ms.Add(time.Second), "1.20", nil, f.IP.Next()
		f.Big.Neg(f.Big)
	}, `{"at":"2024-03-01T08:00:00.5Z","ms":1000,"price":"1.20","count":1e2,"raw":null,"big":-123456789012345678901234567890,"ip":"::2"}`)
	expect(t, `{}`, func(f *fields) { f.Ms = time.Unix(0, 0) }, `{"ms":0,"IP":""}`)
	expect(t, `{"ip":"x"}`, func(*fields) {}, `field "IP": ParseAddr`)
}

func TestElementsKeepTheirUndeclaredMembers(t *testing.T) {
	const value = `{"items":[{"n":2,"sku":"b"},{"n":1.0,"sku":"a","q":0},{"n":3,"sku":"c"}]}`
	type item struct {
		wasmill.Origin
		N float64 `json:"n"`
		Q int     `json:"q,omitempty"`
	}
	type lists struct{ Items, Moved []item }
	expect(t, value, func(f *lists) { f.Items, f.Moved = []item{f.Items[1], f.Items[0], {N: 4}}, f.Items[2:] },
		`{"items":[{"n":1.0,"sku":"a","q":0},{"n":2,"sku":"b"},{"n":4}],"Moved":[{"n":3,"sku":"c"}]}`)

	type plain struct{ Items []struct{ N float64 } }
	expect(t, value, func(f *plain) { f.Items = append(f.Items, f.Items[0]) }, strings.Replace(value, "]", `,{"N":2}]`, 1))
	expect(t, value, func(f *plain) { f.Items = nil }, `{"items":[]}`)
	expect(t, value, func(f *plain) { f.Items[2].N++ }, "add an Origin")
	expect(t, value, func(f *plain) { slices.Reverse(f.Items) }, "add an Origin")
	expect(t, value, func(f *plain) { f.Items = f.Items[:2] }, "add an Origin")
	expect(t, `{"items":[{"n":1},{"n":2.0}]}`, func(f *plain) { f.Items = f.Items[1:] }, `{"items":[{"n":2}]}`)

	type nested struct{ Rows [][]item }
	expect(t, `{"rows":[[{"n":1,"sku":"a"}],[{"n":1,"sku":"b"}]]}`, func(f *nested) { slices.Reverse(f.Rows) },
		`{"rows":[[{"n":1,"sku":"b"}],[{"n":1,"sku":"a"}]]}`)
}

// TestUndeclaredMembersAreNeverMisplaced shuffles, changes and removes elements that have much in common.
func TestUndeclaredMembersAreNeverMisplaced(t *testing.T) {
	type item struct {
		Price, Quantity int
		Tags            map[string]string
	}
	type withOrigin struct {
		wasmill.Origin
		item
	}
	type whole struct {
		SKU int
		item
	}
	r := rand.New(rand.NewPCG(3, 4))
	for range 300 {
		given := make([]whole, 2+r.IntN(3))
		for i := range given {
			given[i] = whole{i, item{i + 1, r.IntN(2), map[string]string{"a": "", "b": "x"}}}
		}
		order, factor := r.Perm(len(given))[r.IntN(2):], []int{1, 10}[r.IntN(2)]
		var changed []whole
		for _, from := range order {
			changed = append(changed, given[from])
			changed[len(changed)-1].Price *= factor
		}
		value, _ := json.Marshal(map[string]any{"items": given})
		want, _ := json.Marshal(map[string]any{"items": changed})
		expect(t, string(value), func(f *struct{ Items []withOrigin }) {
			f.Items = pickAll(f.Items, order, func(e *withOrigin) { e.Price *= factor })
		}, string(want))
		if string(want) != string(value) {
			want = []byte("add an Origin")
		}
		expect(t, string(value), func(f *struct{ Items []item }) {
			f.Items = pickAll(f.Items, order, func(e *item) { e.Price *= factor })
		}, string(want))
	}
}

func pickAll[T any](all []T, order []int, change func(*T)) (picked []T) {
	for i, from := range order {
		picked = append(picked, all[from])
		change(&picked[i])
	}
	return picked
}

func TestMovedNumbersKeepTheirDigits(t *testing.T) {
	type fields struct{ A []float64 }
	expect(t, `{"a":[0.12345678901234567890,1.50]}`, func(f *fields) { slices.Reverse(f.A) }, `{"a":[1.50,0.12345678901234567890]}`)
	expect(t, `{"a":[1,"2"]}`, func(*fields) {}, `field "A[1]": expected a number, found a string`)
}

type (
	inner struct {
		S string
		F float32
		P *int16
	}
	embedded struct{ U8 uint8 }
	sample   struct {
		embedded
		B      bool
		I      int64
		I32    int32
		U      uint64
		Data   []byte
		Inner  inner
		Maybe  *inner
		List   []inner
		Flat   []struct{ A, B float64 }
		Nested [][]string
		Map    map[string]*inner
	}
)

// randomize changes some parts of a value. Slices and maps are nil or have elements.
func randomize(r *rand.Rand, v reflect.Value) {
	if v.Kind() != reflect.Struct && r.IntN(3) == 0 {
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			randomize(r, v.Field(i))
		}
	case reflect.Pointer:
		if v.SetZero(); r.IntN(3) > 0 {
			v.Set(reflect.New(v.Type().Elem()))
			randomize(r, v.Elem())
		}
	case reflect.Slice:
		v.Set(reflect.Append(v.Slice(r.IntN(v.Len()+1), v.Len()), reflect.Zero(v.Type().Elem())))
		for i := range v.Len() {
			randomize(r, v.Index(i))
		}
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		for range 1 + r.IntN(3) {
			value := reflect.New(v.Type().Elem()).Elem()
			randomize(r, value)
			v.SetMapIndex(reflect.ValueOf(strings.Repeat("<", r.IntN(3))), value)
		}
	case reflect.String:
		v.SetString([]string{"", "a", "\"\\\n\x00é😀"}[r.IntN(3)])
	case reflect.Bool:
		v.SetBool(r.IntN(2) == 0)
	case reflect.Float32, reflect.Float64:
		v.SetFloat(r.NormFloat64() * 100)
	case reflect.Uint8, reflect.Uint64:
		v.SetUint(r.Uint64())
	default:
		v.SetInt(int64(r.Uint64()))
	}
}

func nilIfEmpty(text []byte) string { return strings.ReplaceAll(string(text), "[]", "null") }

func TestTypedFieldsAgreeWithEncodingJSON(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var want []byte
	var retained, originals []string
	var given sample
	run := wasmilltest.New(t, wasmill.Typed(func(s *sample, out *wasmill.Output) {
		if !reflect.DeepEqual(*s, given) {
			t.Fatalf("decoded %+v, want %+v", *s, given)
		}
		retained, originals = append(retained, s.Inner.S), append(originals, given.Inner.S)
		randomize(r, reflect.ValueOf(s).Elem())
		want, _ = json.Marshal(s)
		out.Keep()
	}))
	for range 1000 {
		given = sample{}
		randomize(r, reflect.ValueOf(&given).Elem())
		value, _ := json.Marshal(given)
		const undeclared = `{"x": [1.0],`
		result := run.Values(undeclared + string(value[1:])).Own()[0].Value
		var after sample
		err := json.Unmarshal(result, &after)
		if got, _ := json.Marshal(after); err != nil || nilIfEmpty(got) != string(want) || !strings.HasPrefix(string(result), undeclared) {
			t.Fatalf("%s became\n%s, %v; want\n%s", value, result, err, want)
		}
	}
	if !slices.Equal(retained, originals) {
		t.Error("later records have overwritten retained strings")
	}
}

func TestTypedOutputs(t *testing.T) {
	type fields struct {
		N int `json:"n"`
	}
	transform := wasmill.Typed(func(f *fields, out *wasmill.Output) {
		out.Route("before")
		f.N++
		out.Route("after")
		f.N++
		out.EmitFields(wasmill.Emission{Topic: "emitted", Key: out.Record().Key()})
		f.N -= 2
		out.Keep()
		out.Record().SetValue([]byte("own"))
		out.Route("replaced")
	})
	got := wasmilltest.New(t, transform).Run(wasmilltest.Record{Key: []byte("k"), Value: []byte(`{"n":1,"x":0}`)}, wasmilltest.Record{Key: []byte("deleted")})
	const want = `0 route to before key="k" value="{\"n\":1,\"x\":0}"
0 emit to after key="k" value="{\"n\":2,\"x\":0}"
0 emit to emitted key="k" value="{\"n\":3,\"x\":0}"
0 keep to test key="k" value="{\"n\":1,\"x\":0}"
0 emit to replaced key="k" value="own"
1 keep to test key="deleted" value=""
`
	if got.String() != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	transform.Tombstone = func(*wasmill.Record, *wasmill.Output) {}
	if got := wasmilltest.New(t, transform).Run(wasmilltest.Record{}); got.Verdict(0) != wasmilltest.Dropped {
		t.Error(got)
	}
}

func refusal[T any]() (message any) {
	defer func() { message = recover() }()
	wasmill.Typed(func(*T, *wasmill.Output) {})
	return nil
}

func TestUnsupportedTypesAreRefusedByName(t *testing.T) {
	type tree struct{ Children []tree }
	for want, got := range map[string]any{
		`"A.B": the type interface {}`: refusal[struct{ A struct{ B any } }](),
		"the type is recursive":        refusal[tree](),
		"pointer to a struct":          refusal[int](),
	} {
		if !strings.Contains(fmt.Sprint(got), want) {
			t.Errorf("%v, want %s", got, want)
		}
	}
}
