package config

import (
	"fmt"
	"net"
	"net/url"
	"os"
	"strconv"
)

// checkAdvertised demands a URL that a client can use as it is.
func checkAdvertised(s string) error {
	if err := checkURL(s); err != nil {
		return err
	}
	u, err := url.Parse(s)
	if err != nil {
		return err
	}
	if ip := net.ParseIP(u.Hostname()); ip != nil && ip.IsUnspecified() {
		return fmt.Errorf("%q is a wildcard address: clients cannot connect to it", u.Hostname())
	}
	if u.Hostname() == "" || u.Port() == "0" || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return fmt.Errorf("%q must consist of a scheme, host and port only", withoutUser(s))
	}
	return nil
}

// Advertised is the URL under which clients are told to reach a broker that listens on an address: what the
// configuration says, or the address itself. Nobody can connect to "all addresses": own takes their place.
func (c Config) Advertised(listens *net.TCPAddr, own string) string {
	switch {
	case c.Advertise != "":
		return c.Advertise
	case !listens.IP.IsUnspecified():
		own = listens.IP.String()
	}
	scheme := "https"
	if c.PlaintextHTTP() { // during a migration, clients without the CA must still reach the partition leaders
		scheme = "http"
	}
	return scheme + "://" + net.JoinHostPort(own, strconv.Itoa(listens.Port))
}

// OwnAddress is the address from which this machine reaches others, or its name if it reaches none. Nothing is sent to
// find out: connecting a UDP socket only chooses a route.
func OwnAddress() string {
	for _, elsewhere := range []string{"192.0.2.1:9", "[2001:db8::1]:9"} { // reserved for documents
		conn, err := net.Dial("udp", elsewhere)
		if err != nil {
			continue
		}
		defer func() { _ = conn.Close() }() // nothing was sent
		if local, ok := conn.LocalAddr().(*net.UDPAddr); ok {
			return local.IP.String()
		}
	}
	if name, err := os.Hostname(); err == nil {
		return name
	}
	return "localhost"
}
