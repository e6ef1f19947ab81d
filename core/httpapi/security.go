package httpapi

import (
	"context"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
)

// securityCall is a request about identities, users, tokens, ACLs, quotas or secrets.
type securityCall struct {
	*call
	security *broker.Security
}

func securityRoutes() []*route {
	on := func(method, pattern string, handle func(securityCall) error) *route {
		return &route{method: method, pattern: pattern, handle: withOptional(func(c *call, b securedBroker) error {
			c.http.Response.Header.Set(fasthttp.HeaderCacheControl, "no-store")
			return handle(securityCall{c, b.Security()})
		})}
	}
	return []*route{
		on("GET", "/v1/auth/whoami", securityCall.whoAmI),
		on("POST", "/v1/auth/check", securityCall.check),
		on("GET", "/v1/roles", securityCall.listRoles),
		on("GET", "/v1/users", securityCall.listUsers),
		on("PUT", "/v1/users/{user}", securityCall.putUser),
		on("DELETE", "/v1/users/{user}", securityCall.deleteUser),
		on("GET", "/v1/tokens", securityCall.listTokens),
		on("POST", "/v1/tokens", securityCall.createToken),
		on("DELETE", "/v1/tokens/{token}", securityCall.revokeToken),
		on("GET", "/v1/acls", securityCall.listACLs),
		on("POST", "/v1/acls", securityCall.addACLs),
		on("POST", "/v1/acls/delete", securityCall.deleteACLs),
		on("GET", "/v1/quotas", securityCall.listQuotas),
		on("PUT", "/v1/quotas/{principal}", securityCall.putQuota),
		on("DELETE", "/v1/quotas/{principal}", securityCall.deleteQuota),
		on("GET", "/v1/secrets", securityCall.listSecrets),
		on("PUT", "/v1/secrets/{secret}", securityCall.putSecret),
		on("DELETE", "/v1/secrets/{secret}", securityCall.deleteSecret),
	}
}

// respond sends v, or returns err.
func (c securityCall) respond(v any, created bool, err error) error {
	switch {
	case err != nil:
		return err
	case v == nil:
		return c.noContent()
	case created:
		return c.answerJSON(fasthttp.StatusCreated, v)
	}
	return c.answerJSON(fasthttp.StatusOK, v)
}

func (c securityCall) whoAmI() error {
	who, err := c.security.WhoAmI(c.ctx)
	return c.respond(who, false, err)
}

func (c securityCall) check() error {
	var q api.AccessQuery
	if err := c.decode(&q); err != nil {
		return err
	}
	decision, err := c.security.Check(c.ctx, q)
	return c.respond(decision, false, err)
}

func (c securityCall) listRoles() error {
	roles, err := c.security.Roles(c.ctx)
	return c.respond(api.RoleList{Roles: roles}, false, err)
}

func (c securityCall) listUsers() error {
	users, err := c.security.Users(c.ctx)
	return c.respond(api.UserList{Users: users}, false, err)
}

func (c securityCall) putUser() error {
	var spec api.UserSpec
	if err := c.decodeConfidential(&spec, "password"); err != nil {
		return err
	}
	return c.respond(c.security.PutUser(c.ctx, c.param(0), spec))
}

// decodeConfidential is decode with an error that does not quote the body.
func (c securityCall) decodeConfidential(v any, field string) error {
	err := c.decode(v)
	if errcode.Is(err, errcode.InvalidJSON) || errcode.Is(err, errcode.InvalidRequest) {
		return errcode.New(errcode.InvalidJSON, "the body must be a JSON object with one string field, %q", field)
	}
	return err
}

func (c securityCall) deleteUser() error {
	return c.respond(nil, false, c.security.DeleteUser(c.ctx, c.param(0)))
}

func (c securityCall) listTokens() error {
	tokens, err := c.security.Tokens(c.ctx)
	return c.respond(api.TokenList{Tokens: tokens}, false, err)
}

func (c securityCall) createToken() error {
	var spec api.TokenSpec
	if err := c.decode(&spec); err != nil {
		return err
	}
	token, err := c.security.CreateToken(c.ctx, spec)
	return c.respond(token, true, err)
}

func (c securityCall) revokeToken() error {
	return c.respond(nil, false, c.security.RevokeToken(c.ctx, c.param(0)))
}

func (c securityCall) listACLs() error {
	if err := checkParameters(c.http.QueryArgs(), []string{"principal"}); err != nil {
		return err
	}
	acls, err := c.security.ACLs(c.ctx, string(c.http.QueryArgs().Peek("principal")))
	return c.respond(api.ACLList{ACLs: orEmpty(acls)}, false, err)
}

func (c securityCall) addACLs() error    { return c.changeACLs(c.security.AddACLs) }
func (c securityCall) deleteACLs() error { return c.changeACLs(c.security.DeleteACLs) }

func (c securityCall) changeACLs(change func(context.Context, []api.ACL) ([]api.ACL, error)) error {
	var list api.ACLList
	if err := c.decode(&list); err != nil {
		return err
	}
	acls, err := change(c.ctx, list.ACLs)
	return c.respond(api.ACLList{ACLs: acls}, false, err)
}

func (c securityCall) listQuotas() error {
	quotas, err := c.security.Quotas(c.ctx)
	return c.respond(api.QuotaList{Quotas: quotas}, false, err)
}

func (c securityCall) putQuota() error {
	q := api.Quota{Principal: c.param(0)}
	if err := c.decode(&q.QuotaLimits); err != nil {
		return err
	}
	created, err := c.security.SetQuota(c.ctx, q)
	return c.respond(q, created, err)
}

func (c securityCall) deleteQuota() error {
	return c.respond(nil, false, c.security.DeleteQuota(c.ctx, c.param(0)))
}

func (c securityCall) listSecrets() error {
	secrets, err := c.security.Secrets(c.ctx)
	return c.respond(api.SecretList{Secrets: secrets}, false, err)
}

func (c securityCall) putSecret() error {
	var spec api.SecretSpec
	if err := c.decodeConfidential(&spec, "value"); err != nil {
		return err
	}
	return c.respond(c.security.PutSecret(c.ctx, c.param(0), spec))
}

func (c securityCall) deleteSecret() error {
	return c.respond(nil, false, c.security.DeleteSecret(c.ctx, c.param(0)))
}
