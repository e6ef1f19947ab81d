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

// feature is a command, and the format version without which it is refused. DIR stands for a temporary directory, and
// SOURCE for another cluster.
type feature struct {
	needs   int
	command string
	input   string
}

const (
	masking    = `--stage redact,config={"mask":["mail"]}`
	adminToken = "the-admin-token-of-a-mixed-cluster"
)

// features are run in order. Each depends only on earlier ones that need no higher version.
var features = []feature{
	{1, "topic create in --partitions 3", ""},
	{1, "topic create out --partitions 3", ""},
	{5, "topic create rows --cleanup compact", ""},
	{1, "module push --builtin redact", ""},
	{2, "pipeline set in " + masking, ""},
	{9, "pipeline set out --all-writes " + masking, ""},
	{2, "view create masked --topic in " + masking, ""},
	{2, "view delete masked", ""},
	{2, "view create masked --topic in " + masking, ""},
	{9, "module push --builtin aggregate", ""},
	{9, "derive create counts --topic in --output out --stage aggregate", ""},
	{1, "produce in --key k", `{"mail":"a@example.com"}` + "\n"},
	{4, "consume in --group readers --from earliest --count 1", ""},
	{4, "queue set jobs --topic in --dead-letter-topic out", ""},
	{8, "schema register users-value DIR/user.avsc", ""},
	{8, "topic create users --config value.schema.subject=users-value", ""},
	{7, "user create ann", "a long passphrase\n"},
	{7, "token create ann", ""},
	{7, "acl grant ann --role admin", ""},
	{7, "secret set signing", "a-long-random-secret\n"},
	{8, "backup create DIR/backups", ""},
	{3, "cluster rebalance", ""},
	{10, "user create ann@example.com", "a long passphrase\n"},
	{10, "derive create idle --topic in --output out --idle-timeout 1m " + masking, ""},
	{11, `view create encoded --topic in --stage redact,encode=json,config={"mask":["mail"]}`, ""},
	{1, "module push --builtin lookup", ""},
	{11, `view create joined --topic in --stage lookup,config={"table":"rows","key":"key","into":"row"}`, ""},
	{12, "acl grant ann --operation describe --sink billing", ""},
	{12, "source create hooks --topic in --scheme github --secret signing", ""},
	{19, "source create chat --topic in --scheme slack --secret signing", ""},
	{12, "sink create billing --topic in --url http://127.0.0.1:1/ --paused", ""},
	{12, "link create legacy --from SOURCE --topics old", ""},
	{13, "sink create lake --topic in --table shop.in --iceberg http://127.0.0.1:1 --paused", ""},
	{13, "topic create history --config remote.storage.enable=true", ""},
	{13, "topic alter out --config remote.storage.enable=true", ""},
	{14, "restore DIR/backups --topic rows --as restored", ""},
	{15, `derive create regrouped --topic in --output out --stage aggregate,config={"by":"value.mail"}`, ""},
	{15, `view create pruned --topic in --stage redact,encode=prune:json,config={"mask":["mail"]}`, ""},
	{16, "derive create merged --input in --input users --output out " + masking, ""},
	{18, "sink create rows --topic in --url http://127.0.0.1:1/?table=rows --paused", ""},
	{18, "sink create strict --topic in --url http://127.0.0.1:1/ --refuse-status 500 --paused", ""},
	{19, "sink create expiring --topic in --table shop.recent --iceberg http://127.0.0.1:1 --keep-snapshots 10 --paused", ""},
	{19, "sink create users --topic in --url http://127.0.0.1:1/ --method PUT --url-path /{key} --rate-limit 5/s --paused", ""},
	{19, "link create back --from SOURCE --topics returned --failback", ""},
	{19, "sink create mirror --topic in --kafka SOURCE --remote-topic copy --keep-partitions --ignore-schemas --paused", ""},
	{20, "queue set reminders --topic in --due-header deliver-at", ""},
	{20, "cluster maintenance enable 1 --wait", ""},
	{1, "produce in --partition 0", "{}\n"},
	{21, "view skip masked --partition 0 --offset 0", ""},
}

// mixedCluster is three brokers whose releases a test changes.
type mixedCluster struct {
	t                *testing.T
	from             release
	old, current     string // binaries
	dir              string
	addresses, kafka []string
	brokers          []*harness.Broker
	upgraded         []bool
}

func startOldCluster(t *testing.T, from release, binary string) *mixedCluster {
	t.Helper()
	m := &mixedCluster{
		t: t, from: from, old: binary, current: must(harness.Binary())(t), dir: t.TempDir(),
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
		m.launch(i, false)
	}
	m.awaitHealthy()
	return m
}

