package auth

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
)

var updateTypes = flag.Bool("update", false, "add the names of the installed OpenSSL to attribute_types.txt")

func openssl(t *testing.T, input []byte, args ...string) string {
	t.Helper()
	if _, err := exec.LookPath("openssl"); err != nil {
		t.Skip("needs openssl")
	}
	cmd := exec.CommandContext(t.Context(), "openssl", args...)
	cmd.Stdin, cmd.Stderr = bytes.NewReader(input), t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	return string(out)
}

// spellings returns the principal of a certificate with a subject, and the subject as OpenSSL prints it.
func spellings(t *testing.T, subject pkix.RDNSequence) (principal, printed string) {
	t.Helper()
	raw, err := asn1.Marshal(subject)
	if err != nil {
		t.Fatal(err)
	}
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	c := &x509.Certificate{RawSubject: raw, NotAfter: time.Now()}
	der, err := x509.CreateCertificate(rand.Reader, c, c, key.Public(), key)
	if err == nil {
		c, err = x509.ParseCertificate(der)
	}
	if err != nil {
		t.Fatal(err)
	}
	var decoded pkix.RDNSequence
	attributes := c.Subject.Names
	for _, rdn := range subject {
		decoded, attributes = append(decoded, attributes[:len(rdn)]), attributes[len(rdn):]
	}
	out := openssl(t, der, "x509", "-inform", "DER", "-noout", "-subject", "-nameopt", "RFC2253")
	return UserPrefix + decoded.String(), UserPrefix + strings.TrimSuffix(strings.TrimPrefix(out, "subject="), "\n")
}

func verdictFor(principal, permission, named string) Verdict {
	acl := api.ACL{Principal: named, Permission: permission, Operation: "read", ResourceType: "topic", Pattern: Literal, Name: "t"}
	return NewPolicy([]api.ACL{acl}).Decide(&Identity{Principal: principal}, Read, Topic.Named("t"))
}

func TestAttributeTypes(t *testing.T) {
	// The list cuts off long identifiers, so OpenSSL encodes each name.
	config := "asn1=SEQUENCE:all\n[all]\n"
	for n, line := range strings.Split(openssl(t, nil, "list", "-objects"), "\n") {
		if name, _, ok := strings.Cut(line, " = "); ok && !strings.HasPrefix(line, "#") && strings.Contains(line, ".") {
			config += fmt.Sprintf("o%d=OID:%s\n", n, name)
		}
	}
	file := filepath.Join(t.TempDir(), "objects")
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	var oids []asn1.ObjectIdentifier
	if _, err := asn1.Unmarshal([]byte(openssl(t, nil, "asn1parse", "-genconf", file, "-noout", "-out", "-")), &oids); err != nil {
		t.Fatal(err)
	}
	var subject pkix.RDNSequence
	for _, oid := range slices.Backward(oids) {
		subject = append(subject, pkix.RelativeDistinguishedNameSET{{Type: oid, Value: "v"}})
	}
	_, printed := spellings(t, subject)
	attributes := strings.Split(strings.TrimPrefix(printed, UserPrefix), ",")
	if len(attributes) != len(oids) || len(oids) < 500 {
		t.Fatalf("%d attributes for %d types", len(attributes), len(oids))
	}
	lines := slices.Collect(strings.Lines(attributeTypeList))
	for n, attribute := range attributes {
		principal := UserPrefix + pkix.RDNSequence{subject[len(oids)-1-n]}.String()
		if *updateTypes {
			lines = append(lines, strings.TrimSuffix(attribute, "=v")+" "+oids[n].String()+"\n")
		} else if verdictFor(principal, Deny, UserPrefix+attribute) != Denied {
			t.Errorf("a denial of %s misses %s; for a new OpenSSL, run the test with -update", attribute, principal)
		}
	}
	if *updateTypes {
		slices.Sort(lines)
		if err := os.WriteFile("attribute_types.txt", []byte(strings.Join(slices.Compact(lines), "")), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func TestDenialInTheSpellingOfOpenSSL(t *testing.T) {
	var (
		cn      = asn1.ObjectIdentifier{2, 5, 4, 3}
		serial  = asn1.ObjectIdentifier{2, 5, 4, 5}
		unit    = asn1.ObjectIdentifier{2, 5, 4, 11}
		email   = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 9, 1}
		uid     = asn1.ObjectIdentifier{0, 9, 2342, 19200300, 100, 1, 1}
		unnamed = asn1.ObjectIdentifier{1, 3, 6, 1, 4, 1, 99999, 1}
	)
	encoded := func(tag int, text string) any { return asn1.RawValue{Tag: tag, Bytes: []byte(text)} }
	subjects := []pkix.RDNSequence{
		{{{Type: unit, Value: "a"}}, {{Type: unit, Value: "b"}}, {{Type: cn, Value: "c"}}},
		{{{Type: unit, Value: "b"}}, {{Type: unit, Value: "a"}}, {{Type: cn, Value: "c"}}},
		{{{Type: unit, Value: "a"}, {Type: unit, Value: "b"}}, {{Type: cn, Value: "c"}}},
		{{{Type: unit, Value: "a"}}, {{Type: uid, Value: "u"}, {Type: cn, Value: "c"}, {Type: serial, Value: "1"}}},
	}
	for _, oid := range []asn1.ObjectIdentifier{cn, email, unnamed} {
		for _, value := range []any{
			"", " ", "#", "#0C0161", "a", "A", " a ", `a,b+c"d\e<f>g;h=i#`, `\41`, `a\`, "a,CN=b", "Jürgen 李 🙂", "a\x7fb",
			encoded(asn1.TagIA5String, "ann@example.org"), encoded(asn1.TagT61String, "M\xfcller"),
			encoded(asn1.TagBMPString, "\x00Z\x00o\x00\xeb"), encoded(asn1.TagNumericString, "12 3"),
			encoded(asn1.TagUTF8String, "plain"), encoded(asn1.TagPrintableString, "*.a&b"),
		} {
			subjects = append(subjects, pkix.RDNSequence{{{Type: oid, Value: value}}})
		}
	}
	var principals, printed []string
	for _, subject := range subjects {
		principal, text := spellings(t, subject)
		principals, printed = append(principals, principal), append(printed, text)
	}
	for i, named := range printed {
		for j, principal := range principals {
			if denied := verdictFor(principal, Deny, named) == Denied; denied != (i == j) {
				t.Errorf("denial of %s for %s: %v", named, principal, denied)
			}
			if allowed := verdictFor(principal, Allow, named) == Allowed; allowed != (named == principal) {
				t.Errorf("grant to %s for %s: %v", named, principal, allowed)
			}
		}
	}
}

func FuzzSubjectKey(f *testing.F) {
	for _, seed := range []string{"", "ann", "=", "CN=a,", `CN=\`, `CN=\4`, "CN=#0", "CN=#0c0161+O=b", "oidc:CN=a"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, name string) {
		escaped := pkix.RDNSequence{{{Type: asn1.ObjectIdentifier{2, 5, 4, 3}, Value: name}}}.String()
		if key := subjectKey(UserPrefix + escaped); key != fmt.Sprintf("2.5.4.3=%q", string([]rune(name))) {
			t.Errorf("%s has the key %s", escaped, key)
		}
		if key := subjectKey(UserPrefix + name); key != "" && (!strings.Contains(name, "=") || strings.HasPrefix(name, "oidc:")) {
			t.Errorf("%s is no subject, and has the key %s", name, key)
		}
	})
}
