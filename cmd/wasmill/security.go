package main

import (
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"net"
	"net/url"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/config"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/oidc"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/tlsfiles"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/httpapi"
	"github.com/wasmill/wasmill/core/server/kafkaapi"
)

// security holds the certificates, keys and tokens that the configuration refers to.
type security struct {
	cfg    config.Config
	logger *slog.Logger

	certificates *tlsfiles.Store
	joinCA       *x509.CertPool // nil: the system's
	oidcCA       *x509.CertPool // likewise
	joinToken    string
	auth         broker.AuthOptions
	moduleKeys   []ed25519.PublicKey
}

// loadSecurity reads all files, so that an invalid one is reported before the broker listens.
func loadSecurity(cfg config.Config, logger *slog.Logger) (_ *security, err error) {
	s := &security{cfg: cfg, logger: logger, auth: broker.AuthOptions{Mode: cfg.Auth}}
	files := tlsfiles.Files{
		Cert: cfg.TLSCert, Key: cfg.TLSKey, ClientCA: cfg.TLSClientCA, RequireClientCert: cfg.TLSRequireClientCert,
		PeerCert: cfg.PeerCert, PeerKey: cfg.PeerKey, PeerCA: cfg.PeerCA,
	}
	for _, l := range cfg.KafkaListeners() {
		if l.HasTLSFiles() {
			files.Kafka = append(files.Kafka, tlsfiles.Listener{Name: l.Name, Cert: l.TLSCert, Key: l.TLSKey, ClientCA: l.TLSClientCA})
		}
	}
	if s.certificates, err = tlsfiles.Open(files, logger); err != nil {
		return nil, err
	}
	if s.joinCA, err = tlsfiles.ReadCA("join-ca", cfg.JoinCA); err != nil {
		return nil, err
	}
	if s.oidcCA, err = tlsfiles.ReadCA("oidc-ca", cfg.OIDCCA); err != nil {
		return nil, err
	}
	if s.moduleKeys, err = tlsfiles.ReadModuleKeys(cfg.ModuleKeys); err != nil {
		return nil, err
	}
	if cfg.Auth == broker.AuthOff {
		// Without credentials this broker cannot join a cluster with authentication, whose data it would expose.
		if cfg.HasTokens() {
			logger.Warn("ignoring the admin and join tokens because authentication is off; set --auth")
		}
		return s, nil
	}
	if s.auth.AdminToken, s.joinToken, err = cfg.Tokens(); err != nil {
		return nil, err
	}
	return s, nil
}

// watchCertificates reloads certificates until stop is called. SIGHUP keeps its default action if there are none.
func (s *security) watchCertificates() (stop func()) {
	if s.certificates.Empty() {
		return func() {}
	}
	return watchFiles(s.certificates.Reload)
}

// startVerifier accepts the tokens of the identity provider, if there is one, until stop is called.
func (s *security) startVerifier() (stop func()) {
	if s.cfg.OIDCIssuer == "" {
		return func() {}
	}
	verifier := oidc.Start(oidc.Options{
		Issuer: s.cfg.OIDCIssuer, Audience: s.cfg.OIDCAudience, CA: s.oidcCA, Logger: s.logger,
		SubjectClaim: s.cfg.OIDCSubjectClaim, GroupsClaim: s.cfg.OIDCGroupsClaim,
	})
	s.auth.Verifier = verifier
	return verifier.Close
}

// joinTLS is the configuration for connecting to the brokers in --join.
func (s *security) joinTLS() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: s.joinCA, Certificates: s.certificates.ClientCertificates()}
}

// serve runs the HTTP server on ln, with TLS if there is a certificate.
func (s *security) serve(server *httpapi.Server, ln net.Listener) error {
	if secured := s.certificates.HTTP(); secured != nil {
		return server.ServeTLS(ln, httpapi.TLSOptions{Config: secured, AllowPlaintext: s.cfg.PlaintextHTTP()})
	}
	return server.Serve(ln)
}

// kafka returns the security of a Kafka listener.
func (s *security) kafka(l config.KafkaListener) kafkaapi.Listener {
	secured, plaintext := s.cfg.KafkaTLS(l)
	listener := kafkaapi.Listener{Name: l.Name, AllowPlaintext: plaintext, Methods: l.Methods()}
	if secured {
		listener.TLS = s.certificates.Kafka(l.Name)
	}
	return listener
}

// warn logs the ways in which the broker is exposed, and certificates that do not match its addresses.
func (s *security) warn(ln net.Listener, kafka []kafkaPort, advertise string, peers broker.PeerOptions) {
	exposed := func(ln net.Listener) bool { return ln != nil && !ln.Addr().(*net.TCPAddr).IP.IsLoopback() }
	clients := exposed(ln)
	for _, p := range kafka {
		if p.Name == "" {
			clients = clients || exposed(p.ln)
		} else {
			s.warnOfListener(p.KafkaListener, exposed(p.ln))
		}
	}
	for _, message := range exposures(s.cfg, clients, exposed(peers.Listener)) {
		s.logger.Warn(message)
	}
	peerHost, _, _ := net.SplitHostPort(peers.Address) // empty without a peer port
	if u, err := url.Parse(advertise); err == nil {
		if err := s.certificates.CheckHosts(u.Hostname(), peerHost); err != nil {
			s.logger.Warn("a certificate does not name the advertised address; reissue it, or set --advertise "+
				"and --advertise-peer", "error", err)
		}
	}
}

// warnOfListener is warn for a named Kafka listener.
func (s *security) warnOfListener(l config.KafkaListener, exposed bool) {
	listener := s.kafka(l)
	switch {
	case exposed && s.cfg.Auth == broker.AuthOff:
		s.logger.Warn("a Kafka listener is open beyond loopback without authentication: anyone who can connect has "+
			"full access; set --auth", "listener", l.Name)
	case exposed && listener.TLS == nil && listener.Accepts("oauthbearer"):
		s.logger.Warn("a Kafka listener is open beyond loopback without TLS: tokens cross the network unencrypted; "+
			"enable TLS, or accept only SCRAM", "listener", l.Name)
	}
	if host, _, _ := net.SplitHostPort(l.Advertise); listener.TLS != nil {
		if err := s.certificates.CheckKafkaHost(l.Name, host); err != nil {
			s.logger.Warn("a certificate does not name the advertised address of a Kafka listener; reissue it, or set "+
				"the listener's tls-cert", "listener", l.Name, "error", err)
		}
	}
}

// exposures describes the risks of a configuration whose HTTP and peer ports may listen beyond loopback.
func exposures(cfg config.Config, http, peer bool) (warnings []string) {
	add := func(applies bool, message string) {
		if applies {
			warnings = append(warnings, message)
		}
	}
	add(http && cfg.Auth == broker.AuthOff,
		"listening beyond loopback without authentication: anyone who can connect has full access; set --auth")
	add(cfg.Auth == broker.AuthLog, "denials are logged but not enforced; set --auth=on when clients have migrated")
	add(http && cfg.Auth != broker.AuthOff && cfg.TLSCert == "",
		"listening beyond loopback without TLS: tokens cross the network unencrypted; set --tls-cert and --tls-key")
	add(peer && cfg.PeerCert == "" && (!http || cfg.Auth != broker.AuthOff),
		"the peer port has no TLS: anyone who can connect has full access; set --peer-cert, --peer-key and --peer-ca")
	add(cfg.TLSCert != "" && cfg.PlaintextHTTP() || cfg.PeerCert != "" && cfg.PlaintextPeers(),
		"accepting plaintext as well as TLS; remove --allow-plaintext when the migration is complete")
	return warnings
}
