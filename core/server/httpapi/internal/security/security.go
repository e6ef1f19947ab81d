// Package security handles the HTTP requests for identities, users, tokens, ACLs, quotas and secrets.
package security

import (
	"context"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// Handlers handles the requests of this package.
type Handlers struct{ Broker *broker.Security }

// responder sends the result of a call to the broker.
type responder struct{ to *wire.Response }

func reply(c *wire.Call) responder { return responder{&c.Response} }

// send sends v, or returns err.
func (r responder) send(v any, created bool, err error) error {
	switch {
	case err != nil:
		return err
	case v == nil:
		return r.to.NoContent()
	case created:
		return r.to.JSON(fasthttp.StatusCreated, v)
	}
	return r.to.JSON(fasthttp.StatusOK, v)
}

func (h Handlers) WhoAmI(c *wire.Call) error {
	who, err := h.Broker.WhoAmI(c.Ctx)
	return reply(c).send(who, false, err)
}

func (h Handlers) Check(c *wire.Call) error {
	var q api.AccessQuery
	if err := c.Body.Decode(c.Ctx, &q); err != nil {
		return err
	}
	decision, err := h.Broker.Check(c.Ctx, q)
	return reply(c).send(decision, false, err)
}

func (h Handlers) ListRoles(c *wire.Call) error {
	roles, err := h.Broker.Roles(c.Ctx)
	return reply(c).send(api.RoleList{Roles: roles}, false, err)
}

func (h Handlers) ListUsers(c *wire.Call) error {
	users, err := h.Broker.Users(c.Ctx)
	return reply(c).send(api.UserList{Users: users}, false, err)
}

func (h Handlers) PutUser(c *wire.Call) error {
	var spec api.UserSpec
	if err := decodeConfidential(c, &spec, "password"); err != nil {
		return err
	}
	return reply(c).send(h.Broker.PutUser(c.Ctx, c.Param(0), spec))
}

// decodeConfidential is decode with an error that does not quote the body.
func decodeConfidential(c *wire.Call, v any, field string) error {
	err := c.Body.Decode(c.Ctx, v)
	if errcode.Is(err, errcode.InvalidJSON) || errcode.Is(err, errcode.InvalidRequest) {
		return errcode.New(errcode.InvalidJSON, "the body must be a JSON object with one string field, %q", field)
	}
	return err
}

func (h Handlers) DeleteUser(c *wire.Call) error {
	return reply(c).send(nil, false, h.Broker.DeleteUser(c.Ctx, c.Param(0)))
}

func (h Handlers) ListTokens(c *wire.Call) error {
	tokens, err := h.Broker.Tokens(c.Ctx)
	return reply(c).send(api.TokenList{Tokens: tokens}, false, err)
}

func (h Handlers) CreateToken(c *wire.Call) error {
	var spec api.TokenSpec
	if err := c.Body.Decode(c.Ctx, &spec); err != nil {
		return err
	}
	token, err := h.Broker.CreateToken(c.Ctx, spec)
	return reply(c).send(token, true, err)
}

func (h Handlers) RevokeToken(c *wire.Call) error {
	return reply(c).send(nil, false, h.Broker.RevokeToken(c.Ctx, c.Param(0)))
}

func (h Handlers) ListACLs(c *wire.Call) error {
	args, list, parameter := c.HTTP.QueryArgs(), h.Broker.ACLs, "principal"
	if args.Has("applies_to") {
		list, parameter = h.Broker.ApplicableACLs, "applies_to"
	}
	if err := wire.CheckParameters(args, []string{parameter}); err != nil {
		return err
	}
	acls, err := list(c.Ctx, string(args.Peek(parameter)))
	return reply(c).send(api.ACLList{ACLs: wire.OrEmpty(acls)}, false, err)
}

func (h Handlers) AddACLs(c *wire.Call) error    { return changeACLs(c, h.Broker.AddACLs) }
func (h Handlers) DeleteACLs(c *wire.Call) error { return changeACLs(c, h.Broker.DeleteACLs) }

func changeACLs(c *wire.Call, change func(context.Context, []api.ACL) ([]api.ACL, error)) error {
	var list api.ACLList
	if err := c.Body.Decode(c.Ctx, &list); err != nil {
		return err
	}
	acls, err := change(c.Ctx, list.ACLs)
	return reply(c).send(api.ACLList{ACLs: acls}, false, err)
}

func (h Handlers) ListQuotas(c *wire.Call) error {
	quotas, err := h.Broker.Quotas(c.Ctx)
	return reply(c).send(api.QuotaList{Quotas: quotas}, false, err)
}

func (h Handlers) PutQuota(c *wire.Call) error {
	q := api.Quota{Principal: c.Param(0)}
	if err := c.Body.Decode(c.Ctx, &q.QuotaLimits); err != nil {
		return err
	}
	created, err := h.Broker.SetQuota(c.Ctx, q)
	return reply(c).send(q, created, err)
}

func (h Handlers) DeleteQuota(c *wire.Call) error {
	return reply(c).send(nil, false, h.Broker.DeleteQuota(c.Ctx, c.Param(0)))
}

func (h Handlers) ListSecrets(c *wire.Call) error {
	secrets, err := h.Broker.Secrets(c.Ctx)
	if err != nil {
		return err
	}
	encryption, err := h.Broker.SecretEncryption(c.Ctx)
	return reply(c).send(api.SecretList{Secrets: secrets, Encryption: encryption}, false, err)
}

func (h Handlers) PutSecret(c *wire.Call) error {
	var spec api.SecretSpec
	if err := decodeConfidential(c, &spec, "value"); err != nil {
		return err
	}
	return reply(c).send(h.Broker.PutSecret(c.Ctx, c.Param(0), spec))
}

func (h Handlers) DeleteSecret(c *wire.Call) error {
	return reply(c).send(nil, false, h.Broker.DeleteSecret(c.Ctx, c.Param(0)))
}
