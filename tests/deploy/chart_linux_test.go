package deploy

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

const (
	statefulSet = "/apis/apps/v1/namespaces/" + namespace + "/statefulsets/wasmill"
	rolledOut   = "kubectl rollout status statefulset/wasmill --timeout 5m"
)

// install runs the manual's command with its values, an image tag and further values.
func (n *nodes) install(tag, values string) {
	n.t.Helper()
	// This API server copies the zone only with a feature gate, which the chart cannot detect.
	n.write("values.yaml", strings.Replace(example(n.t, "values"), "VERSION", tag, 1)+
		"racks: {podLabel: "+zoneLabel+"}\nminReadySeconds: 1\n"+values)
	must(n.run(example(n.t, "install")))(n.t)
}

// upgrade runs helm upgrade with further flags, and waits for the rollout.
func (n *nodes) upgrade(flags string) (string, error) {
	return n.run("helm upgrade wasmill docs/deploy/chart --reuse-values " + flags + "\n" + rolledOut)
}

// TestChart follows docs/kubernetes.md on a real control plane, in a namespace that enforces the restricted policy. It
// installs the previous release, and upgrades and scales it under load.
func TestChart(t *testing.T) {
	kubernetesTool(t, "helm")
	r := isolate(t, previousRelease)
	if r == nil {
		return
	}
	n := startKubernetes(r)
	must(n.run(example(t, "secrets")))(t)

	t.Log("installation")
	n.install(previousRelease, "")
	w := n.startWorkload()
	expectBrokers(w, true)

	t.Log("rolling upgrade")
	n.write("outside.yaml", example(t, "outside"))
	n.started = nil
	must(n.upgrade("--set image.tag=" + currentTag + " --values outside.yaml"))(t)
	if want := []string{"wasmill-2", "wasmill-1", "wasmill-0"}; !slices.Equal(n.started, want) {
		t.Errorf("the upgrade started %v", n.started)
	}
	expectBrokers(w, false)
	checkDisruptionBudget(n)
	checkMonitoring(n)
	checkBackup(n, w)
	checkScaling(n, w)
	w.finish()
}

func expectText(err error, text string) error {
	if !strings.Contains(fmt.Sprint(err), text) {
		return fmt.Errorf("want an error with %q, got: %w", text, err)
	}
	return nil
}

func (n *nodes) startWorkload() *workload {
	c := cli{binary: n.runtime.binary, token: n.secret(secretKey{"wasmill-admin", "token"}), ca: filepath.Join(n.dir, "certs/ca.pem")}
	var kafka []string
	for ordinal := range 3 {
		p := n.pod(fmt.Sprint("wasmill-", ordinal))
		c.servers = append(c.servers, "https://"+p.Spec.Containers[0].endpoint(p.hostName(), "http"))
		kafka = append(kafka, p.Spec.Containers[0].endpoint(p.hostName(), "kafka"))
	}
	c.awaitHealthy(n.t)
	anonymous := c
	anonymous.token = ""
	check(n.t, expectText(anonymous.run(deadline(n.t), "", "topic", "list"), "AUTHENTICATION_FAILED"))
	w := startWorkload(n.t, c)
	w.produceWithKafka(kafka)
	w.awaitProgress()
	return w
}

// expectBrokers checks that the cluster is healthy and has one broker per zone, of the previous release or the current one.
func expectBrokers(w *workload, previous bool) {
	w.t.Helper()
	w.cli.awaitHealthy(w.t)
	w.awaitProgress()
	var got []string
	for _, b := range must(w.client.Cluster(deadline(w.t)))(w.t).Brokers {
		got = append(got, b.Rack)
		if b.Draining || (b.Version == previousRelease) != previous {
			w.t.Errorf("broker %s is %+v", b.ID, b)
		}
	}
	if slices.Sort(got); !slices.Equal(got, []string{"a", "b", "c"}) {
		w.t.Errorf("the racks are %q", got)
	}
}

func checkDisruptionBudget(n *nodes) {
	n.t.Log("eviction")
	evict := func(pod string) error {
		return n.request(http.MethodPost, inShop+"/pods/"+pod+"/eviction",
			fmt.Sprintf(`{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": %q}}`, pod), nil)
	}
	await(n.t, "the first eviction", func() error { return evict("wasmill-0") })
	check(n.t, expectText(evict("wasmill-1"), "would violate the pod's disruption budget"))
	n.sync() // stops the evicted pod
	await(n.t, "the evicted pod", func() error {
		if n.sync(); n.started[len(n.started)-1] != "wasmill-0" || len(n.started) != 4 || !n.pod("wasmill-0").ready {
			return fmt.Errorf("the pods %v have started", n.started)
		}
		return nil
	})
}

