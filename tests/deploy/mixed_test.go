//go:build unix

package deploy

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/metadata"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/tests/launch"
)

// feature is a command with its input. DIR stands for a temporary directory, and SOURCE for another cluster.
type feature struct{ command, input string }

const (
	masking    = `--stage redact,config={"mask":["mail"]}`
	adminToken = "the-admin-token-of-a-mixed-cluster"
)

// features are run in order. The previous release must read whatever they store.
var features = []feature{
	{"topic create in --partitions 3", ""},
	{"topic create out --partitions 3", ""},
	{"topic create rows --cleanup compact", ""},
	{"module push --builtin redact", ""},
	{"pipeline set in " + masking, ""},
	{"pipeline set out --all-writes " + masking, ""},
	{"view create masked --topic in " + masking, ""},
	{"view delete masked", ""},
	{"view create masked --topic in " + masking, ""},
	{"module push --builtin aggregate", ""},
	{"derive create counts --topic in --output out --stage aggregate", ""},
	{"produce in --key k", `{"mail":"a@example.com"}` + "\n"},
	{"consume in --group readers --from earliest --count 1", ""},
	{"queue set jobs --topic in --dead-letter-topic out", ""},
	{"schema register users-value DIR/user.avsc", ""},
	{"topic create users --config value.schema.subject=users-value", ""},
	{"user create ann", "a long passphrase\n"},
	{"token create ann", ""},
	{"acl grant ann --role admin", ""},
	{"secret set signing", "a-long-random-secret\n"},
	{"backup create DIR/backups", ""},
	{"cluster rebalance", ""},
	{"user create ann@example.com", "a long passphrase\n"},
	{"derive create idle --topic in --output out --idle-timeout 1m " + masking, ""},
	{`view create encoded --topic in --stage redact,encode=json,config={"mask":["mail"]}`, ""},
	{"module push --builtin lookup", ""},
	{`view create joined --topic in --stage lookup,config={"table":"rows","key":"key","into":"row"}`, ""},
	{"acl grant ann --operation describe --sink billing", ""},
	{"source create hooks --topic in --scheme github --secret signing", ""},
	{"source create chat --topic in --scheme slack --secret signing", ""},
	{"sink create billing --topic in --url http://127.0.0.1:1/ --paused", ""},
	{"link create legacy --from SOURCE --topics old", ""},
	{"sink create lake --topic in --table shop.in --iceberg http://127.0.0.1:1 --paused", ""},
	{"topic create history --config remote.storage.enable=true", ""},
	{"topic alter out --config remote.storage.enable=true", ""},
	{"restore DIR/backups --topic rows --as restored", ""},
	{`derive create regrouped --topic in --output out --stage aggregate,config={"by":"value.mail"}`, ""},
	{`view create pruned --topic in --stage redact,encode=prune:json,config={"mask":["mail"]}`, ""},
	{"derive create merged --input in --input users --output out " + masking, ""},
	{"sink create rows --topic in --url http://127.0.0.1:1/?table=rows --paused", ""},
	{"sink create strict --topic in --url http://127.0.0.1:1/ --refuse-status 500 --paused", ""},
	{"sink create expiring --topic in --table shop.recent --iceberg http://127.0.0.1:1 --keep-snapshots 10 --paused", ""},
	{"sink create users --topic in --url http://127.0.0.1:1/ --method PUT --url-path /{key} --rate-limit 5/s --paused", ""},
	{"link create back --from SOURCE --topics returned --failback", ""},
	{"sink create mirror --topic in --kafka SOURCE --remote-topic copy --keep-partitions --ignore-schemas --paused", ""},
	{"queue set reminders --topic in --due-header deliver-at", ""},
	{"cluster maintenance enable 1 --wait", ""},
	{"produce in --partition 0", "{}\n"},
}

// newFeatures need the format version of this release. They follow features.
var newFeatures = []feature{
	{"view skip masked --partition 0 --offset 0", ""},
	{"view create deleting --topic rows --hidden-rows tombstone " + masking, ""},
	{"derive create on-rows --topic rows --output out --reads rows " + masking, ""},
	{"sink create db --topic in --table events --postgres postgres://ann@127.0.0.1:1/shop --paused", ""},
}

// mixedCluster is three brokers whose releases a test changes.
type mixedCluster struct {
	t                *testing.T
	old, current     string // binaries
	dir              string
	addresses, kafka []string
	brokers          []*harness.Broker
	upgraded         []bool
}

