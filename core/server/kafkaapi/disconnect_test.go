package kafkaapi_test

import (
	"net"
	"runtime"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/server/kafkaapi"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
)

func TestADisconnectEndsTheWaitOfAFetch(t *testing.T) {
	t.Parallel()
	closed := make(chan struct{}, 1)
	c := kafkatest.Start(t, kafkatest.Options{Kafka: kafkaapi.Options{TakeConnection: func() (func(), bool) {
		return func() { closed <- struct{}{} }, true
	}}})
	c.CreateTopic("orders", 1)
	fetch, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	fetch.Version, fetch.MinBytes, fetch.MaxWaitMillis = 12, 1, 300_000
	fetch.Topics = []kmsg.FetchRequestTopic{{Topic: "orders", Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	for name, requests := range map[string][]kmsg.Request{
		"alone":                 {fetch},
		"before other requests": {fetch, &kmsg.MetadataRequest{Version: 12}, fetch, fetch},
	} {
		t.Run(name, func(t *testing.T) {
			if len(requests) > 1 && runtime.GOOS != "linux" {
				t.Skip("only Linux reports a disconnect behind unread requests")
			}
			conn := kafkatest.Dial(t, c.Nodes[0].Address)
			for _, q := range requests {
				conn.Send(q)
			}
			// A client that only stops sending still gets every response, before the deadline of its connection.
			kafkatest.Must(t, conn.Conn.(*net.TCPConn).CloseWrite())
			for _, q := range requests {
				_, err := conn.Receive(q)
				kafkatest.Must(t, err)
			}
			<-closed
		})
	}
}
