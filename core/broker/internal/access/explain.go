package access

import (
	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/guard/auth"
)

// Explain evaluates a query for an identity, which may be nil.
func (g *Guard) Explain(id *auth.Identity, q api.AccessQuery) (*api.AccessDecision, error) {
	op, r, err := auth.ParseQuery(q)
	switch {
	case err != nil:
		return nil, err
	case g.Off():
		return &api.AccessDecision{Principal: auth.Anonymous, Allowed: true, Reason: "authentication is off"}, nil
	case id == nil:
		return &api.AccessDecision{Principal: auth.Anonymous, Reason: "the request has no valid credentials"}, nil
	case id.Principal == auth.Admin:
		return &api.AccessDecision{Principal: id.Principal, Allowed: true, Reason: "it is the superuser", Superuser: true}, nil
	}
	verdict := g.Decide(id, op, r)
	reason := map[auth.Verdict]string{
		auth.Unlisted: "no ACL allows it", auth.Allowed: "an ACL allows it", auth.Denied: "an ACL denies it",
	}[verdict]
	return &api.AccessDecision{Principal: id.Principal, Allowed: verdict == auth.Allowed, Reason: reason}, nil
}
