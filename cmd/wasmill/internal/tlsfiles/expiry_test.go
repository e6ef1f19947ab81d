package tlsfiles

import (
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/certs"
)

func TestDescribeReportsOverdueRenewals(t *testing.T) {
	const day = 24 * time.Hour
	// problems returns the first word of the problem of each file.
	problems := func(s *Store) string {
		var all []string
		for _, c := range s.Describe() {
			word, _, _ := strings.Cut(c.Problem, " ")
			all = append(all, c.Setting+":"+word)
		}
		return strings.Join(all, " ")
	}
	for days, steps := range map[int][]struct {
		age      time.Duration
		leaf, ca string
	}{
		1:   {{0, "", ""}, {16 * time.Hour, "", ""}, {19 * time.Hour, "expires", ""}, {25 * time.Hour, "expired", ""}},
		365: {{350 * day, "", ""}, {352 * day, "expires", ""}, {100 * 365 * day, "expired", "expired"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			dir := must(certs.Create(certs.Request{Dir: t.TempDir(), Days: days, Brokers: []string{"a"}})).Brokers[0]
			in := func(name string) string { return filepath.Join(dir, name) }
			s := must(Open(Files{
				Cert: in("tls.pem"), Key: in("tls.key"), ClientCA: in("ca.pem"),
				PeerCert: in("peer.pem"), PeerKey: in("peer.key"), PeerCA: in("peer-ca.pem"),
			}, quiet))
			for _, step := range steps {
				<-time.After(time.Until(began.Add(step.age)))
				want := "tls-cert:" + step.leaf + " tls-client-ca:" + step.ca + " peer-cert:" + step.leaf + " peer-ca:" + step.ca
				if got := problems(s); got != want {
					t.Errorf("%d days, after %v: got %q, want %q", days, step.age, got, want)
				}
			}
		})
	}
}
