package rows

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// encoder writes the values of a message whose fields are all integers.
type encoder func(values ...int) []byte

// register adds a version to a subject. "new<old" is a renamed field.
func (s *site) register(kind sr.SchemaType, subject string, fields ...string) encoder {
	var avro, proto []string
	for i, field := range fields {
		name, former, _ := strings.Cut(field, "<")
		avro = append(avro, fmt.Sprintf(`{"name":%q,"aliases":[%q],"type":"long"}`, name, cmp.Or(former, "was_"+name)))
		proto = append(proto, fmt.Sprintf("int32 %s = %d;", name, i+1))
	}
	schema := sr.Schema{Type: kind, Schema: `{"type":"record","name":"M","fields":[` + strings.Join(avro, ",") + `]}`}
	if kind == sr.TypeProtobuf {
		schema.Schema = `syntax = "proto3"; message M {` + strings.Join(proto, " ") + `}`
	}
	own := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	registry := harness.Must(sr.NewClient(sr.URLs(s.cluster.URLs()...), sr.HTTPClient(own)))(s.t)
	id := harness.Must(registry.CreateSchema(s.t.Context(), subject, schema))(s.t).ID
	return func(values ...int) []byte {
		data := binary.BigEndian.AppendUint32([]byte{0}, uint32(id))
		if kind == sr.TypeProtobuf {
			data = append(data, 0)
		}
		for i, v := range values {
			if kind == sr.TypeAvro {
				data = binary.AppendVarint(data, int64(v))
			} else if v != 0 {
				data = protowire.AppendVarint(protowire.AppendTag(data, protowire.Number(i+1), protowire.VarintType), uint64(v))
			}
		}
		return data
	}
}

func decoding(s client.Stage) client.Stage {
	s.Decode = true
	return s
}

// rebuild waits for the end of a derivation's rebuild.
func (s *site) rebuild(name string, spec client.RebuildSpec) {
	s.t.Helper()
	harness.Must(client.Rebuilds{Client: s.c}.Start(s.t.Context(), name, spec))(s.t)
	s.awaitRebuild(name)
}

func (s *site) awaitRebuild(name string) {
	s.t.Helper()
	s.retry(func(ctx context.Context) error {
		d, err := s.c.Derivation(ctx, name)
		if err == nil && d.Rebuild != nil {
			return fmt.Errorf("%s: %+v", name, d.Rebuild)
		}
		return err
	})
}

// typedShop has orders with a composite key, and customers. Its keys and values have schemas.
type typedShop struct {
	*site
	*rand.Rand
	orderKey, order, customerKey, customer encoder

	now     int64
	orders  map[int][2]int // the customer and the amount
	regions map[int]int    // by customer
}

func (s *typedShop) change() {
	var orders, customers []record.Record
	for range 40 {
		id, customer, amount := 1+s.IntN(30), 1+s.IntN(8), 1+s.IntN(100)
		s.now++
		r := record.Record{Timestamp: s.now, Key: s.orderKey(7, id), Value: s.order(customer, amount)}
		if s.orders[id] = [2]int{customer, amount}; s.IntN(5) == 0 {
			r.Value = nil
			delete(s.orders, id)
		}
		orders = append(orders, r)
	}
	for range 6 {
		id, region := 1+s.IntN(8), 1+s.IntN(3)
		s.now++
		r := record.Record{Timestamp: s.now, Key: s.customerKey(id), Value: s.customer(region)}
		if s.regions[id] = region; s.IntN(5) == 0 {
			r.Value = nil
			delete(s.regions, id)
		}
		customers = append(customers, r)
	}
	s.write("orders", orders...)
	s.write("customers", customers...)
}

func (s *typedShop) check() {
	s.t.Helper()
	large, perRegion, amounts, sum := map[string]int{}, map[string]int{}, map[string]any{}, 0
	for _, o := range s.orders {
		if amounts[fmt.Sprint(o[1])] = 1; o[1] > 30 {
			large[fmt.Sprint(o[0])] += o[1]
		}
		if region, found := s.regions[o[0]]; found {
			perRegion[fmt.Sprint(region)] += o[1]
			sum += o[1]
		}
	}
	totals := map[string]any{}
	for region, amount := range perRegion {
		totals[region] = map[string]int{"amount": amount}
	}
	for range 2 { // a result that is right on the way must stay right
		s.expect("large-sums", anyOf(large))
		s.expect("amounts", amounts)
		s.expect("per-region", totals)
		s.expect("all", map[string]any{"": sum})
		s.settle()
	}
}

