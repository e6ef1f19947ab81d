package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/api"
)

const tieredSettings = " -c remote.storage.enable=true -c local.retention.bytes=1 -c segment.bytes=65536"

// tierSession is a session with a broker that has a tier store: its own, unless the arguments name one.
type tierSession struct {
	session
	store, kafka string
}

func newTierSession(t *testing.T, args ...string) tierSession {
	t.Helper()
	data, store := t.TempDir(), filepath.Join(t.TempDir(), "store")
	b := serve(t, data, append([]string{"--tier-store", store, "--maintain-every", "100ms", "--peer", "127.0.0.1:0"}, args...)...)
	t.Cleanup(func() { b.cmd.Wait() }) // the test's context has killed it
	token, _ := os.ReadFile(filepath.Join(data, "admin.token"))
	return tierSession{session{t, b.url, strings.TrimSpace(string(token))}, store, regexp.MustCompile(`kafka=(\S+)`).FindStringSubmatch(b.line)[1]}
}

func (s session) await(what string, done func() bool) {
	s.Helper()
	tick, limit := time.Tick(20*time.Millisecond), time.After(time.Minute)
	for !done() {
		select {
		case <-tick:
		case <-limit:
			s.Fatalf("timed out waiting for %s", what)
		}
	}
}

// fill writes six records to a partition, each of which nearly fills a segment.
func (s session) fill(topic string, partition int) {
	s.Helper()
	for n := range 6 {
		line := fmt.Sprintf("produce %s --partition %d", topic, partition)
		s.want(0, fmt.Sprintf("record-%d-%s\n", n, strings.Repeat("x", 60_000)), line)
	}
}

// awaitTiered returns a topic once each of its partitions has dropped local records and has no upload pending.
func (s session) awaitTiered(name string) (topic api.Topic) {
	s.Helper()
	s.await("remote records in "+name, func() bool {
		topic = api.Topic{}
		_, text := s.try("", "topic describe --json "+name)
		done := json.Unmarshal([]byte(text), &topic) == nil && topic.UploadLagBytes == 0
		for _, p := range topic.State {
			done = done && p.Tier.LocalStartOffset > 0
		}
		return done
	})
	return topic
}

