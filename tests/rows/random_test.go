package rows

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/tests/harness"
)

var (
	seed   = flag.Uint64("rows-seed", 1, "the seed of TestRandomChanges")
	rounds = flag.Int("rows-rounds", 3, "the checkpoints of TestRandomChanges, each after one kill")
)

func TestRandomChanges(t *testing.T) {
	for _, partitions := range []int32{1, 3} {
		t.Run(fmt.Sprintf("%d partitions", partitions), func(t *testing.T) { testRandomChanges(t, 1, partitions) })
	}
}

func TestRandomChangesInACluster(t *testing.T) {
	if testing.Short() {
		t.Skip("it starts a cluster")
	}
	testRandomChanges(t, 3, 2)
}

// testRandomChanges changes three tables at random and kills brokers meanwhile. It checks the rows of each flow at checkpoints,
// and every written record at the end.
func testRandomChanges(t *testing.T, brokers int, partitions int32) {
	t.Parallel()
	s := newSite(t, brokers, "filter", "route", "rekey", "split", "lookup", "aggregate", "compute")
	w := &workload{site: s, Rand: rand.New(rand.NewPCG(*seed, uint64(partitions)))}
	w.setUp(partitions)
	for range *rounds {
		for kill, step := w.IntN(10), 0; step < 12; step++ {
			if w.change(); step == kill {
				s.crash(w.IntN(brokers))
			}
		}
		w.checkRows()
	}
	w.checkHistories()
}

type workload struct {
	*site
	*rand.Rand
}

func (w *workload) setUp(partitions int32) {
	w.retry(func(ctx context.Context) error {
		_, err := w.c.PutScript(ctx, "tags", []byte(tagScript))
		return err
	})
	for _, name := range []string{"orders", "customers", "regions"} {
		w.table(name, partitions)
	}
	w.change() // a backlog
	for _, f := range flows {
		if f.routed != nil {
			w.table(f.name+"-routed", partitions)
		}
		w.derive(f.name, f.spec, 1+w.Int32N(partitions))
	}
}

func (w *workload) pick(prefix string, n int) string { return fmt.Sprint(prefix, w.IntN(n)) }

// version returns a version of a row, or with some probability its tombstone. Timestamps are out of order, and often equal.
func (w *workload) version(key string, value any, deletes float64) record.Record {
	r := row(key, string(harness.Must(json.Marshal(value))(w.t)))
	if r.Timestamp += w.Int64N(5); w.Float64() < deletes {
		r.Value = nil
	}
	return r
}

// change writes one batch to each table. A batch has several versions of some keys.
func (w *workload) change() {
	var orders, customers, regions []record.Record
	for range 1 + w.IntN(60) {
		o := order{ID: w.pick("o", 60), Customer: w.pick("c", 12), Amount: w.IntN(100), Coupon: w.pick("k", 15), Tags: []string{}, Tip: 1}
		for range w.IntN(4) {
			o.Tags = append(o.Tags, w.pick("t", 5))
		}
		if w.IntN(5) == 0 {
			o.Tip = "none"
		}
		deletes := 0.25
		if w.IntN(6) == 0 {
			o.ID, deletes = w.pick("s", 10), 0
		}
		orders = append(orders, w.version(o.ID, o, deletes))
	}
	for range w.IntN(5) {
		customers = append(customers, w.version(w.pick("c", 12), customer{w.pick("r", 4)}, 0.25))
	}
	for range w.IntN(2) {
		regions = append(regions, w.version(w.pick("r", 4), region{w.pick("m", 2)}, 0.25))
	}
	batches := map[string][]record.Record{"orders": orders, "customers": customers, "regions": regions}
	topics := slices.Sorted(maps.Keys(batches))
	for _, i := range w.Perm(len(topics)) {
		w.write(topics[i], batches[topics[i]]...)
	}
}

func decoded[T any](s *site, topic string, complete func(*T, record.Record)) map[string]T {
	rows := map[string]T{}
	s.retry(func(ctx context.Context) error {
		current, err := s.current(ctx, topic)
		clear(rows)
		for key, r := range current {
			var v T
			if err := json.Unmarshal(r.Value, &v); err != nil {
				return err
			}
			complete(&v, r)
			rows[key] = v
		}
		return err
	})
	return rows
}

func (w *workload) checkRows() {
	w.t.Helper()
	all := tables{
		orders:    decoded(w.site, "orders", func(o *order, r record.Record) { o.timestamp = r.Timestamp }),
		customers: decoded(w.site, "customers", func(*customer, record.Record) {}),
		regions:   decoded(w.site, "regions", func(*region, record.Record) {}),
	}
	for range 2 { // a result that is right on the way must stay right
		for _, f := range flows {
			w.expect(f.name, f.query(tables{maps.Clone(all.orders), all.customers, all.regions}))
			if f.routed != nil {
				w.expect(f.name+"-routed", f.routed(tables{maps.Clone(all.orders), all.customers, all.regions}))
			}
		}
		w.settle()
	}
}

// checkHistories checks the values on the way.
func (w *workload) checkHistories() {
	for _, f := range flows {
		if len(w.history(f.name)) == 0 {
			w.t.Errorf("%s has never had a row", f.name)
		}
	}
	last := 0
	for _, value := range w.history("standing")[""] {
		var now total
		if err := json.Unmarshal([]byte(value), &now); err != nil || now.N < last {
			w.t.Fatalf("the count of rows that are never deleted goes from %d to %q", last, value)
		}
		last = now.N
	}
	versions := map[string]bool{} // as "KEY VALUE"
	w.retry(func(ctx context.Context) error {
		for _, topic := range []string{"orders", "customers"} {
			logs, err := w.log(ctx, topic)
			if err != nil {
				return err
			}
			for _, r := range slices.Concat(logs...) {
				versions[string(r.Key)+" "+string(r.Value)] = true
			}
		}
		return nil
	})
	for key, values := range w.history("inner") {
		for _, value := range slices.DeleteFunc(values, func(v string) bool { return v == "" }) {
			var o order
			_ = json.Unmarshal([]byte(value), &o) // the comparison fails for any other value
			c := harness.Must(json.Marshal(customer{o.Region}))(w.t)
			if o.Region = ""; !versions[key+" "+string(harness.Must(json.Marshal(o))(w.t))] || !versions[o.Customer+" "+string(c)] {
				w.t.Errorf("no versions of order %s and its customer explain %s", key, value)
			}
		}
	}
}