func TestRowsWithEvolvingSchemas(t *testing.T) {
	for _, kind := range []sr.SchemaType{sr.TypeAvro, sr.TypeProtobuf} {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			s := &typedShop{
				site: newSite(t, 1, "filter", "rekey", "lookup", "aggregate", "compute"), Rand: rand.New(rand.NewPCG(*seed, 1)),
				now: recordtest.Time, orders: map[int][2]int{}, regions: map[int]int{},
			}
			s.orderKey, s.order = s.register(kind, "orders-key", "shop", "id"), s.register(kind, "orders-value", "customer", "amount")
			s.customerKey, s.customer = s.register(kind, "customers-key", "id"), s.register(kind, "customers-value", "region")
			s.table("orders", 2)
			s.table("customers", 2)
			s.change()
			join, one := addRegion, stage("compute", `{"value":"1"}`)
			join.Encode, one.Encode = "json", "json"
			s.derive("large", from("orders", decoding(stage("filter", `{"keep":"value.amount > 30"}`))), 3)
			s.derive("large-sums", from("large", decoding(sumBy("value.customer")), onlySum), 1)
			s.derive("amounts", from("orders", decoding(stage("rekey", `{"fields":["amount"]}`)), one), 1)
			s.derive("per-region", from("orders", join, sumBy("value.region"), stage("compute", `{"value":{"amount":"value.fields.amount.sum"}}`)), 1)
			s.derive("all", from("per-region", sumBy("value.none"), onlySum), 1)
			s.change()
			s.check()

			s.order, s.customer = s.register(kind, "orders-value", "buyer<customer", "price<amount"), s.register(kind, "customers-value", "area<region")
			s.change()
			s.check()

			s.orderKey, s.customerKey = s.register(kind, "orders-key", "store<shop", "id"), s.register(kind, "customers-key", "number<id")
			s.change()
			s.check()
			s.rebuild("large", client.RebuildSpec{})
			s.change()
			s.check()
		})
	}
}

func TestTheSpellingsOfAKeyAreOneRow(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1, "aggregate", "compute")
	s.table("orders", 1)
	s.table("returns", 1)
	s.derive("sums", from("orders", sumBy("value.g"), onlySum), 1)
	both := []client.DerivationInput{{Topic: "orders"}, {Topic: "returns"}}
	s.derive("per-key", client.DerivationSpec{Inputs: both, Stages: []client.Stage{stage("aggregate", `{"fields":["amount"]}`), onlySum}}, 1)
	s.write("orders", row("42", `{"g":"x","amount":1}`), row(`{"id":42}`, `{"g":"x","amount":10}`), row("43", `{"g":"x","amount":100}`))
	s.expect("per-key", map[string]any{"42": 10, "43": 100})
	s.write("returns", row(`{"id":42}`, `{"amount":-3}`))
	s.expect("sums", map[string]any{"x": 110})
	s.expect("per-key", map[string]any{"42": 7, "43": 100})
}

// All records have one timestamp, and the partitions of the results have no order.
func TestARespelledRowKeepsItsPlace(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1, "aggregate", "compute", "filter")
	s.table("orders", 1)
	s.table("wide", 3)
	s.derive("kept", from("orders", stage("filter", `{"keep":"value.amount > 0"}`)), 4)
	s.derive("rekeyed", from("wide", stage("compute", `{"key":"string(value.k)","value":{"amount":"value.amount"}}`)), 4)
	s.derive("all", from("kept", sumBy("value.none"), onlySum), 1)
	want := map[string]any{}
	for id := range 16 {
		plain, named := fmt.Sprint(id), fmt.Sprintf(`{"id":%d}`, id)
		s.write("orders", row(plain, `{"amount":1}`), row(named, `{"amount":2}`))
		s.write("wide", row(plain, `{"amount":1,"k":`+plain+`}`), row(plain, `{"amount":2,"k":`+named+`}`))
		want[plain] = map[string]int{"amount": 2}
	}
	s.expect("all", map[string]any{"": 32})
	for _, table := range []string{"kept", "rekeyed"} {
		s.expect(table, want)
		for key, values := range s.history(table) {
			if slices.Contains(values, "") {
				t.Errorf("%s: %s has had the values %q", table, key, values)
			}
		}
	}
}