func (s session) metrics() string {
	s.Helper()
	resp, err := http.Get(s.server + "/metrics")
	if err != nil {
		s.Fatal(err)
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	return string(text)
}

func TestEveryBrokerReportsTieredStorage(t *testing.T) {
	t.Parallel()
	first := newTierSession(t)
	join := func(replication string, args ...string) tierSession {
		s := newTierSession(t, append(args, "--join", strings.TrimPrefix(first.server, "http://"))...)
		s.await(replication+" brokers", func() bool {
			code, _ := s.try("", "topic create shared"+replication+" --replication "+replication+tieredSettings)
			return code == 0
		})
		return s
	}
	second := join("2", "--tier-store", first.store)
	first.want(0, "", "topic create spread --partitions 4 --replication 1"+tieredSettings)
	for partition := range 4 {
		first.fill("spread", partition)
	}
	for _, s := range []tierSession{first, second} {
		s.awaitTiered("spread")
		s.await("the totals of all leaders", func() bool {
			var list api.TopicList
			topic := s.awaitTiered("spread")
			err := json.Unmarshal([]byte(s.want(0, "", "topic list --json")), &list)
			return err == nil && list.Topics[1].RemoteBytes == topic.RemoteBytes && topic.RemoteBytes > 4*60_000
		})
		s.want(0, "", "topic describe spread", "local.retention.ms", "-2", "default", "remote.storage.enable", "true", "REMOTE SIZE", "KiB")
		s.want(0, "", "topic list", "LOCAL SIZE", "REMOTE SIZE")
		if !strings.Contains(s.metrics(), `wasmill_tier_remote_bytes{partition="`) {
			t.Errorf("%s has no metric of its partitions", s.server)
		}
	}

	stranger := join("3")
	first.fill("shared3", 0)
	first.await("the error of the broker with another store", func() bool {
		return strings.Contains(stranger.metrics(), `wasmill_tier_failing{partition="0",topic="shared3"} 1`)
	})
}

func TestTierStoreFailuresReachTheUser(t *testing.T) {
	t.Parallel()
	s := newTierSession(t)
	for _, topic := range []string{"lost", "waits"} {
		s.want(0, "", "topic create "+topic+tieredSettings)
		s.fill(topic, 0)
	}
	lost := s.awaitTiered("lost")
	s.awaitTiered("waits")
	s.want(0, "", "status", "Tier store")

	// A file in place of the directory fails every operation.
	if err := os.Rename(s.store, s.store+".moved"); err != nil {
		t.Fatal(err)
	}
	os.WriteFile(s.store, nil, 0o600)
	consumed := make(chan string, 1)
	go func() {
		code, output := s.try("", "consume waits")
		consumed <- fmt.Sprintf("exit %d: %s", code, strings.ReplaceAll(output, "xx", ""))
	}()
	s.await("a failed read", func() bool { return !strings.Contains(s.metrics(), `wasmill_tier_errors_total{operation="read"} 0`) })
	s.await("the problem", func() bool {
		code, output := s.try("", "status")
		return code == 1 && strings.Contains(output, "tier store") && strings.Contains(output, "waits/0")
	})
	s.want(0, "", "topic list", "the tier store fails: wasmill topic describe waits")
	os.Remove(s.store)
	if err := os.Rename(s.store+".moved", s.store); err != nil {
		t.Fatal(err)
	}
	if got := <-consumed; !strings.HasPrefix(got, "exit 0") || strings.Count(got, "record-") != 6 {
		t.Errorf("a consumer that met the outage: %s", got)
	}

	objects, _ := filepath.Glob(fmt.Sprintf("%s/*/*/0/%020d-*", s.store, 0))
	for _, name := range objects {
		os.Remove(name)
	}
	code, output := s.try("", "consume lost")
	if code == 0 || !regexp.MustCompile(fmt.Sprintf(`object \S+%d/0/0{20}-\S+ .* is missing`, lost.ID)).MatchString(output) {
		t.Errorf("a consumer of a missing object: exit %d: %.500s", code, output)
	}
}

func TestKafkaClientsSeeTheTiers(t *testing.T) {
	t.Parallel()
	s := newTierSession(t)
	s.want(0, "", "topic create tiered"+tieredSettings)
	s.want(0, "", "topic create plain")
	c, err := kgo.NewClient(kgo.SeedBrokers(s.kafka))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	offsets := func(topic string) (found [3]int64) {
		for i, timestamp := range []int64{-2, -4, -5} {
			q, p := kmsg.NewPtrListOffsetsRequest(), kmsg.NewListOffsetsRequestTopicPartition()
			p.Timestamp = timestamp
			q.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}
			resp, err := q.RequestWith(t.Context(), c)
			if err != nil || resp.Topics[0].Partitions[0].ErrorCode != 0 {
				t.Fatalf("offset %d of %s: %+v, %v", timestamp, topic, resp, err)
			}
			found[i] = resp.Topics[0].Partitions[0].Offset
		}
		return found
	}
	s.fill("plain", 0)
	if plain, empty := offsets("plain"), offsets("tiered"); plain != [3]int64{0, 0, -1} || empty != plain {
		t.Errorf("without remote records, the offsets are %v and %v", plain, empty)
	}
	s.fill("tiered", 0)
	s.await("the offsets of the description", func() bool {
		tier := s.awaitTiered("tiered").State[0].Tier
		return offsets("tiered") == [3]int64{0, tier.LocalStartOffset, tier.RemoteEndOffset - 1}
	})
	s.want(0, "", "topic purge tiered --before latest")
	if got := offsets("tiered"); got != [3]int64{6, 6, -1} {
		t.Errorf("after a purge, the offsets are %v", got)
	}

	q := kmsg.NewPtrDescribeConfigsRequest()
	q.IncludeSynonyms, q.Resources = true, []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "tiered", ConfigNames: []string{"local.retention.ms", "remote.storage.enable"},
	}}
	resp, err := q.RequestWith(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	got := resp.Resources[0].Configs
	if len(got) != 2 || *got[0].Value != "-2" || got[0].ConfigSynonyms[0].Name != "log.local.retention.ms" || *got[1].Value != "true" {
		t.Errorf("the settings are %+v", got)
	}
}

