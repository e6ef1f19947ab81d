package access_test

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
)

var attributeTypes = map[string]asn1.ObjectIdentifier{
	"CN": {2, 5, 4, 3}, "SN": {2, 5, 4, 5}, "O": {2, 5, 4, 10}, "OU": {2, 5, 4, 11}, "DC": {0, 9, 2342, 19200300, 100, 1, 25},
}

// certificate returns a certificate whose subject is written as for OpenSSL, such as "O=x/OU=a+OU=b/CN=y".
func certificate(t *testing.T, subject string) *x509.Certificate {
	t.Helper()
	var sequence pkix.RDNSequence
	for part := range strings.SplitSeq(subject, "/") {
		var set pkix.RelativeDistinguishedNameSET
		for attribute := range strings.SplitSeq(part, "+") {
			kind, value, _ := strings.Cut(attribute, "=")
			set = append(set, pkix.AttributeTypeAndValue{Type: attributeTypes[kind], Value: value})
		}
		sequence = append(sequence, set)
	}
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	c := &x509.Certificate{RawSubject: ok(asn1.Marshal(sequence))(t), NotAfter: time.Now().AddDate(1, 0, 0)}
	return ok(x509.ParseCertificate(ok(x509.CreateCertificate(rand.Reader, c, c, key.Public(), key))(t)))(t)
}

func (s *secured) withSubject(subject string) context.Context {
	return s.with(broker.Credentials{Certificate: certificate(s.t, subject)})
}

func TestEachSubjectIsAnotherPrincipal(t *testing.T) {
	s := start(t, broker.AuthOn)
	directory := "DC=org/DC=example/OU=Users/CN=Ann"
	for subject, want := range map[string]string{
		"CN=Ann": "CN=Ann", "CN=Users/CN=Ann": "CN=Ann,CN=Users", "CN=Contractors/CN=Ann": "CN=Ann,CN=Contractors",
		"CN=/CN=Ann": "CN=Ann,CN=", "CN=Ann,CN=Users": `CN=Ann\,CN=Users`,
		"O=x/CN=Ann": "CN=Ann,O=x", "CN=Ann/O=x": "O=x,CN=Ann",
		"OU=a/OU=b/CN=Ann": "CN=Ann,OU=b,OU=a", "OU=a+OU=b/CN=Ann": "CN=Ann,OU=a+OU=b",
		"SN=1/SN=2": "SERIALNUMBER=2,SERIALNUMBER=1",
		directory:   certificate(t, directory).Subject.String(), // as in earlier releases
	} {
		if got := ok(s.Security().WhoAmI(s.withSubject(subject)))(t).Principal; got != "User:"+want {
			t.Errorf("%s is %s, want %s", subject, got, want)
		}
	}
}

func TestFormerPrincipalKeepsItsDenialsAndReportsItsGrants(t *testing.T) {
	s := start(t, broker.AuthOn)
	ok(s.Security().AddACLs(s.admin, append(acls("CN=Ann", "read topic raw", "deny read topic out"), acls("*", "read topic out")...)))(t)
	ann := s.withSubject("CN=Users/CN=Ann")
	s.withSubject("CN=Users/CN=Ann")
	if lines := s.log.lines("inexact form"); len(lines) != 1 || !strings.Contains(lines[0], `principal="User:CN=Ann,CN=Users"`) {
		t.Errorf("logged %q", lines)
	}
	if err := s.fetch(ann, "raw"); !denied(err) || !strings.Contains(err.Error(), "granted to User:CN=Ann, which") {
		t.Errorf("got %v", err)
	}
	s.want(errcode.TopicAuthorizationFailed, s.fetch(ann, "out"))
	s.check(s.fetch(s.withSubject("CN=Users/CN=Bob"), "out"))

	ok(s.Security().AddACLs(s.admin, acls("CN=Ann,CN=Users", "read topic raw")))(t)
	s.check(s.fetch(ann, "raw"))
	s.want(errcode.TopicAuthorizationFailed, s.fetch(s.withSubject("CN=Contractors/CN=Ann"), "raw"))

	ok(s.Security().SetQuota(s.admin, api.Quota{Principal: "User:CN=Eve"}))(t)
	if s.withSubject("CN=Users/CN=Eve"); len(s.log.lines(`inexact_principal="User:CN=Eve"`)) != 1 {
		t.Error("the quota of a former principal was not reported")
	}
}

func TestDenialOfASubjectInAnotherSpelling(t *testing.T) {
	s := start(t, broker.AuthOn)
	ok(s.Security().AddACLs(s.admin, append(acls(`CN=Zo\C3\AB,DC=example`, "deny read topic out"), acls("*", "read topic out")...)))(t)
	s.want(errcode.TopicAuthorizationFailed, s.fetch(s.withSubject("DC=example/CN=Zoë"), "out"))
	s.check(s.fetch(s.withSubject("DC=example/CN=Zoe"), "out"))
}
