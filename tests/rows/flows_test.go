package rows

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

type order struct {
	ID       string   `json:"id"`
	Customer string   `json:"customer"`
	Amount   int      `json:"amount"`
	Coupon   string   `json:"coupon"`
	Tags     []string `json:"tags"`
	Tip      any      `json:"tip"`              // a number, or text that aggregate refuses
	Region   string   `json:"region,omitempty"` // added by a lookup

	timestamp int64
}

type customer struct {
	Region string `json:"region"`
}

type region struct {
	Manager string `json:"manager"`
}

// tables are the current rows of the sources.
type tables struct {
	orders    map[string]order
	customers map[string]customer
	regions   map[string]region
}

// flow is a derivation with the query that it must equal.
type flow struct {
	name  string
	spec  client.DerivationSpec
	query func(tables) map[string]any
	// routed is the query of the topic NAME-routed.
	routed func(tables) map[string]any
}

func from(topic string, stages ...client.Stage) client.DerivationSpec {
	return client.DerivationSpec{Topic: topic, Stages: stages}
}

func dropping(s client.Stage) client.Stage {
	s.OnError = "drop"
	return s
}

const tagScript = `export function transform(record, out) {
  const order = record.json();
  for (const tag of order.tags) out.emit({key: tag + "/" + order.id, value: {amount: order.amount}});
}`

var (
	addRegion  = stage("lookup", `{"table":"customers","key":"value.customer","fields":["region"],"missing":"drop"}`)
	sumAndMore = stage("compute", `{"value":{"n":"value.count","sum":"value.fields.amount.sum","min":"value.fields.amount.min","max":"value.fields.amount.max"}}`)
	onlyCount  = stage("compute", `{"value":{"n":"value.count"}}`)
)

func sumBy(by string) client.Stage { return stage("aggregate", `{"by":"`+by+`","fields":["amount"]}`) }