func TestApplyTieredTopics(t *testing.T) {
	t.Parallel()
	s := newTierSession(t)
	manifest := func(config string) string {
		name := filepath.Join(t.TempDir(), "setup.yaml")
		os.WriteFile(name, []byte("topics:\n  - name: history\n    config: {"+config+"}\n"+
			"queues:\n  - {name: jobs, topic: history}\n"), 0o600) // the queue needs a trial
		return " -f " + name
	}
	const tiered = "remote.storage.enable: true, segment.bytes: 65536, local.retention.bytes: 1"
	s.want(2, "", "apply"+manifest(tiered+", cleanup.policy: compact"), "compacted topics stay local")
	s.want(2, "", "apply"+manifest(tiered+", local.retention.ms: -1"), "must not exceed retention.ms")
	s.want(0, "", "test"+manifest(tiered))
	s.want(0, "", "apply"+manifest(tiered), "create topic history", "create queue jobs")
	s.fill("history", 0)
	s.awaitTiered("history")

	dir, _ := s.export()
	s.want(0, "", "apply -f "+dir, "0 created, 0 updated")
	other := newTierSession(t)
	other.want(0, "", "apply -f "+dir)
	other.want(0, "", "topic describe history", "remote.storage.enable", "true")

	s.want(2, "", "apply"+manifest(""), "set remote.log.delete.on.disable to confirm")
	disabled := manifest("remote.log.delete.on.disable: true")
	s.want(0, "", "apply --dry-run"+disabled, "deletes its records in the tier store")
	if code, output := s.try("", "apply"+disabled); code == 0 || !strings.Contains(output, "--allow-data-loss") {
		t.Errorf("disabling without a confirmation: exit %d: %s", code, output)
	}
	s.want(0, "", "apply --allow-data-loss"+disabled, "update topic history")
	s.await("the deletion", func() bool { return !strings.Contains(s.want(0, "", "topic describe history --json"), "remote_bytes") })
}

func TestLinksLeaveTierSettingsAlone(t *testing.T) {
	t.Parallel()
	source := newTierSession(t)
	source.want(0, "", "topic create history -c local.retention.ms=5000"+tieredSettings)
	source.fill("history", 0)
	source.awaitTiered("history")
	s := newTierSession(t, "--allow-outbound", source.kafka)
	s.want(0, "", "link create old --topics history --from "+source.kafka)
	config := func() string { return s.want(0, "", "topic describe history --json") }
	if got := config(); strings.Contains(got, "remote.storage") || strings.Contains(got, "local.retention") {
		t.Errorf("the link copied the source's tier settings: %s", got)
	}
	s.want(0, "", "topic alter history"+tieredSettings)
	source.want(0, "", "topic alter history -c retention.ms=77000000")
	source.fill("history", 0)
	s.await("the source's retention", func() bool { return strings.Contains(config(), "77000000") })
	if topic := s.awaitTiered("history"); topic.Config["remote.storage.enable"] != "true" || topic.Config["local.retention.bytes"] != "1" {
		t.Errorf("the link reset the local tier settings: %v", topic.Config)
	}
	s.await("all records", func() bool { return strings.Count(s.want(0, "", "consume history"), "record-") == 12 })
}

func TestTierSettingsNeedAlterConfigs(t *testing.T) {
	t.Parallel()
	admin := newTierSession(t, "--auth")
	admin.want(0, "", "topic create history")
	var token struct{ Token string }
	json.Unmarshal([]byte(admin.want(0, "", "token create ops --json")), &token)
	ops := session{t, admin.server, token.Token}
	admin.want(0, "", "acl grant ops --operation alter,read,write --topic history")
	if code, output := ops.try("", "topic alter history"+tieredSettings); code == 0 || !strings.Contains(output, "alter_configs") {
		t.Errorf("without the permission: exit %d: %s", code, output)
	}
	admin.want(0, "", "acl grant ops --operation alter_configs --topic history")
	ops.want(0, "", "topic alter history"+tieredSettings)
}

func TestRestoreToTheTierStore(t *testing.T) {
	t.Parallel()
	s := newTierSession(t)
	s.want(0, "", "topic create history"+tieredSettings)
	s.fill("history", 0)
	s.awaitTiered("history")
	location, data, store := t.TempDir(), t.TempDir(), t.TempDir()
	s.want(0, "", "backup create "+location)
	s.want(0, "", fmt.Sprintf("restore %s --data %s --tier-store %s", location, data, store), "same --tier-store", "Restored backup")
	if objects, _ := filepath.Glob(store + "/*/*/0/*"); len(objects) == 0 {
		t.Error("the restore wrote no object")
	}
	b := serve(t, data, "--tier-store", store)
	t.Cleanup(func() { b.cmd.Wait() })
	if got := strings.Count(session{t, b.url, ""}.want(0, "", "consume history"), "record-"); got != 6 {
		t.Errorf("the restored topic has %d records", got)
	}
}