// A producer changes the spelling of its keys by a deletion and a write with one timestamp.
func TestARowThatIsDeletedAndRespelledStays(t *testing.T) {
	t.Parallel()
	const keys = 16
	s := newSite(t, 1, "aggregate", "compute", "filter")
	s.table("orders", 1)
	s.derive("kept", from("orders", stage("filter", `{"keep":"value.amount > 0"}`)), 4)
	s.derive("all", from("kept", sumBy("value.none"), onlySum), 1)
	for id := range keys {
		old := row(fmt.Sprint(id), `{"amount":1}`)
		old.Timestamp--
		s.write("orders", old, row(fmt.Sprint(id), ""), row(fmt.Sprintf(`{"id":%d}`, id), `{"amount":2}`))
	}
	s.expect("all", map[string]any{"": 2 * keys})
	for id := range keys {
		if r, err := s.c.Tables().Row(t.Context(), "kept", fmt.Append(nil, id)); err != nil || string(r.Value) != `{"amount":2}` {
			t.Errorf("row %d: %+v, %v", id, r, err)
		}
	}
}

func TestKeysWithDifferentFieldsAreDifferentRows(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1, "aggregate", "compute")
	s.table("things", 1)
	s.derive("sums", from("things", sumBy("value.g"), onlySum), 1)
	s.derive("per-key", from("things", stage("aggregate", `{"fields":["amount"]}`), onlySum), 1)
	s.write("things", row("first", `{"g":"x","amount":1}`), row(`{"user":1}`, `{"g":"x","amount":10}`), row(`{"order":1}`, `{"g":"x","amount":100}`))
	s.expect("sums", map[string]any{"x": 111})
	s.expect("per-key", map[string]any{"first": 1, "1": 10, `{"order":1}`: 100})
	s.crash(0)
	s.write("things", row(`{"order":1}`, `{"g":"x","amount":200}`), row(`{"user":1}`, ""))
	s.expect("sums", map[string]any{"x": 201})
	s.expect("per-key", map[string]any{"first": 1, `{"order":1}`: 200})
}

// The tombstone of the old spelling must not hide the row, in the same partition or in another.
func TestARebuildChangesTheSpellingOfKeys(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1, "aggregate", "compute", "filter")
	s.table("orders", 1)
	s.table("large", 2)
	const keys = 16
	for id := range keys {
		s.write("orders", row(fmt.Sprint(id), `{"amount":1}`), row(fmt.Sprintf(`{"id":%d}`, id), `{"amount":2}`))
	}
	spec := from("orders", stage("filter", `{"keep":"value.amount > 0"}`))
	spec.Output, spec.Reads = "large", "events"
	harness.Must(s.c.PutDerivation(t.Context(), "large", spec))(t)
	s.settle()
	s.rebuild("large", client.RebuildSpec{Reads: "rows"})
	for id := range keys {
		if r, err := s.c.Tables().Row(t.Context(), "large", fmt.Append(nil, id)); err != nil || string(r.Value) != `{"amount":2}` {
			t.Errorf("row %d: %+v, %v", id, r, err)
		}
	}
	if rows := harness.Must(s.current(t.Context(), "large"))(t); len(rows) != keys {
		t.Errorf("%d spellings have a value", len(rows))
	}
}

// The state keeps only the members that the stages read, which a rename must not hide.
func TestRowsOfPlainJSONFollowRenamedFields(t *testing.T) {
	s := newSite(t, 1, "pass", "lookup", "aggregate", "compute")
	order := s.register(sr.TypeAvro, "typed-value", "customer", "amount")
	s.table("typed", 2)
	s.table("orders", 2)
	s.table("customers", 1)
	plain := stage("pass", `{}`)
	plain.Encode = "json"
	harness.Must(s.c.PutDerivation(t.Context(), "orders", client.DerivationSpec{Topic: "typed", Output: "orders", Stages: []client.Stage{plain}}))(t)
	s.derive("per-region", from("orders", addRegion, sumBy("value.region"), onlySum), 1)
	s.write("customers", row("1", `{"region":"north"}`))
	s.write("typed", row("a", string(order(1, 10))))
	order = s.register(sr.TypeAvro, "typed-value", "customer", "price<amount")
	s.write("typed", row("b", string(order(1, 5))))
	s.expect("per-region", map[string]any{"north": 15})
	s.write("customers", row("1", `{"region":"south"}`))
	s.expect("per-region", map[string]any{"south": 15})
	s.write("typed", row("b", ""))
	s.expect("per-region", map[string]any{"south": 10})
}