func startOldCluster(t *testing.T, flags ...string) *mixedCluster {
	t.Helper()
	skipIfShort(t)
	m := &mixedCluster{
		t: t, old: harness.Release(t, previousRelease), current: must(harness.Binary())(t), dir: t.TempDir(),
		brokers: make([]*harness.Broker, 3), upgraded: make([]bool, 3),
	}
	schema := `{"type":"record","name":"User","fields":[{"name":"mail","type":"string"}]}`
	check(t, os.WriteFile(filepath.Join(m.dir, "user.avsc"), []byte(schema), 0o600))
	network := launch.LoopbackNetwork()
	for i := range m.brokers {
		m.addresses = append(m.addresses, fmt.Sprintf("%s.%d:8640", network, i+1))
		m.kafka = append(m.kafka, fmt.Sprintf("%s.%d:9092", network, i+1))
	}
	for i := range m.brokers {
		m.launch(i, false, flags...)
	}
	m.awaitHealthy()
	return m
}

func (m *mixedCluster) launch(i int, upgraded bool, flags ...string) {
	o := harness.Options{Binary: m.old, HTTP: m.addresses[i], Data: filepath.Join(m.dir, fmt.Sprint(i)), Args: slices.Concat(flags, []string{
		"--join", strings.Join(m.addresses, ","), "--kafka", m.kafka[i], "--broker-id", fmt.Sprint(i), "--auth=log",
		"--tier-store", filepath.Join(m.dir, "tier"), "--allow-outbound", "127.0.0.1",
	})}
	o.Env = []string{"WASMILL_ADMIN_TOKEN=" + adminToken}
	if m.upgraded[i] = upgraded; upgraded {
		o.Binary = m.current
	}
	m.brokers[i] = harness.Start(m.t, o)
}

func (m *mixedCluster) restart(i int, upgraded bool, flags ...string) {
	m.t.Helper()
	m.brokers[i].Stop(m.t)
	m.launch(i, upgraded, flags...)
	m.awaitHealthy()
}

func (m *mixedCluster) cli(binary string, brokers ...int) cli {
	c := cli{binary: binary, token: adminToken}
	for _, i := range brokers {
		c.servers = append(c.servers, "http://"+m.addresses[i])
	}
	return c
}

// awaitHealthy asks each broker, with the command of its own release.
func (m *mixedCluster) awaitHealthy() {
	m.t.Helper()
	for i, upgraded := range m.upgraded {
		c := m.cli(m.old, i)
		if upgraded {
			c.binary = m.current
		}
		c.awaitHealthy(m.t)
	}
}

func (m *mixedCluster) describe() *client.Cluster {
	m.t.Helper()
	return must(m.brokers[0].Client(m.t).Cluster(deadline(m.t)))(m.t)
}

// elect restarts metadata leaders until one has the wanted release.
func (m *mixedCluster) elect(upgraded bool) {
	m.t.Helper()
	await(m.t, "a metadata leader of the wanted release", func() error {
		leader := m.describe().Leader
		for i := range m.brokers {
			if leader == fmt.Sprint(i) && m.upgraded[i] == upgraded {
				return nil
			} else if leader == fmt.Sprint(i) {
				m.restart(i, m.upgraded[i])
			}
		}
		return fmt.Errorf("the leader was %q", leader)
	})
}

// try runs features at the first broker. All must succeed, or all be refused.
func (m *mixedCluster) try(features []feature, refused bool) {
	m.t.Helper()
	source := harness.Start(m.t, harness.Options{Args: []string{"--kafka", "127.0.0.1:0"}})
	harness.CreateTopic(m.t, source.Client(m.t), client.TopicSpec{Name: "old", Partitions: 1})
	harness.CreateTopic(m.t, source.Client(m.t), client.TopicSpec{Name: "returned", Partitions: 1})
	places := strings.NewReplacer("DIR", m.dir, "SOURCE", source.Kafka)
	for _, f := range features {
		err := m.cli(m.current, 0).run(deadline(m.t), f.input, strings.Fields(places.Replace(f.command))...)
		switch {
		case !refused && err != nil:
			m.t.Error(err)
		case refused && err == nil:
			m.t.Errorf("before the upgrade is complete, this has succeeded: %s", f.command)
		case err != nil && !strings.Contains(strings.ToLower(err.Error()), "upgrade"):
			m.t.Errorf("the refusal does not name the remedy: %v", err)
		}
	}
}

