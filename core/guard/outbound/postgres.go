package outbound

import (
	"cmp"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// The values of PostgresURL.SSLMode, which mean what they do in libpq.
const SSLDisable, SSLRequire, SSLVerifyFull = "disable", "require", "verify-full"

// PostgresURL is the URL of a PostgreSQL database in a definition.
type PostgresURL struct {
	Host           string
	Port           uint16
	User, Database string
	// The parameters sslmode and channel_binding, or "".
	SSLMode, ChannelBinding string
}

// ParsePostgres refuses a password, because definitions are shown, and the parameters that name files or other hosts. Its
// errors do not quote the text.
func ParsePostgres(text string) (p PostgresURL, _ error) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "postgres" && u.Scheme != "postgresql" || u.User.Username() == "" || u.Fragment != "" || len(text) > maxURLBytes {
		return p, invalid("the URL must have the form postgres://USER@HOST[:PORT][/DATABASE], with the password in password_secret")
	}
	query, err := url.ParseQuery(u.RawQuery)
	if _, has := u.User.Password(); has || query.Has("password") {
		return p, invalid("the URL must not contain a password; store it in a secret, and name that in password_secret")
	}
	p.SSLMode, p.ChannelBinding = query.Get("sslmode"), query.Get("channel_binding")
	for name, values := range query {
		if name != "sslmode" && name != "channel_binding" || len(values) > 1 {
			return p, invalid("the URL can have only the parameters sslmode and channel_binding; put certificates into the tls settings")
		}
	}
	switch {
	case err != nil || !slices.Contains([]string{"", SSLDisable, SSLRequire, SSLVerifyFull}, p.SSLMode):
		return p, invalid("sslmode must be %s, %s or %s", SSLVerifyFull, SSLRequire, SSLDisable)
	case !slices.Contains([]string{"", "disable", "prefer", "require"}, p.ChannelBinding):
		return p, invalid("channel_binding must be disable, prefer or require")
	}
	p.Host, p.User = u.Hostname(), u.User.Username()
	p.Database = cmp.Or(strings.TrimPrefix(u.Path, "/"), p.User)
	if _, p.Port, err = splitAddress(net.JoinHostPort(p.Host, cmp.Or(u.Port(), "5432"))); err != nil {
		return p, invalid("the URL must name one host and one port; a socket's path is not supported")
	}
	return p, nil
}

// Address returns HOST:PORT.
func (p PostgresURL) Address() string { return net.JoinHostPort(p.Host, strconv.Itoa(int(p.Port))) }

// IsLoopback reports whether the host is the broker's own machine.
func (p PostgresURL) IsLoopback() bool {
	addr, _ := netip.ParseAddr(p.Host)
	return addr.IsLoopback() || canonical(p.Host) == "localhost"
}
