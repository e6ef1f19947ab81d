//go:build linux

package kafka

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// The sink survives a restart of Apache Kafka without duplicates, and dead-letters the record that Kafka refuses.
func TestSinkToApacheKafka(t *testing.T) {
	needPrograms(t)
	remote, restartRemote := restartableApacheKafka(t, loopbackHost())
	local := startCluster(t, 1, nil, "--allow-outbound", "127.0.0.0/8")
	remote.create(t, "users", "cleanup.policy=compact", "min.compaction.lag.ms=3600000")
	local.create(t, "users")
	local.create(t, "refused")
	local.send(t, &kgo.Record{Topic: "users", Value: []byte("a compacted topic needs a key")})
	local.wasmill(t, "sink", "create", "out", "--topic", "users", "--kafka", remote.servers, "--remote-topic", "users",
		"--dead-letter-topic", "refused")
	awaitDelivered := func(want int) {
		eventually(t, func() error {
			if status := local.wasmill(t, "sink", "get", "out", "--json"); !strings.Contains(status, fmt.Sprintf(`"delivered": %d,`, want)) {
				return fmt.Errorf("want %d delivered records in %s", want, status)
			}
			return nil
		})
	}
	eventually(t, func() error {
		if letters := local.records(t, "refused"); len(letters) != 1 {
			return fmt.Errorf("there are %d dead letters", len(letters))
		}
		return nil
	})
	writeUsers(t, local.endpoint, "before")
	restartRemote()
	writeUsers(t, local.endpoint, "after")

	var want []*kgo.Record
	for _, r := range local.records(t, "users") {
		if r.Key != nil {
			want = append(want, r)
		}
	}
	awaitDelivered(len(want))
	// The position of a record among those of its key shows the order.
	numbered := func(records []*kgo.Record) []string {
		seen := map[string]int{}
		return formatAll(records, func(r *kgo.Record) string {
			seen[string(r.Key)]++
			return fmt.Sprintf("%d %q %v %d %q %t %q",
				r.Partition, r.Key, seen[string(r.Key)], r.Timestamp.UnixMilli(), r.Value, r.Value == nil, r.Headers)
		})
	}
	wantSame(t, "the remote topic", numbered(remote.records(t, "users")), numbered(want))
}