func (m *mixedCluster) launch(i int, upgraded bool, flags ...string) {
	o := harness.Options{Binary: m.old, HTTP: m.addresses[i], Data: filepath.Join(m.dir, fmt.Sprint(i)), Args: slices.Concat(flags, []string{
		"--join", strings.Join(m.addresses, ","), "--kafka", m.kafka[i], "--broker-id", fmt.Sprint(i), "--auth=log",
	})}
	o.Env = []string{"WASMILL_ADMIN_TOKEN=" + adminToken}
	if m.upgraded[i] = upgraded; upgraded {
		o.Binary = m.current
	}
	if upgraded || m.from.format >= metadata.TierVersion {
		o.Args = append(o.Args, "--tier-store", filepath.Join(m.dir, "tier"), "--allow-outbound", "127.0.0.1")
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

// try runs the features above one format version at the first broker. Exactly those up to another must succeed.
func (m *mixedCluster) try(above, upTo int) {
	m.t.Helper()
	source := harness.Start(m.t, harness.Options{Args: []string{"--kafka", "127.0.0.1:0"}})
	harness.CreateTopic(m.t, source.Client(m.t), client.TopicSpec{Name: "old", Partitions: 1})
	harness.CreateTopic(m.t, source.Client(m.t), client.TopicSpec{Name: "returned", Partitions: 1})
	places := strings.NewReplacer("DIR", m.dir, "SOURCE", source.Kafka)
	for _, f := range features {
		if f.needs <= above {
			continue
		}
		err := m.cli(m.current, 0).run(deadline(m.t), f.input, strings.Fields(places.Replace(f.command))...)
		switch {
		case f.needs <= upTo && err != nil:
			m.t.Errorf("at format version %d: %v", upTo, err)
		case f.needs > upTo && err == nil:
			m.t.Errorf("at format version %d, this has succeeded: %s", upTo, f.command)
		case err != nil && !strings.Contains(strings.ToLower(err.Error()), "upgrade"):
			m.t.Errorf("the refusal does not name the remedy: %v", err)
		}
	}
}

// expectServing has each broker change the metadata, which it can only do after it has applied the whole log.
func (m *mixedCluster) expectServing(prefix string) {
	m.t.Helper()
	for i := range m.brokers {
		harness.CreateTopic(m.t, m.brokers[i].Client(m.t), client.TopicSpec{Name: fmt.Sprint(prefix, i), Partitions: 1})
	}
	m.awaitHealthy()
}

// forPreviousReleases runs a test for the two previous releases.
func forPreviousReleases(t *testing.T, test func(t *testing.T, from release, binary string)) {
	skipIfShort(t)
	for _, from := range releases[len(releases)-2:] {
		t.Run(from.commit, func(t *testing.T) { test(t, from, harness.Release(t, from.commit)) })
	}
}

// TestMixedVersions tries every feature at the one upgraded broker. None may stop the others, or prevent its downgrade.
func TestMixedVersions(t *testing.T) {
	forPreviousReleases(t, func(t *testing.T, from release, binary string) {
		for name, upgraded := range map[string]bool{"old leader": false, "new leader": true} {
			t.Run(name, func(t *testing.T) {
				m := startOldCluster(t, from, binary)
				m.restart(0, true)
				m.elect(upgraded)
				m.try(0, from.format)
				if m.cli(m.current, 0).run(deadline(t), "", "cluster", "finalize") == nil {
					t.Error("a mixed cluster was finalized")
				}
				m.expectServing("mixed-")
				m.restart(0, false)
				m.expectServing("downgraded-")
			})
		}
	})
}

// TestRollback upgrades all brokers with a hold, downgrades them, and then completes the upgrade, all under load.
func TestRollback(t *testing.T) {
	forPreviousReleases(t, func(t *testing.T, from release, binary string) {
		m, hold := startOldCluster(t, from, binary), []string{"--hold-format-version", fmt.Sprint(from.format)}
		w := startWorkload(t, m.cli(m.old, 0, 1, 2))
		w.produceWithKafka(m.kafka)
		roll := func(upgraded bool, flags ...string) {
			for i := range m.brokers {
				m.restart(i, upgraded, flags...)
				w.awaitProgress()
			}
		}
		roll(true, hold...)
		m.try(0, from.format)
		status := exec.CommandContext(deadline(t), m.current, "status", "--server", m.brokers[0].URL)
		if out, _ := status.Output(); !strings.Contains(string(out), fmt.Sprintf("held at %d by broker 0", from.format)) {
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
		m.try(from.format, metadata.KnownVersion)
		if version := m.describe().FormatVersion; version != metadata.KnownVersion {
			t.Errorf("the format version is %d", version)
		}
		w.awaitProgress()
		w.finish()
	})
}
