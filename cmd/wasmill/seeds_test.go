package main

import (
	"net"
	"testing"
)

// TestWhoFounds breaks each condition for founding a cluster in turn.
func TestWhoFounds(t *testing.T) {
	missing := []string{"http://c"}
	for _, c := range []struct {
		name string
		j    joiner
		sees census
		want bool
	}{
		{"all are empty", joiner{}, census{empty: 3}, true},
		{"not the first", joiner{}, census{own: 1, empty: 3}, false},
		{"not listed", joiner{}, census{own: -1, empty: 3}, false},
		{"one is down", joiner{}, census{empty: 2, missing: missing}, false},
		{"a member calls", joiner{}, census{empty: 3, member: true}, false},
		{"the size is reached", joiner{size: 2}, census{empty: 2, missing: missing}, true},
		{"the size is not reached", joiner{size: 3}, census{empty: 2}, false},
		{"a member went down", joiner{size: 2, metMember: true}, census{empty: 2, missing: missing}, false},
	} {
		if got := c.j.heed(c.sees); got != c.want {
			t.Errorf("%s: founds is %v", c.name, got)
		}
	}
}

func TestCalledBrokerDoesNotFound(t *testing.T) {
	for greeting, refused := range map[string]bool{"WMPR": true, "\x16\x03": true, "GET /": false} {
		ln, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
		if err != nil {
			t.Fatal(err)
		}
		conn, err := net.Dial("tcp", ln.Addr().String())
		if err == nil {
			_, err = conn.Write([]byte(greeting))
		}
		if err != nil {
			t.Fatal(err)
		}
		if err := refuseCalled(ln); (err != nil) != refused {
			t.Errorf("%q: %v", greeting, err)
		}
		conn.Close()
		ln.Close()
	}
}