func (m *mixedCluster) awaitFormat(want int) {
	m.t.Helper()
	await(m.t, fmt.Sprint("format version ", want), func() error {
		if got := m.describe().FormatVersion; got != want {
			return fmt.Errorf("it is %d", got)
		}
		return nil
	})
}

// expectServing has each broker change the metadata, which it can only do after it has applied the whole log.
func (m *mixedCluster) expectServing(prefix string) {
	m.t.Helper()
	for i := range m.brokers {
		harness.CreateTopic(m.t, m.brokers[i].Client(m.t), client.TopicSpec{Name: fmt.Sprint(prefix, i), Partitions: 1})
	}
	m.awaitHealthy()
}

// TestMixedVersions tries every feature at the one upgraded broker. None may stop the others, or prevent its downgrade.
func TestMixedVersions(t *testing.T) {
	for name, upgraded := range map[string]bool{"old leader": false, "new leader": true} {
		t.Run(name, func(t *testing.T) {
			m := startOldCluster(t)
			m.restart(0, true)
			m.elect(upgraded)
			m.awaitFormat(metadata.FloorVersion)
			m.try(features, false)
			m.try(newFeatures, true)
			if m.cli(m.current, 0).run(deadline(t), "", "cluster", "finalize") == nil {
				t.Error("a mixed cluster was finalized")
			}
			m.expectServing("mixed-")
			m.restart(0, false)
			m.expectServing("downgraded-")
		})
	}
}

// TestRollback upgrades all brokers with a hold, downgrades them, and then completes the upgrade, all under load.
func TestRollback(t *testing.T) {
	m, hold := startOldCluster(t), []string{"--hold-format-version", fmt.Sprint(metadata.FloorVersion)}
	w := startWorkload(t, m.cli(m.old, 0, 1, 2))
	w.produceWithKafka(m.kafka)
	roll := func(upgraded bool, flags ...string) {
		for i := range m.brokers {
			m.restart(i, upgraded, flags...)
			w.awaitProgress()
		}
	}
	roll(true, hold...)
	m.try(features, false)
	m.try(newFeatures, true)
	status := exec.CommandContext(deadline(t), m.current, "status", "--server", m.brokers[0].URL)
	if out, _ := status.Output(); !strings.Contains(string(out), fmt.Sprintf("held at %d by broker 0", metadata.FloorVersion)) {
		t.Errorf("status does not show the hold:\n%s", out)
	}
	m.brokers[1].Kill(t)
	m.launch(1, true, hold...)
	m.awaitHealthy()

	roll(false)
	m.expectServing("downgraded-")

	roll(true, hold...)
	await(t, "the finalization", func() error { return m.cli(m.current, 1).run(deadline(t), "", "cluster", "finalize") })
	m.restart(2, true, hold...) // the setting has no effect any more
	m.try(newFeatures, false)
	m.awaitFormat(metadata.KnownVersion)
	w.awaitProgress()
	w.finish()
}

// TestUpgradeFromBelowTheFloor holds the previous release at the format version of release 0.4.0. One upgraded broker
// then serves nothing and can return, and the cluster serves once all are upgraded.
func TestUpgradeFromBelowTheFloor(t *testing.T) {
	hold := []string{"--hold-format-version", "13"}
	m := startOldCluster(t, hold...)
	m.expectServing("old-")
	m.brokers[0].Stop(t)
	m.launch(0, true)
	await(t, "a refusal with the remedy", func() error {
		err := m.cli(m.current, 0).run(deadline(t), "", "topic", "create", "early", "--timeout", "1s")
		if err == nil {
			t.Fatal("a broker has changed the metadata below the floor")
		} else if strings.Contains(err.Error(), "start all brokers with this release") {
			return nil
		}
		return err
	})
	harness.CreateTopic(t, m.brokers[1].Client(t), client.TopicSpec{Name: "meanwhile", Partitions: 1})
	m.restart(0, false, hold...)

	for _, b := range m.brokers {
		b.Stop(t)
	}
	for i := range m.brokers {
		m.launch(i, true)
	}
	m.awaitHealthy()
	m.awaitFormat(metadata.KnownVersion)
	m.expectServing("new-")
}
