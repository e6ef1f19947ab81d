// Package certs implements wasmill certs, which creates the CAs and certificates of a small cluster.
//
// Clients and peers have separate CAs, so a client certificate is never valid on the peer port.
package certs

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Request lists the certificates to create.
type Request struct {
	Dir     string
	Brokers []string // each has a broker's host names and IP addresses, separated by commas; the first is its name
	Clients []string // common names
	Days    int
}

// Result lists the paths that were created.
type Result struct {
	CAs     []string `json:"cas"`
	Brokers []string `json:"brokers"`
	Clients []string `json:"clients"`
}

var (
	hostName   = regexp.MustCompile(`^(\*\.)?[A-Za-z0-9_][A-Za-z0-9_-]*(\.[A-Za-z0-9_-]+)*$`)
	clientName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._@-]{0,63}$`)
	loopback   = []string{"localhost", "127.0.0.1", "::1"}
)

// Validate reports every invalid value.
func (r Request) Validate() error {
	var errs []error
	if r.Dir == "" {
		errs = append(errs, errors.New("--dir must name a directory"))
	}
	if r.Days < 1 || r.Days > maxDays {
		errs = append(errs, fmt.Errorf("--days: %d is not between 1 and %d", r.Days, maxDays))
	}
	for _, hosts := range r.Brokers {
		for host := range strings.SplitSeq(hosts, ",") {
			if net.ParseIP(host).IsUnspecified() || net.ParseIP(host) == nil && !hostName.MatchString(host) {
				errs = append(errs, fmt.Errorf("--broker: %q is not a host name or IP address that clients can "+
					"connect to; omit the scheme and port", host))
			}
		}
	}
	for _, name := range r.Clients {
		if !clientName.MatchString(name) {
			errs = append(errs, fmt.Errorf("--client: %q must be 1 to 64 letters, digits or ._@- and start with "+
				"a letter or digit", name))
		}
	}
	return errors.Join(errs...)
}

// Create writes the requested certificates, and the CAs if the directory has none. It never replaces a file. After an
// error it removes the files that it wrote.
func Create(r Request) (Result, error) {
	if err := r.Validate(); err != nil {
		return Result{}, err
	}
	p := plan{Request: r, Result: Result{CAs: []string{}, Brokers: []string{}, Clients: []string{}}}
	ca, err := p.authority("ca", "Wasmill CA")
	if err != nil {
		return Result{}, err
	}
	if len(r.Brokers) > 0 { // adding a client needs no access to the peer CA
		if err := p.addBrokers(ca); err != nil {
			return Result{}, err
		}
	}
	for _, name := range r.Clients {
		if err := p.addClient(ca, name); err != nil {
			return Result{}, err
		}
	}
	return p.Result, write(p.files)
}

// plan collects files in memory, so that most errors occur before anything is written.
type plan struct {
	Request Request
	Result  Result
	files   []file
}

type file struct {
	path    string
	content []byte
	mode    fs.FileMode
}

func (p *plan) addCertificate(dir, name string, cert []byte) {
	p.files = append(p.files, file{filepath.Join(dir, name+".pem"), cert, 0o644})
}

func (p *plan) addPair(dir, name string, pair keyPair) {
	p.addCertificate(dir, name, pair.cert)
	p.files = append(p.files, file{filepath.Join(dir, name+".key"), pair.key, 0o600})
}

func (p *plan) authority(name, title string) (*authority, error) {
	dir := p.Request.Dir
	a, err := openAuthority(dir, name, title)
	if err != nil || !a.created {
		return a, err
	}
	// A second CA would issue certificates that the existing brokers reject.
	if copies, _ := fs.Glob(os.DirFS(dir), "*/*/"+name+".pem"); len(copies) > 0 { // the pattern is valid
		return nil, fmt.Errorf("%s has certificates, but not their CA; restore %[2]s.pem and %[2]s.key, "+
			"or choose a new directory with --dir", dir, name)
	}
	p.addPair(dir, name, a.keyPair)
	p.Result.CAs = append(p.Result.CAs, filepath.Join(dir, name+".pem"))
	return a, nil
}

func (p *plan) addBrokers(ca *authority) error {
	peerCA, err := p.authority("peer-ca", "Wasmill peer CA")
	if err != nil {
		return err
	}
	for _, list := range p.Request.Brokers {
		hosts := strings.Split(list, ",")
		dir := filepath.Join(p.Request.Dir, "brokers", strings.NewReplacer(":", "-", "*", "_").Replace(hosts[0]))
		leaf := brokerCertificate(hosts)
		served, err := ca.issue(leaf, p.Request.Days)
		if err != nil {
			return err
		}
		peer, err := peerCA.issue(leaf, p.Request.Days)
		if err != nil {
			return err
		}
		p.addPair(dir, "tls", served)
		p.addPair(dir, "peer", peer)
		p.addCertificate(dir, "ca", ca.cert)
		p.addCertificate(dir, "peer-ca", peerCA.cert)
		p.Result.Brokers = append(p.Result.Brokers, dir)
	}
	return nil
}

// brokerCertificate allows client use too: a broker connects to its peers, and to an HTTP port when it joins.
func brokerCertificate(hosts []string) x509.Certificate {
	leaf := x509.Certificate{
		Subject:     pkix.Name{CommonName: hosts[0][:min(len(hosts[0]), 64)], OrganizationalUnit: []string{"brokers"}},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	all := slices.Concat(hosts, loopback)
	for i, host := range all {
		switch ip := net.ParseIP(host); {
		case slices.Contains(all[:i], host):
		case ip != nil:
			leaf.IPAddresses = append(leaf.IPAddresses, ip)
		default:
			leaf.DNSNames = append(leaf.DNSNames, host)
		}
	}
	return leaf
}

func (p *plan) addClient(ca *authority, name string) error {
	pair, err := ca.issue(x509.Certificate{
		Subject: pkix.Name{CommonName: name}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}, p.Request.Days)
	if err != nil {
		return err
	}
	dir := filepath.Join(p.Request.Dir, "clients", name)
	p.addPair(dir, "client", pair)
	p.addCertificate(dir, "ca", ca.cert)
	p.Result.Clients = append(p.Result.Clients, dir)
	return nil
}

// write creates all files or none.
func write(files []file) error {
	for i, f := range files {
		err := f.create()
		if err == nil {
			continue
		}
		if errors.Is(err, fs.ErrExist) {
			err = fmt.Errorf("%s already exists, so nothing was created; use another name, or move %s away "+
				"to issue new certificates", f.path, filepath.Dir(f.path))
		}
		for _, written := range files[:i] {
			err = errors.Join(err, os.Remove(written.path))
		}
		return err
	}
	return nil
}

func (f file) create() error {
	if err := os.MkdirAll(filepath.Dir(f.path), 0o755); err != nil {
		return err
	}
	out, err := os.OpenFile(f.path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, f.mode)
	if err != nil {
		return err
	}
	_, err = out.Write(f.content)
	if err = errors.Join(err, out.Sync(), out.Close()); err != nil {
		return errors.Join(err, os.Remove(f.path))
	}
	return nil
}
