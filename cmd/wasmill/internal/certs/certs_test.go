package certs

import (
	"crypto/tls"
	"crypto/x509"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func contents(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		if info, err := d.Info(); err != nil || strings.HasSuffix(path, ".key") && info.Mode().Perm() != 0o600 {
			t.Errorf("%s: %v, %v", path, info, err)
		}
		text, err := os.ReadFile(path)
		files[path] = string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func TestCertificatesAreValidOnlyForTheirPurpose(t *testing.T) {
	dir := t.TempDir()
	for _, r := range []Request{{Brokers: []string{"a,10.0.0.1"}}, {Brokers: []string{"fd00::2"}, Clients: []string{"app"}}} {
		r.Dir, r.Days = dir, maxDays
		if _, err := Create(r); err != nil {
			t.Fatal(err)
		}
	}
	files := contents(t, dir)
	const server, client = x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth
	for _, c := range []struct {
		pair, ca, host string
		usage          x509.ExtKeyUsage
		valid          bool
	}{
		{"brokers/a/tls", "clients/app/ca", "a", server, true},
		{"brokers/a/tls", "ca", "10.0.0.1", server, true},
		{"brokers/a/tls", "ca", "localhost", server, true},
		{"brokers/a/tls", "ca", "b", server, false},
		{"brokers/a/tls", "peer-ca", "", client, false},
		{"brokers/fd00--2/peer", "brokers/a/peer-ca", "fd00::2", server, true},
		{"brokers/fd00--2/peer", "brokers/a/peer-ca", "", client, true},
		{"brokers/a/peer", "ca", "", client, false},
		{"clients/app/client", "brokers/a/ca", "", client, true},
		{"clients/app/client", "ca", "", server, false},
		{"clients/app/client", "peer-ca", "", client, false},
	} {
		base := filepath.Join(dir, c.pair)
		pair, err := tls.LoadX509KeyPair(base+".pem", base+".key")
		if err != nil {
			t.Fatal(err)
		}
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM([]byte(files[filepath.Join(dir, c.ca+".pem")]))
		_, err = pair.Leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: c.host, KeyUsages: []x509.ExtKeyUsage{c.usage}})
		if (err == nil) != c.valid {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestRefusalsChangeNothing(t *testing.T) {
	dir := t.TempDir()
	if _, err := Create(Request{Dir: dir, Days: 1, Brokers: []string{"a"}, Clients: []string{"app"}}); err != nil {
		t.Fatal(err)
	}
	refuse := func(want string, r Request) {
		t.Helper()
		before := contents(t, dir)
		r.Dir, r.Days = dir, 1
		if _, err := Create(r); err == nil || !strings.Contains(err.Error(), want) || !maps.Equal(before, contents(t, dir)) {
			t.Errorf("%+v: %v, want %q and no change", r, err, want)
		}
	}
	refuse("already exists", Request{Brokers: []string{"b", "a"}})
	refuse("already exists", Request{Brokers: []string{"b"}, Clients: []string{"app"}})
	refuse("already exists", Request{Clients: []string{"twice", "twice"}})
	for _, name := range []string{"", "..", "../x", "a:8640", "https://a", "a,", "a b"} {
		refuse("--broker", Request{Brokers: []string{name}})
		refuse("--client", Request{Clients: []string{name}})
	}
	refuse("--broker", Request{Brokers: []string{"0.0.0.0"}})
	for _, lost := range []string{"peer-ca.key", "peer-ca.pem"} {
		if err := os.Remove(filepath.Join(dir, lost)); err != nil {
			t.Fatal(err)
		}
		refuse("restore", Request{Brokers: []string{"b"}})
	}
}
