package peer

import (
	"net"
	"runtime"
	"sync"
	"testing"
	"time"
)

// countingConn counts the writes of an outbox by their deadlines, and discards the bytes.
type countingConn struct {
	net.Conn
	writes int
}

func (c *countingConn) SetWriteDeadline(time.Time) error { c.writes++; return nil }
func (*countingConn) Write(p []byte) (int, error)        { return len(p), nil }

func TestRunnableSendersShareAWrite(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const senders = 200
	conn := new(countingConn)
	out := newOutbox(conn)
	var writer, sent sync.WaitGroup
	send := func() { out.send(&message{header: header{kind: kindCall}, parts: [][]byte{{1}}, sent: sent.Done}) }
	sent.Add(2)
	send()
	send()
	writer.Go(func() { _ = out.run() })
	sent.Wait()
	sent.Add(senders)
	for range senders {
		go send()
	}
	sent.Wait()
	out.close()
	if writer.Wait(); conn.writes > senders/4 {
		t.Errorf("%d messages took %d writes", senders, conn.writes)
	}
}
