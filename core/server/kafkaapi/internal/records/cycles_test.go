package records_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
)

// sink creates a sink that has the name of its topic, and the dead-letter topic "dead".
func (s *linkSite) sink(topic string, to *linkSite, remoteTopic string) {
	s.t.Helper()
	destination := &api.KafkaDestination{Topic: remoteTopic, Connection: api.KafkaConnection{Brokers: []string{to.Address}}}
	spec, err := json.Marshal(api.SinkSpec{Topic: topic, Kafka: destination, DeadLetterTopic: "dead"})
	kafkatest.Must(s.t, err)
	_, _, err = broker.Connectors{Broker: s.Broker}.Put(s.t.Context(), api.KindSink, topic, spec, broker.PutOptions{})
	kafkatest.Must(s.t, err)
}

func TestACycleThroughAnotherClusterEnds(t *testing.T) {
	t.Parallel()
	for name, connect := range map[string]func(a, b *linkSite){
		"sinks": func(a, b *linkSite) {
			a.topic("in", 1, "delete")
			a.sink("in", b, "there")
			b.sink("there", a, "in")
		},
		"link": func(a, b *linkSite) {
			b.copy("there", "back")
			a.link("b", b, "back")
			a.copy("back", "in")
			a.sink("in", b, "there")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, b := startSite(t, 1), startSite(t, 1)
			a.topic("dead", 1, "delete")
			b.topic("dead", 1, "delete")
			b.topic("there", 1, "delete")
			connect(a, b)
			a.put("in", 0, 1, 0)
			replicatest.Await(t, "the record is refused", func() bool {
				return strings.Contains(fmt.Sprint(a.values("dead"), b.values("dead")), `{"v":1}`)
			})
		})
	}
}
