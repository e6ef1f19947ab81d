package kafkaapi_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/server/kafkaapi"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
)

// frame is a request with a null client id, which claims to be longer by missing bytes.
func frame(key kmsg.Key, version int16, body string, missing int) []byte {
	out := binary.BigEndian.AppendUint32(nil, uint32(10+len(body)+missing))
	out = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(out, uint16(key)), uint16(version))
	return append(out, "\x00\x00\x00\x01\xff\xff"+body...)
}

func expectClosed(t *testing.T, n *kafkatest.Node, name string, input []byte) {
	t.Helper()
	conn := n.Dial()
	_, _ = conn.Write(input) // the broker may close first
	if answer, err := io.ReadAll(conn); len(answer) > 0 || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("%s: got %q, %v; want a closed connection", name, answer, err)
	}
}

func awaitNoMemory(t testing.TB, n *kafkatest.Node) {
	replicatest.Await(t, "all request memory is released", func() bool {
		return n.Options.Admission.Bodies.InUse()+n.Options.Admission.Answers.InUse() == 0
	})
}

func TestBadInputClosesOnlyItsConnection(t *testing.T) {
	t.Parallel()
	n := kafkatest.Start(t, kafkatest.Options{Kafka: kafkaapi.Options{StallTimeout: time.Hour}}).Nodes[0]
	bystander := n.Dial()
	const acks, maxCount = "\xff\xff\x00\x01\x00\x00\x00\x00", "\xff\xff\xff\xff\x0f"
	echoed := kafkatest.Overlong{Request: &kmsg.FindCoordinatorRequest{Version: 4, CoordinatorKeys: []string{kafkatest.LongestString}}}
	for name, input := range map[string][]byte{
		"overlong string":   kmsg.NewRequestFormatter().AppendRequest(nil, echoed, 1),
		"HTTP":              []byte("GET / HTTP/1.1\r\n\r\n"),
		"TLS":               []byte("\x16\x03\x01\x02\x00\x01"),
		"empty frame":       {0, 0, 0, 0},
		"negative size":     {0xff, 0xff, 0xff, 0xff},
		"oversized":         frame(kmsg.Produce, 7, "", 101<<20),
		"unknown key":       frame(999, 0, "", 0),
		"negative key":      frame(-1, 0, "", 0),
		"unknown version":   frame(kmsg.Produce, 99, "", 0),
		"negative version":  frame(kmsg.Fetch, -1, "", 0),
		"truncated":         frame(kmsg.Fetch, 11, "\x00", 0),
		"lying array":       frame(kmsg.Produce, 7, acks+"\x7f\xff\xff\xff", 0),
		"too many elements": frame(kmsg.Produce, 7, acks+"\x00\x05\x00\x00"+string(make([]byte, 6*0x50000)), 0),
		"lying header tags": frame(kmsg.ApiVersions, 3, maxCount, 0),
		"lying body tags":   frame(kmsg.ApiVersions, 3, "\x00\x01\x01"+maxCount, 0),
	} {
		expectClosed(t, n, name, input)
	}
	kafkatest.Ask[*kmsg.ApiVersionsResponse](bystander, &kmsg.ApiVersionsRequest{})
	awaitNoMemory(t, n)
}

func TestFramesAreSmallBeforeAuthentication(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Auth: broker.AuthOn, Kafka: kafkaapi.Options{StallTimeout: time.Hour}})
	expectClosed(t, c.Nodes[0], "large", frame(kmsg.ApiVersions, 0, "", 1<<20))
}

func TestStalledClientsAreClosed(t *testing.T) {
	t.Parallel()
	var open atomic.Int32
	c := kafkatest.Start(t, kafkatest.Options{Kafka: kafkaapi.Options{
		StallTimeout:   100 * time.Millisecond,
		TakeConnection: func() (func(), bool) { open.Add(1); return func() { open.Add(-1) }, true },
	}})
	n := c.Nodes[0]
	expectClosed(t, n, "slow sender", frame(kmsg.Produce, 7, "", 50<<20))
	c.CreateTopic("orders", 1)
	_, err := n.ProduceRecords(c.Admin(), "orders", []broker.InputRecord{{Record: record.Record{Value: make([]byte, 900_000)}}})
	kafkatest.Must(t, err)
	q := &kmsg.FetchRequest{Version: 4, MaxBytes: 1, Topics: []kmsg.FetchRequestTopic{
		{Topic: "orders", Partitions: make([]kmsg.FetchRequestTopicPartition, 1)},
	}}
	conn := n.Dial()
	_, err = conn.Write(bytes.Repeat(new(kmsg.RequestFormatter).AppendRequest(nil, q, 1), 200))
	kafkatest.Must(t, err)
	_, err = conn.Read(make([]byte, 1)) // and no more
	kafkatest.Must(t, err)
	replicatest.Await(t, "the connection is closed", func() bool { return open.Load() == 0 })
	awaitNoMemory(t, n)
}

func TestPartlyReadFramesDoNotWaitForEachOther(t *testing.T) {
	t.Parallel()
	memory, err := admission.New(8 << 20) // 2 MiB for Kafka's frames
	kafkatest.Must(t, err)
	n := kafkatest.Start(t, kafkatest.Options{Change: func(o *broker.Options) { o.Admission = memory }}).Nodes[0]
	q := &kmsg.ProduceRequest{Version: 7, Acks: 1, Topics: []kmsg.ProduceRequestTopic{
		{Topic: "missing", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: make([]byte, 3<<19)}}},
	}}
	request, conns := new(kmsg.RequestFormatter).AppendRequest(nil, q, 1), []*kafkatest.Conn{n.Dial(), n.Dial()}
	const first = 100 << 10
	for _, conn := range conns {
		_, err := conn.Write(request[:first])
		kafkatest.Must(t, err)
	}
	replicatest.Await(t, "the budget is full", func() bool { return memory.Bodies.InUse() == 2<<20 })
	for _, conn := range conns {
		_, err := conn.Write(request[first:])
		kafkatest.Must(t, err)
		_, err = conn.Read(make([]byte, 1))
		kafkatest.Must(t, err)
	}
	awaitNoMemory(t, n)
}

func TestConnectionLimit(t *testing.T) {
	t.Parallel()
	refuse := func() (func(), bool) { return nil, false }
	c := kafkatest.Start(t, kafkatest.Options{Kafka: kafkaapi.Options{TakeConnection: refuse}})
	expectClosed(t, c.Nodes[0], "over the limit", frame(kmsg.ApiVersions, 0, "", 0))
}
