package deploy

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// TestChartIsRestricted asks the API server about the pod templates of all options. TestChart also creates pods.
func TestChartIsRestricted(t *testing.T) {
	kubernetesTool(t, "helm")
	r := isolate(t)
	if r == nil {
		return
	}
	c := startControlPlane(r)
	check(t, failure(c.command(example(t, "secrets")+"kubectl label namespace shop pod-security.kubernetes.io/warn=restricted")))
	apply := func(flags ...string) error {
		values := []string{example(t, "values"), example(t, "outside"), example(t, "monitoring"), example(t, "backup"), allOptions}
		c.write("manifest.yaml", string(must(render(t, "wasmill", values, flags...))(t)))
		return failure(c.command("kubectl apply --filename manifest.yaml --dry-run=server --validate=strict --warnings-as-errors"))
	}
	await(t, "the refusal of root", func() error {
		return expectText(apply("--set", "podSecurityContext.runAsUser=0"), `would violate PodSecurity "restricted:latest"`)
	})
	check(t, apply())
}

// TestChartGrowsFromOneBroker also survives a setting that brokers refuse, a larger volume size and a reinstallation.
func TestChartGrowsFromOneBroker(t *testing.T) {
	kubernetesTool(t, "helm")
	r := isolate(t)
	if r == nil {
		return
	}
	n := startKubernetes(r)
	must(n.run(example(t, "secrets") + `wasmill certs --dir public --broker 'leaf,*.kafka.example.com'
		kubectl create secret tls public --cert public/brokers/leaf/tls.pem --key public/brokers/leaf/tls.key`))(t)
	n.install(currentTag, "replicas: 1\noutside: {enabled: true, domain: kafka.example.com, tlsSecretName: public}\n")
	c := cli{binary: r.binary, token: n.secret(secretKey{"wasmill-admin", "token"}), ca: filepath.Join(n.dir, "certs/ca.pem")}
	c.servers = []string{"https://" + n.pod("wasmill-0").hostName() + ":8640"}
	check(t, c.run(deadline(t), "", "topic", "create", "orders"))
	check(t, c.run(deadline(t), "kept\n", "produce", "orders"))
	must(n.upgrade("--set replicas=3"))(t)
	c.awaitHealthy(t)

	t.Log("a setting out of range")
	n.started = nil
	must(n.run("helm upgrade wasmill docs/deploy/chart --reuse-values --set settings.move-rate=1"))(t)
	await(t, "the refusal", func() error {
		if n.sync(); len(n.crashed) == 0 {
			return fmt.Errorf("the pods %v have started", n.started)
		}
		return nil
	})
	const belowAnother = "helm upgrade wasmill docs/deploy/chart --reuse-values --dry-run=server --set replicas=4"
	_, err := n.run(belowAnother)
	check(t, expectText(err, "wasmill-2 is not ready"))
	must(n.run(belowAnother + ",upgradeUnready=true"))(t)
	must(n.upgrade("--set settings.move-rate=1MiB"))(t)
	if want := []string{"wasmill-2", "wasmill-2", "wasmill-1", "wasmill-0"}; !slices.Equal(n.started, want) {
		t.Errorf("the upgrades started %v", n.started)
	}

	t.Log("a larger volume size")
	n.started = nil
	must(n.run("kubectl delete statefulset wasmill --cascade=orphan"))(t)
	must(n.upgrade("--set storage.size=200Gi"))(t)
	if len(n.started) > 0 {
		t.Errorf("the new size restarted %v", n.started)
	}

	t.Log("reinstallation")
	must(n.run("helm uninstall wasmill --cascade foreground --wait"))(t)
	n.install(currentTag, "outside: {enabled: true, domain: kafka.example.com, tlsSecretName: public}\n")
	c.awaitHealthy(t)
	c.ca = filepath.Join(n.dir, "public/ca.pem")
	expectKept(n, c)
}

