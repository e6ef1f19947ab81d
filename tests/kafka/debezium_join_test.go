//go:build linux

package kafka

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/wasmill/wasmill/tests/harness"
)

// joinedOrder is a revision of an order with the customer that the lookup found.
type joinedOrder struct {
	ID, Revision    int
	CustomerID      int `json:"customer_id"`
	CustomerVersion int `json:"customer_version"`
	Customer        struct {
		ID, Version int // 0 if there was no row
		City, Email string
	}
}

// parseOrder returns the zero value for a tombstone.
func parseOrder(t *testing.T, r *kgo.Record) (o joinedOrder) {
	t.Helper()
	if r.Value != nil {
		check(t, json.Unmarshal(r.Value, &o))
	}
	return o
}

// TestDebeziumJoin joins the changes of two PostgreSQL tables, while each broker is killed and the flow is replaced.
//
// A lookup join emits a record when an order changes, not when its customer does, and it may find a newer customer than
// the order's transaction saw. It therefore equals a SQL join in this sense:
//
//  1. Every revision of an order appears exactly once, and in order.
//  2. Its customer is a version that existed in PostgreSQL, and no older than the one that a SQL join in the order's
//     transaction would have found. Only a customer that was deleted later may be absent.
//  3. The workload rewrites a customer's orders whenever it changes the customer. So in the end, the last record of each
//     key is exactly the row of orders JOIN customers.
func TestDebeziumJoin(t *testing.T) {
	needPrograms(t)
	db := startPostgres(t)
	schema, err := os.ReadFile("testdata/debezium/shop.sql")
	check(t, err)
	db.sql(t, string(schema))
	c := startCluster(t, 3, nil)
	manifest, err := os.ReadFile("testdata/debezium/shop.yaml")
	check(t, err)
	c.wasmill(t, "apply", "-f", file(t, string(manifest)))
	// The second version changes both the filler and the join.
	masksEmail := strings.NewReplacer("[phone]", "[phone, email]", "[customer.phone]", "[customer.phone, customer.email]")
	worker := startDebezium(t, c, db)
	c.await(t, "customers", []string{`{"id":1}`}, func(r *kgo.Record) string { return string(r.Key) }, worker)

	workload := db.psql(t, "CALL trade()")
	// awaitProgress waits until an order that is written after the call has been joined.
	awaitProgress := func() {
		written, err := strconv.Atoi(db.sql(t, "SELECT coalesce(max(id), 0) FROM orders")[0])
		check(t, err)
		eventually(t, func() error {
			records, err := c.read(t.Context(), "joined")
			if err == nil && !slices.ContainsFunc(records, func(r *kgo.Record) bool { return parseOrder(t, r).ID > written+20 }) {
				err = fmt.Errorf("the join has stopped after %d records", len(records))
			}
			return err
		}, worker, workload)
	}
	for i, b := range c.Brokers {
		awaitProgress()
		b.Kill(t)
		awaitProgress()
		if c.restart(t, i); i == 0 {
			c.wasmill(t, "apply", "-f", file(t, masksEmail.Replace(string(manifest))))
		}
	}
	db.sql(t, "INSERT INTO test.stop DEFAULT VALUES")
	workload.finish(t)

	revisions := db.sql(t, "SELECT concat_ws(' ', id, revision, customer_id, customer_version) FROM test.revisions")
	sqlJoin := db.sql(t, `SELECT concat_ws(' ', o.id, o.revision, c.id, c.version, c.city)
		FROM orders o JOIN customers c ON c.id = o.customer_id`)
	var all []joinedOrder
	var last map[string]joinedOrder
	eventually(t, func() error {
		records, err := c.read(t.Context(), "joined")
		all, last = nil, map[string]joinedOrder{}
		for _, r := range records {
			if o := parseOrder(t, r); r.Value == nil {
				delete(last, string(r.Key))
			} else {
				all, last[string(r.Key)] = append(all, o), o
			}
		}
		if err == nil && (len(all) < len(revisions) || len(last) != len(sqlJoin)) {
			err = fmt.Errorf("joined has %d of %d revisions, and %d of %d orders", len(all), len(revisions), len(last), len(sqlJoin))
		}
		return err
	}, worker)

	checkRevisions(t, all, revisions, db.sql(t, "SELECT id FROM customers"))
	var rows []string
	for o := range maps.Values(last) {
		rows = append(rows, fmt.Sprintf("%d %d %d %d %s", o.ID, o.Revision, o.Customer.ID, o.Customer.Version, o.Customer.City))
	}
	wantSame(t, "the final join", rows, sqlJoin)
	eventually(t, func() error { // the last broker has only just restarted
		if status := harness.Run(t, c.env, "status"); status.Code != 0 {
			return fmt.Errorf("problems remain:\n%s", status.Stdout)
		}
		return nil
	})
	t.Logf("%d revisions of orders, %d rows in the final join", len(all), len(rows))
}

// checkRevisions checks the first two rules of TestDebeziumJoin, and that both versions of the flow have run.
func checkRevisions(t *testing.T, all []joinedOrder, revisions, remainingCustomers []string) {
	t.Helper()
	var got []string
	var wrong []joinedOrder
	previous, masked := map[int]int{}, 0
	for _, o := range all {
		got = append(got, fmt.Sprint(o.ID, o.Revision, o.CustomerID, o.CustomerVersion))
		if o.Revision != previous[o.ID]+1 {
			t.Fatalf("revision %d of order %d follows revision %d", o.Revision, o.ID, previous[o.ID])
		}
		previous[o.ID] = o.Revision
		found := o.Customer
		if found.ID == 0 && !slices.Contains(remainingCustomers, strconv.Itoa(o.CustomerID)) {
			continue
		}
		if found.ID != o.CustomerID || found.Version < o.CustomerVersion || found.City != fmt.Sprintf("city %d/%d", found.ID, found.Version) {
			wrong = append(wrong, o)
		}
		if found.Email == "[redacted]" {
			masked++
		}
	}
	wantSame(t, "the revisions in joined", got, revisions)
	if len(wrong) > 0 {
		t.Errorf("%d of %d revisions have no customer or an outdated one, such as %+v", len(wrong), len(all), wrong[0])
	}
	if masked == 0 || !slices.ContainsFunc(all, func(o joinedOrder) bool { return o.Customer.ID != 0 && o.Customer.Email != "[redacted]" }) {
		t.Errorf("%d of %d revisions are masked; want some from before the apply, and some from after it", masked, len(all))
	}
}
