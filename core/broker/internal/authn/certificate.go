package authn

import (
	"cmp"
	"context"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"slices"

	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata"
)

// byCertificate uses the subject in the form of RFC 2253. Its "=" keeps it apart from user names.
func (a *Authenticator) byCertificate(ctx context.Context, c *x509.Certificate) (*auth.Identity, error) {
	id := &auth.Identity{Principal: auth.UserPrefix + subjectOf(c), Method: auth.MethodCertificate, Expires: c.NotAfter}
	if err := auth.CheckPrincipal(id.Principal); err != nil {
		return nil, failed("the client certificate's subject is not usable as a principal: %s", errcode.From(err).Detail)
	}
	if former := auth.UserPrefix + c.Subject.String(); former != id.Principal {
		id.Former = former
		a.reportFormer(ctx, id)
	}
	return id, nil
}

// attributeSET is one relative distinguished name. The suffix makes encoding/asn1 read it as a set.
type attributeSET []asn1.RawValue

// subjectOf returns every attribute of the subject in its order and grouping, or "" if the subject is malformed.
// pkix.Name.String does not: it keeps one common name and one serial number, and reorders and merges the rest.
func subjectOf(c *x509.Certificate) string {
	var sets []attributeSET
	if _, err := asn1.Unmarshal(c.RawSubject, &sets); err != nil {
		return ""
	}
	var subject pkix.RDNSequence
	attributes := c.Subject.Names // decoded, in the order of the certificate
	for _, set := range sets {
		if len(set) == 0 || len(set) > len(attributes) {
			return ""
		}
		subject, attributes = append(subject, attributes[:len(set)]), attributes[len(set):]
	}
	return subject.String()
}

// reportFormer warns of grants and quotas that name the former principal of a certificate, and so do not apply to it.
// The warning ends when the principal has ACLs and a quota of its own.
func (a *Authenticator) reportFormer(ctx context.Context, id *auth.Identity) {
	access := a.Image().Access()
	hasACLs := func(principal string) bool {
		_, found := slices.BinarySearchFunc(access.ACLs(), principal, func(acl metadata.ACL, principal string) int {
			return cmp.Compare(acl.Principal, principal)
		})
		return found
	}
	acls := hasACLs(id.Former) && !hasACLs(id.Principal)
	quota := access.Quota(id.Former) != nil && access.Quota(id.Principal) == nil
	if _, repeated := a.reported.get(id.Principal); repeated || !acls && !quota {
		return
	}
	a.reported.put(id.Principal, true)
	caller, _ := request.CallerOf(ctx)
	caller.Identity = id
	request.LogRefusal(request.CalledBy(ctx, caller), a.Logger,
		"grants or a quota name an inexact form of a certificate's subject and do not apply; set them for the principal",
		"inexact_principal", id.Former)
}
