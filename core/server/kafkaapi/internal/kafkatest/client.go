package kafkatest

import (
	"encoding/binary"
	"io"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Client returns a franz-go client with short retry delays. The test's cleanup closes it.
func (c *Cluster) Client(options ...kgo.Opt) *kgo.Client {
	c.t.Helper()
	var seeds []string
	for _, n := range c.Nodes {
		seeds = append(seeds, n.Address)
	}
	client, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(seeds...), kgo.MetadataMinAge(50 * time.Millisecond), kgo.FetchMaxWait(250 * time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 50 * time.Millisecond }), kgo.AlwaysRetryEOF(),
	}, options...)...)
	Must(c.t, err)
	c.t.Cleanup(client.Close)
	return client
}

// Conn is a plaintext connection that sends requests at exactly their Version.
type Conn struct {
	net.Conn
	t              testing.TB
	sent, received int32
}

// Dial connects to the broker. The test's cleanup closes the connection.
func (n *Node) Dial() *Conn { return Dial(n.t, n.Address) }

// Dial connects to an address. The test's cleanup closes the connection.
func Dial(t testing.TB, address string) *Conn {
	t.Helper()
	socket, err := new(net.Dialer).DialContext(t.Context(), "tcp", address)
	Must(t, err)
	Must(t, socket.SetDeadline(time.Now().Add(2*time.Minute)))
	t.Cleanup(func() { _ = socket.Close() })
	return &Conn{Conn: socket, t: t}
}

// Send writes a request.
func (c *Conn) Send(q kmsg.Request) {
	c.t.Helper()
	c.sent++
	_, err := c.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("test")).AppendRequest(nil, q, c.sent))
	Must(c.t, err)
}

// Receive reads the response to a request. The error means that the broker closed the connection.
func (c *Conn) Receive(q kmsg.Request) (kmsg.Response, error) {
	c.t.Helper()
	var size uint32
	if err := binary.Read(c, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	frame := make([]byte, size)
	if _, err := io.ReadFull(c, frame); err != nil {
		return nil, err
	}
	id := int32(binary.BigEndian.Uint32(frame))
	if id <= c.received || id > c.sent {
		c.t.Fatalf("response %d follows response %d, with %d requests sent", id, c.received, c.sent)
	}
	c.received, frame = id, frame[4:]
	resp := q.ResponseKind()
	if resp.IsFlexible() && q.Key() != int16(kmsg.ApiVersions) {
		frame = frame[1:]
	}
	Must(c.t, resp.ReadFrom(frame))
	return resp, nil
}

// Ask sends a request and returns its response.
func Ask[R kmsg.Response](c *Conn, q kmsg.Request) R {
	c.t.Helper()
	c.Send(q)
	resp, err := c.Receive(q)
	Must(c.t, err)
	return resp.(R)
}