// expectKept reads the only record from outside Kubernetes.
func expectKept(n *nodes, c cli) {
	options := append(c.kafkaOptions(n.t), kgo.WithHooks(outsideOnly{n.t}))
	if got := consumeWithKafka(n.t, n.exposeBrokers(3), "orders", 1, options...); !slices.Equal(got, []string{"kept"}) {
		n.t.Errorf("an outside client read %q", got)
	}
}

// TestChartAdoptsManifest starts with the previous release's kubernetes.yaml, and applies the current one. Helm then
// takes the cluster over and secures it.
func TestChartAdoptsManifest(t *testing.T) {
	kubernetesTool(t, "helm")
	commit := previousRelease
	released, err := exec.Command("git", "show", commit+":docs/deploy/kubernetes.yaml").Output()
	if err != nil {
		t.Skipf("git show %s: %v; fetch the repository's history to run this test", commit, err)
	}
	r := isolate(t)
	if r == nil {
		return
	}
	n := startKubernetes(r)
	n.write("released.yaml", string(released))
	must(n.run(example(t, "secrets") + "kubectl apply --filename released.yaml\n" + rolledOut))(t)
	inside := cli{binary: r.binary, servers: []string{"http://" + n.pod("wasmill-0").hostName() + ":8640"}}
	check(t, inside.run(deadline(t), "", "topic", "create", "orders", "--partitions", "3"))
	check(t, inside.run(deadline(t), "kept\n", "produce", "orders"))

	t.Log("the current manifest")
	must(n.run("kubectl apply --filename docs/deploy/kubernetes.yaml\n" + rolledOut))(t)
	n.started = nil
	must(n.run(example(t, "adopt") + rolledOut))(t)
	if len(n.started) > 0 {
		t.Errorf("the adoption restarted %v", n.started)
	}

	t.Log("TLS and authentication")
	const secured = "--set tls.enabled=true,tls.certManager=true,auth.enabled=true,auth.secretName=wasmill-admin," +
		"outside.domain=kafka.example.com,minReadySeconds=1"
	_, err = n.upgrade(secured)
	check(t, expectText(err, "tls.enabled: restarted brokers could not reach the others"))
	must(n.run("kubectl delete secret wasmill-tls"))(t)
	issueCertificates(n, secured+",tls.migrating=true")
	must(n.upgrade(secured + ",tls.migrating=true"))(t)
	await(t, "a healthy cluster", func() error { _, err := n.exec("wasmill-0", "status"); return err })
	must(n.upgrade("--set tls.migrating=false,outside.enabled=true,outside.type=NodePort"))(t)
	await(t, "a healthy cluster", func() error { _, err := n.exec("wasmill-0", "status"); return err })

	expectKept(n, cli{token: n.secret(secretKey{"wasmill-admin", "token"}), ca: filepath.Join(n.dir, "tls/ca.pem")})
	if len(n.crashed) > 0 {
		t.Errorf("%v have failed", n.crashed)
	}
}

// issueCertificates plays cert-manager. It stores a certificate for each request, from a CA of its own.
func issueCertificates(n *nodes, flags string) {
	manifest := must(n.command("helm template wasmill docs/deploy/chart --values docs/deploy/kubernetes-values.yaml " + flags).Output())(n.t)
	for _, o := range parseObjects(n.t, manifest) {
		if request := o.Spec; len(request.DNSNames) > 0 {
			must(n.run(fmt.Sprintf(`wasmill certs --dir %[1]s --broker 'leaf,%[2]s'
				kubectl create secret generic %[3]s --from-file tls.crt=%[1]s/brokers/leaf/tls.pem,tls.key=%[1]s/brokers/leaf/tls.key,ca.crt=%[1]s/ca.pem`,
				strings.TrimPrefix(request.SecretName, "wasmill-"), strings.Join(request.DNSNames, ","), request.SecretName)))(n.t)
		}
	}
}
