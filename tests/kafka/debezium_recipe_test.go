//go:build linux

package kafka

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/tests/harness"
)

var recipeSeed = flag.Uint64("recipe-seed", 0, "the seed of TestRevenueRecipe; 0 chooses one")

// recipeBlock returns the first code block of the recipe in a language.
func recipeBlock(t *testing.T, language string) string {
	t.Helper()
	page, err := os.ReadFile("../../docs/recipe-debezium.md")
	check(t, err)
	_, rest, _ := strings.Cut(string(page), "```"+language+"\n")
	block, _, found := strings.Cut(rest, "\n```")
	if !found {
		t.Fatalf("the recipe has no %s block", language)
	}
	return block
}

// shopTables changes the source tables of the recipe at random. They have no foreign key, so an order can precede or survive
// its customer.
type shopTables struct {
	postgres
	*rand.Rand
}

const (
	shopCustomers = 25
	shopOrders    = 200
	shopSchema    = `CREATE TABLE customers (id int PRIMARY KEY, country text);
		CREATE TABLE orders (id bigint PRIMARY KEY, customer_id int, amount numeric(22, 2));
		CREATE USER debezium SUPERUSER;
		CREATE USER wasmill;
		GRANT CREATE ON SCHEMA public TO wasmill`
)

func (s shopTables) oneOf(choices ...string) string { return choices[s.IntN(len(choices))] }

// statement returns a change. The large amounts have more digits than a float64 keeps.
func (s shopTables) statement() string {
	customer, order := 1+s.IntN(shopCustomers), 1+s.IntN(shopOrders)
	country := s.oneOf("NULL", "NULL", "''", "'FR'", "'NO'", "'BR'", "'Côte d''Ivoire'", "'42'", fmt.Sprintf("'X%d'", s.IntN(9)))
	cents := fmt.Sprintf("%d.%02d", s.IntN(500), s.IntN(100))
	amount := s.oneOf(cents, cents, cents, "-"+cents, "1234567890123456"+cents, "0", "NULL")
	addCustomer := fmt.Sprintf("INSERT INTO customers VALUES (%d, %s) ON CONFLICT DO NOTHING", customer, country)
	addOrder := fmt.Sprintf("INSERT INTO orders VALUES (%d, %d, %s) ON CONFLICT DO NOTHING", order, customer, amount)
	return s.oneOf(addCustomer, addCustomer, addOrder, addOrder, addOrder, addOrder, addOrder, addOrder,
		fmt.Sprintf("UPDATE customers SET country = %s WHERE id = %d", country, customer),
		fmt.Sprintf("UPDATE orders SET customer_id = nullif(%d, 1) WHERE id = %d", customer, order),
		fmt.Sprintf("UPDATE orders SET amount = %s WHERE id = %d", amount, order),
		fmt.Sprintf("UPDATE orders SET amount = amount + 0.01 WHERE customer_id = %d", customer),
		fmt.Sprintf("UPDATE orders SET id = %d WHERE id = %d AND %[1]d NOT IN (SELECT id FROM orders)", 1+s.IntN(shopOrders), order),
		fmt.Sprintf("DELETE FROM customers WHERE id = %d", customer),
		fmt.Sprintf("DELETE FROM orders WHERE id = %d", order),
	)
}

// change runs 400 statements, in transactions of about five.
func (s shopTables) change(t *testing.T) {
	t.Helper()
	script := "BEGIN;"
	for range 400 {
		script += s.statement() + s.oneOf(";", ";", ";", ";", "; COMMIT; BEGIN;")
	}
	s.sql(t, script+"COMMIT")
}

// await waits until the table revenue has the rows of a query.
func (s shopTables) await(t *testing.T, query string, worker *program) {
	t.Helper()
	rows := func(from string) []string {
		return s.sql(t, "SELECT key, orders, trim_scale(revenue) FROM "+from+" ORDER BY key")
	}
	want := rows("(" + query + ") q")
	if len(want) < 2 {
		t.Fatalf("the expected rows are trivial: %q", want)
	}
	eventually(t, func() error {
		if columns := s.sql(t, "SELECT column_name FROM information_schema.columns WHERE table_name = 'revenue'"); len(columns) < 3 {
			return fmt.Errorf("revenue has the columns %q", columns)
		}
		if got := rows("revenue"); !slices.Equal(got, want) {
			return fmt.Errorf("revenue has\n%q, want\n%q", got, want)
		}
		return nil
	}, worker)
	t.Logf("%d countries agree", len(want))
}

