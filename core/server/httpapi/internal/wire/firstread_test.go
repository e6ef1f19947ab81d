package wire

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

func TestTimeForHeadersBeginsWithTheFirstByte(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const timeout = 10 * time.Second
		ours, theirs := net.Pipe()
		c := &conn{Conn: ours}
		c.client.headerTimeout = timeout
		began := time.Now()
		if err := c.SetReadDeadline(began.Add(timeout)); err != nil { // as fasthttp does
			t.Fatal(err)
		}
		time.AfterFunc(9*time.Second, func() { _, _ = io.WriteString(theirs, "GET") })
		got, err := io.ReadAll(c)
		if took := time.Since(began); string(got) != "GET" || !errors.Is(err, os.ErrDeadlineExceeded) || took != 19*time.Second {
			t.Errorf("read %q, then %v after %v", got, err, took)
		}
	})
}