// checkMonitoring scrapes a broker as the PodMonitor prescribes.
func checkMonitoring(n *nodes) {
	t := n.t
	t.Log("monitoring")
	var token string
	for _, m := range regexp.MustCompile(`exec wasmill-0 -- wasmill ([\w -]+)`).FindAllStringSubmatch(example(t, "metrics-token"), -1) {
		token = strings.TrimSpace(must(n.exec("wasmill-0", m[1]))(t))
	}
	n.write("monitoring.yaml", example(t, "monitoring"))
	must(n.run("kubectl create secret generic wasmill-metrics --from-literal token=" + token))(t)
	must(n.upgrade("--values monitoring.yaml"))(t)

	e := n.get("/apis/monitoring.coreos.com/v1/namespaces/" + namespace + "/podmonitors/wasmill").Spec.PodMetricsEndpoints[0]
	config := &tls.Config{ServerName: e.TLSConfig.ServerName, RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM([]byte(n.secret(e.TLSConfig.CA.Secret)))
	p := n.pod("wasmill-0")
	scraper := &http.Client{Transport: bearer{n.secret(e.Authorization.Credentials), &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}}
	url := e.Scheme + "://" + p.Spec.Containers[0].endpoint(p.running[0].address, e.Port) + e.Path
	if metrics := must(get(deadline(t), scraper, url))(t); !highWatermark.Match(metrics) {
		t.Errorf("the scrape has no partition metrics:\n%s", metrics)
	}
}

type bearer struct {
	token string
	next  http.RoundTripper
}

func (b bearer) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("Authorization", "Bearer "+b.token)
	return b.next.RoundTrip(r)
}

// checkBackup runs the CronJob twice, and verifies the one backup that it keeps.
func checkBackup(n *nodes, w *workload) {
	t := n.t
	t.Log("backups")
	check(t, n.request(http.MethodPost, inShop+"/persistentvolumeclaims", `{"metadata": {"name": "backups"},
		"spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}`, nil))
	must(n.upgrade("--set backup.enabled=true,backup.claimName=backups,backup.keep=1"))(t)
	for _, job := range []string{"first", "second"} {
		must(n.run("kubectl create job " + job + " --from cronjob/wasmill-backup\nkubectl wait --timeout 3m --for condition=Complete job/" + job))(t)
	}
	location := filepath.Join(n.volumes[n.get(inShop+"/persistentvolumeclaims/backups").Metadata.UID], "wasmill")
	check(t, w.cli.run(deadline(t), "", "backup", "verify", location))
	if list := must(exec.Command(w.cli.binary, "backup", "list", location).Output())(t); strings.Count(string(list), "\n") != 2 {
		t.Errorf("want a heading and one backup, got:\n%s", list)
	}
}

func checkScaling(n *nodes, w *workload) {
	t := n.t
	t.Log("scaling up")
	n.started = nil
	must(n.upgrade("--set replicas=5"))(t)
	if slices.Sort(n.started); !slices.Equal(n.started, []string{"wasmill-3", "wasmill-4"}) {
		t.Errorf("scaling started %v", n.started)
	}
	must(n.exec("wasmill-0", "cluster rebalance"))(t)
	await(t, "replicas on the new brokers", func() error {
		c := must(w.client.Cluster(deadline(t)))(t)
		if len(c.Moves) > 0 || slices.ContainsFunc(c.Brokers, func(b client.Broker) bool { return b.Partitions == 0 }) {
			return fmt.Errorf("the cluster is %+v", c)
		}
		return nil
	})
	w.produceWithKafka(n.exposeBrokers(5), kgo.WithHooks(outsideOnly{t}))
	w.awaitProgress()

	t.Log("a scale-down that a topic prevents")
	must(n.exec("wasmill-0", "topic create wide --replication 4"))(t)
	_, err := n.upgrade("--set replicas=3")
	check(t, expectText(err, "pre-upgrade hooks failed"))
	if replicas := n.get(statefulSet).Spec.Replicas; replicas != 5 || len(n.crashed) > 0 {
		t.Fatalf("%d replicas remain, and %v have exited", replicas, n.crashed)
	}
	check(t, w.client.DeleteTopic(deadline(t), "wide"))

	t.Log("scaling down")
	notes := must(n.upgrade("--set replicas=3"))(t)
	const deleteClaims = "kubectl --namespace shop delete pvc data-wasmill-3 data-wasmill-4\n"
	if !strings.Contains(notes, deleteClaims) {
		t.Errorf("the notes do not name the claims:\n%s", notes)
	}
	must(n.run(deleteClaims))(t)
	expectBrokers(w, false)
	if failed := slices.DeleteFunc(n.crashed, func(pod string) bool { return pod > "wasmill-2" }); len(failed) > 0 {
		t.Errorf("%v have failed", failed) // a removed broker exits with an error
	}
	_, err = n.upgrade("--set replicas=1")
	check(t, expectText(err, "replicas: a cluster cannot shrink to one broker"))

	t.Log("a removed broker's name returns")
	must(n.upgrade("--set replicas=4"))(t)
	n.expose("wasmill-3-outside")
	w.cli.awaitHealthy(t)
	w.awaitProgress()

	t.Log("an upgrade that fails after the removal")
	_, err = n.upgrade("--set replicas=3,storage.size=200Gi")
	check(t, expectText(err, "updates to statefulset spec"))
	must(n.upgrade("--set replicas=3,storage.size=100Gi --no-hooks"))(t)
	expectBrokers(w, false)
}

// exposeBrokers returns the address of the first broker for clients outside Kubernetes.
func (n *nodes) exposeBrokers(count int) (seeds []string) {
	for ordinal := range count {
		seeds = append(seeds, n.expose(fmt.Sprintf("wasmill-%d-outside", ordinal)))
	}
	return seeds[:1]
}

// outsideOnly fails the test if a Kafka client is sent to an address inside Kubernetes.
type outsideOnly struct{ t *testing.T }

func (o outsideOnly) OnBrokerConnect(b kgo.BrokerMetadata, _ time.Duration, _ net.Conn, _ error) {
	if !strings.HasSuffix(b.Host, ".kafka.example.com") {
		o.t.Errorf("an outside client was sent to %s", b.Host)
	}
}