// startRecipeConnector starts the recipe's connector in a worker that delivers at least once, which is Connect's default.
func startRecipeConnector(t *testing.T, c *cluster, db postgres) *program {
	t.Helper()
	var config map[string]string
	check(t, json.Unmarshal([]byte(recipeBlock(t, "json")), &config))
	config["database.hostname"], config["database.port"], config["database.dbname"] = db.host, postgresPort, "postgres"
	command, rest := connectWorker(t, c, "plugin.path="+filepath.Join(installed, "debezium"), "exactly.once.source.support=disabled")
	worker := start(t, "Connect", command...)
	putConnector(t, worker, rest+"/connectors/shop", config)
	return worker
}

// TestRevenueRecipe runs the manifest and the connector of the recipe, and compares their table with the recipe's query:
// after the snapshot, after a kill, and after each of two rebuilds that a kill interrupts.
func TestRevenueRecipe(t *testing.T) {
	manifest, query := recipeBlock(t, "yaml"), recipeBlock(t, "sql")
	if lines := strings.Count(manifest, "\n") + 1; lines > 25 {
		t.Errorf("the manifest has %d lines, want at most 25", lines)
	}
	needPrograms(t)
	seed := cmp.Or(*recipeSeed, rand.Uint64())
	t.Logf("-recipe-seed=%d", seed)
	s := shopTables{startPostgres(t), rand.New(rand.NewPCG(seed, 0))}
	s.sql(t, shopSchema)
	s.change(t)

	address := net.JoinHostPort(s.host, postgresPort)
	c := startCluster(t, 3, nil, "--allow-outbound", address)
	manifest = strings.Replace(manifest, "localhost:5432/shop", address+"/postgres", 1)
	c.wasmill(t, "secret", "set", "db-password", "--file", file(t, "the password"))
	c.wasmill(t, "apply", "-f", file(t, manifest))
	worker := startRecipeConnector(t, c, s.postgres)
	s.await(t, query, worker)

	killDuringChanges := func(broker int) {
		s.change(t)
		c.Kill(t, broker)
		s.change(t)
		c.restart(t, broker)
		s.change(t)
	}
	killDuringChanges(0)
	s.await(t, query, worker)

	c.wasmill(t, "derive", "rebuild", "customers", "--no-wait")
	killDuringChanges(1)
	awaitRebuilds(t, c)
	s.await(t, query, worker)

	// The left join also counts orders that never change again, so only a rebuild gives its result.
	s.sql(t, "INSERT INTO orders VALUES (0, 0, 0.07)")
	s.change(t)
	s.await(t, query, worker)
	leftJoin := file(t, strings.Replace(manifest, ", missing: drop", "", 1))
	apply := harness.Begin(t, []string{"WASMILL_SERVER=" + c.Brokers[0].URL}, "apply", "-f", leftJoin)
	eventually(t, func() error { return rebuildHasBegun(t, c, apply) })
	killDuringChanges(2)
	if result := apply.Result(t); result.Code != 0 {
		t.Fatalf("apply: %s", result.Stderr)
	}
	s.await(t, strings.Replace(query, "JOIN", "LEFT JOIN", 1), worker)
	eventually(t, func() error {
		if status := harness.Run(t, c.env, "status"); status.Code != 0 {
			return fmt.Errorf("problems remain:\n%s", status.Stdout)
		}
		return nil
	})
}

// rebuildHasBegun returns nil once revenue is being rebuilt, or the command that rebuilds it has ended.
func rebuildHasBegun(t *testing.T, c *cluster, command *harness.Process) error {
	t.Helper()
	select {
	case <-command.Exited():
		return nil
	default:
	}
	d, err := c.Brokers[0].Client(t).Derivation(t.Context(), "revenue")
	if err == nil && d.Rebuild == nil {
		err = fmt.Errorf("no rebuild has begun: %s", command.Log())
	}
	return err
}

func awaitRebuilds(t *testing.T, c *cluster) {
	t.Helper()
	client := c.Brokers[0].Client(t)
	eventually(t, func() error {
		list, err := client.Derivations(t.Context())
		for _, d := range list {
			if d.Rebuild != nil {
				return fmt.Errorf("%s is being rebuilt: %+v", d.Name, *d.Rebuild)
			}
		}
		return err
	})
}
