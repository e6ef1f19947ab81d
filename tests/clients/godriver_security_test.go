//go:build unix

package clients

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

var errNoMoreTokens = errors.New("no more tokens")

// authenticate applies the job's credentials.
func (d *goDriver) authenticate(o *client.Options) error {
	o.Token, o.Username, o.Password = d.Token, d.Username, d.Password
	if d.Tokens != nil {
		o.TokenSource = func(context.Context) (string, error) {
			if d.TokenCalls++; d.TokenCalls > len(d.Tokens) {
				return "", errNoMoreTokens
			}
			return d.Tokens[d.TokenCalls-1], nil
		}
	}
	if d.CAFile == "" {
		return nil
	}
	ca, err := os.ReadFile(d.CAFile)
	o.TLS = &tls.Config{RootCAs: x509.NewCertPool()}
	if o.TLS.RootCAs.AppendCertsFromPEM(ca); err != nil || d.CertFile == "" {
		return err
	}
	cert, err := tls.LoadX509KeyPair(d.CertFile, d.KeyFile)
	o.TLS.Certificates = []tls.Certificate{cert}
	return err
}

// got returns the result of a call. The driver turns the panic into the job's error.
func got[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func (d *goDriver) security(ctx context.Context) error {
	s := client.NewSecurity(d.c)
	switch d.Op {
	case "new":
		return nil
	case "whoami":
		id, err := s.WhoAmI(ctx)
		if err == nil {
			d.Outcomes = []string{id.Principal}
		}
		return err
	}
	acl := client.ACL{Principal: "User:u", Operation: "read", ResourceType: "topic", Name: "t"}
	got(s.PutUser(ctx, "u", "correct horse battery"))
	token := got(s.CreateToken(ctx, client.TokenSpec{Principal: "User:u", ExpiresInMS: 3_600_000}))
	got(s.CreateACLs(ctx, acl))
	got(s.PutQuota(ctx, "User:u", client.QuotaLimits{RequestsPerSecond: 7}))
	got(s.PutSecret(ctx, "s", "a secret value"))
	d.Outcomes = []string{got(s.Users(ctx))[0].Name}
	for _, t := range got(s.Tokens(ctx)) {
		if !t.ExpiresAt.IsZero() {
			d.Outcomes = append(d.Outcomes, t.Principal)
		}
	}
	d.Outcomes = append(d.Outcomes, got(s.ACLs(ctx, "User:u"))[0].Operation,
		fmt.Sprint(got(s.Quotas(ctx))[0].RequestsPerSecond), got(s.Secrets(ctx))[0].Name)
	for _, r := range got(s.Roles(ctx)) {
		if r.Name == "consumer" {
			d.Outcomes = append(d.Outcomes, r.Name)
		}
	}
	query := client.AccessQuery{Principal: "User:u", Operation: "read", ResourceType: "topic", Name: "t"}
	d.Outcomes = append(d.Outcomes, fmt.Sprint(got(s.Check(ctx, query)).Allowed))
	got(s.DeleteACLs(ctx, acl))
	return errors.Join(s.DeleteSecret(ctx, "s"), s.DeleteQuota(ctx, "User:u"), s.RevokeToken(ctx, token.ID),
		s.DeleteUser(ctx, "u"))
}