var flows = []flow{
	{name: "large", spec: from("orders", stage("filter", `{"keep":"value.amount > 50"}`)), query: where(func(o order) bool { return o.Amount > 50 })},
	{
		name: "small", spec: from("orders", stage("route", `{"routes":[{"when":"value.amount > 50","to":"small-routed"}]}`)),
		query: where(func(o order) bool { return o.Amount <= 50 }), routed: where(func(o order) bool { return o.Amount > 50 }),
	},
	{name: "by-coupon", spec: from("orders", stage("rekey", `{"fields":["coupon"]}`)), query: func(t tables) map[string]any {
		rows := map[string]any{}
		for _, o := range slices.SortedFunc(maps.Values(t.orders), func(a, b order) int {
			return cmp.Or(cmp.Compare(a.timestamp, b.timestamp), cmp.Compare(a.ID, b.ID))
		}) {
			rows[o.Coupon] = o
		}
		return rows
	}},
	{name: "tags", spec: from("orders", stage("tags", "{}")), query: func(t tables) map[string]any {
		rows := map[string]any{}
		for _, o := range t.orders {
			for _, tag := range o.Tags {
				rows[tag+"/"+o.ID] = map[string]int{"amount": o.Amount}
			}
		}
		return rows
	}},
	{
		name: "per-tag", spec: from("orders", stage("split", `{"field":"tags","keep_parent":true}`), sumBy("value.tags"), sumAndMore),
		query: func(t tables) map[string]any { return anyOf(totalsOf(t, func(o order) []string { return o.Tags })) },
	},
	{name: "inner", spec: from("orders", addRegion), query: joined(true, false)},
	{name: "left", spec: from("orders", stage("lookup", `{"table":"customers","key":"value.customer","fields":["region"]}`)), query: joined(true, true)},
	{name: "anti", spec: from("orders", stage("lookup", `{"table":"customers","key":"value.customer","found":"drop"}`)), query: joined(false, true)},
	{
		name: "per-region", spec: from("orders", addRegion, sumBy("value.region"), sumAndMore),
		query: func(t tables) map[string]any { return anyOf(regionTotals(t)) },
	},
	{
		name: "managed", spec: from("inner", stage("aggregate", `{"by":"value.region"}`), onlyCount, stage("filter", `{"keep":"value.n > 4"}`),
			stage("lookup", `{"table":"regions","fields":["manager"],"missing":"drop"}`)),
		query: func(t tables) map[string]any {
			rows := map[string]any{}
			for name, total := range regionTotals(t) {
				if r, found := t.regions[name]; found && total.N > 4 {
					rows[name] = map[string]any{"n": total.N, "manager": r.Manager}
				}
			}
			return rows
		},
	},
	{
		name: "per-manager", spec: from("per-region", stage("lookup", `{"table":"regions","fields":["manager"]}`),
			stage("aggregate", `{"by":"value.manager","fields":["sum"]}`), stage("compute", `{"value":"value.fields.sum.sum"}`)),
		query: func(t tables) map[string]any {
			sums := map[string]int{}
			for name, total := range regionTotals(t) {
				sums[t.regions[name].Manager] += total.Sum // the null group has the empty key
			}
			return anyOf(sums)
		},
	},
	{
		name: "sizes", spec: from("orders", stage("aggregate", `{"by":"value.customer"}`), stage("compute", `{"key":"value.count","value":{"n":"value.count"}}`)),
		query: func(t tables) map[string]any {
			rows := map[string]any{}
			for _, total := range totalsOf(t, func(o order) []string { return []string{o.Customer} }) {
				rows[fmt.Sprint(total.N)] = map[string]int{"n": total.N}
			}
			return rows
		},
	},
	{
		name: "tipped", spec: from("orders", dropping(stage("aggregate", `{"by":"value.customer","fields":["tip"]}`)), onlyCount),
		query: func(t tables) map[string]any {
			rows := map[string]any{}
			maps.DeleteFunc(t.orders, func(_ string, o order) bool { return o.Tip == "none" })
			for name, total := range totalsOf(t, func(o order) []string { return []string{o.Customer} }) {
				rows[name] = map[string]int{"n": total.N}
			}
			return rows
		},
	},
	{ // these orders are never deleted, so the count must never fall
		name: "standing", spec: from("orders", stage("filter", `{"keep":"key startsWith 's'"}`), sumBy("value.none"), sumAndMore),
		query: func(t tables) map[string]any {
			maps.DeleteFunc(t.orders, func(id string, _ order) bool { return id[0] != 's' })
			return anyOf(totalsOf(t, func(order) []string { return []string{""} }))
		},
	},
	{
		name: "names",
		spec: client.DerivationSpec{
			Inputs: []client.DerivationInput{{Topic: "customers"}, {Topic: "regions"}}, Stages: []client.Stage{stage("compute", `{"key":"coalesce(value.region, value.manager)","value":"1"}`)},
		},
		query: func(t tables) map[string]any {
			rows := map[string]any{}
			for _, c := range t.customers {
				rows[c.Region] = 1
			}
			for _, r := range t.regions {
				rows[r.Manager] = 1
			}
			return rows
		},
	},
}

func anyOf[T any](rows map[string]T) map[string]any {
	converted := map[string]any{}
	for key, v := range rows {
		converted[key] = v
	}
	return converted
}

func where(keeps func(order) bool) func(tables) map[string]any {
	return func(t tables) map[string]any {
		maps.DeleteFunc(t.orders, func(_ string, o order) bool { return !keeps(o) })
		return anyOf(t.orders)
	}
}

// joined keeps the orders with a customer, those without one, or both.
func joined(with, without bool) func(tables) map[string]any {
	return func(t tables) map[string]any {
		rows := map[string]any{}
		for id, o := range t.orders {
			if c, found := t.customers[o.Customer]; found && with || !found && without {
				o.Region = c.Region
				rows[id] = o
			}
		}
		return rows
	}
}

type total struct {
	N   int `json:"n"`
	Sum int `json:"sum"`
	Min int `json:"min"`
	Max int `json:"max"`
}

func totalsOf(t tables, groups func(order) []string) map[string]total {
	totals := map[string]total{}
	for _, o := range t.orders {
		for _, group := range groups(o) {
			was, found := totals[group]
			if !found {
				was = total{Min: o.Amount, Max: o.Amount}
			}
			totals[group] = total{N: was.N + 1, Sum: was.Sum + o.Amount, Min: min(was.Min, o.Amount), Max: max(was.Max, o.Amount)}
		}
	}
	return totals
}

func regionTotals(t tables) map[string]total {
	return totalsOf(t, func(o order) []string {
		if c, found := t.customers[o.Customer]; found {
			return []string{c.Region}
		}
		return nil
	})
}
