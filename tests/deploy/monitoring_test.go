//go:build unix

package deploy

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/tests/launch"
)

var metricName = regexp.MustCompile(`\b(wasmill|process|go)_\w+`)

// tool returns a program that install.sh has installed.
func tool(t *testing.T, name string) string {
	t.Helper()
	dir := os.Getenv("WASMILL_TEST_DEPLOY_TOOLS")
	if dir == "" {
		t.Skipf("needs %s; make deploy-test installs it", name)
	}
	return filepath.Join(dir, "bin", name)
}

type alert struct{ Alert, Expr string }

func alerts(t *testing.T) (all []alert) {
	t.Helper()
	var file struct{ Groups []struct{ Rules []alert } }
	check(t, yaml.Unmarshal(must(os.ReadFile(deployDir+"alerts.yaml"))(t), &file))
	for _, group := range file.Groups {
		all = append(all, group.Rules...)
	}
	return all
}

// dashboardQueries returns the panels' queries with Grafana's variables filled in.
func dashboardQueries(t *testing.T) (queries []string) {
	t.Helper()
	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	check(t, json.Unmarshal(must(os.ReadFile(deployDir+"dashboard.json"))(t), &dashboard))
	variables := strings.NewReplacer("$job", "wasmill", "$instance", ".*", "$__rate_interval", "1m")
	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			queries = append(queries, variables.Replace(target.Expr))
		}
	}
	if len(queries) == 0 {
		t.Fatal("the dashboard has no queries")
	}
	return queries
}

func TestAlertRules(t *testing.T) {
	const tests = "testdata/alerts_test.yaml"
	for _, a := range alerts(t) {
		if !strings.Contains(string(must(os.ReadFile(tests))(t)), "alertname: "+a.Alert+"\n") {
			t.Errorf("%s has no test in %s", a.Alert, tests)
		}
	}
	check(t, failure(exec.Command(tool(t, "promtool"), "check", "rules", deployDir+"alerts.yaml")))
	check(t, failure(exec.Command(tool(t, "promtool"), "test", "rules", tests)))
}

func TestKubernetesSchema(t *testing.T) {
	check(t, failure(exec.Command(tool(t, "kubernetes-validate"), "--strict", deployDir+"kubernetes.yaml")))
}

// TestMonitoring checks that a broker exports every metric of the rules and the dashboard, and that every panel gets
// data from a Prometheus server that scrapes the broker.
func TestMonitoring(t *testing.T) {
	skipIfShort(t)
	security := harness.NewSecurity(t)
	b := harness.Start(t, harness.Options{Security: security, Args: []string{
		"--auth=off", "--allow-plaintext=http", "--allow-outbound=127.0.0.1", "--tier-store", t.TempDir(),
	}})
	address := strings.TrimPrefix(b.URL, "https://")
	exercise(t, b, address)

	expressions := dashboardQueries(t)
	for _, a := range alerts(t) {
		expressions = append(expressions, a.Expr)
	}
	await(t, "the metrics", func() error {
		metrics, err := get(deadline(t), http.DefaultClient, "http://"+address+"/metrics")
		for _, name := range metricName.FindAllString(strings.Join(expressions, " "), -1) {
			if !regexp.MustCompile(`(?m)^` + name + `[{ ]`).Match(metrics) {
				err = errors.Join(err, fmt.Errorf("the broker does not export %s", name))
			}
		}
		return err
	})

	t.Run("Prometheus", func(t *testing.T) {
		api := startPrometheus(t, address)
		for _, query := range dashboardQueries(t) {
			await(t, query, func() error {
				body, err := get(deadline(t), http.DefaultClient, api+"/query?query="+url.QueryEscape(query))
				if err == nil && !strings.Contains(string(body), `"value":[`) {
					err = fmt.Errorf("no data: %s", body)
				}
				return err
			})
		}
	})
}

// exercise uses each feature whose metrics appear only once it is used.
func exercise(t *testing.T, b *harness.Broker, address string) {
	t.Helper()
	c := cli{binary: must(harness.Binary())(t), servers: []string{"http://" + address}}
	w := startWorkload(t, c)
	w.produceWithKafka([]string{b.Kafka})
	w.awaitProgress()
	check(t, c.run(deadline(t), "", "queue", "set", "jobs", "--topic", "orders"))
	check(t, c.run(deadline(t), "", "topic", "create", "customers", "--cleanup", "compact"))
	check(t, c.run(deadline(t), "", "topic", "create", "history", "--config", "remote.storage.enable=true"))
	check(t, c.run(deadline(t), "", "module", "push", "--builtin", "lookup"))
	check(t, c.run(deadline(t), "", "view", "create", "known", "--topic", "orders",
		"--stage", `lookup,config={"table":"customers","missing":"drop"}`))
	check(t, c.run(deadline(t), "", "sink", "create", "copy", "--topic", "customers", "--url", "http://"+address+"/v1/topics/orders/records"))
	check(t, c.run(deadline(t), "", "source", "create", "shop", "--topic", "orders"))
	check(t, c.run(deadline(t), "", "backup", "create", t.TempDir()))
	remote := harness.Start(t, harness.Options{})
	check(t, cli{binary: c.binary, servers: []string{remote.URL}}.run(deadline(t), "", "topic", "create", "remote"))
	check(t, c.run(deadline(t), "", "link", "create", "old", "--from", remote.Kafka, "--topics", "remote"))
	if _, err := w.client.Topic(deadline(t), "missing"); !client.IsCode(err, client.CodeUnknownTopicOrPartition) {
		t.Fatalf("got error %v for a missing topic", err)
	}
}

// startPrometheus returns the URL of the server's API.
func startPrometheus(t *testing.T, target string) string {
	t.Helper()
	dir := t.TempDir()
	config := fmt.Sprintf("global: {scrape_interval: 1s}\n"+
		"scrape_configs: [{job_name: wasmill, static_configs: [{targets: [%q]}]}]\n", target)
	check(t, os.WriteFile(filepath.Join(dir, "prometheus.yml"), []byte(config), 0o600))
	address := launch.LoopbackNetwork() + ".1:19090"
	cmd := exec.CommandContext(t.Context(), tool(t, "prometheus"), "--config.file=prometheus.yml",
		"--storage.tsdb.path=data", "--web.listen-address="+address)
	cmd.Dir, cmd.Stderr = dir, t.Output()
	check(t, cmd.Start())
	t.Cleanup(func() { cmd.Wait() }) // the end of the context kills it
	return "http://" + address + "/api/v1"
}
