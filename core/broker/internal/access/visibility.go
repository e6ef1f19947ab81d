package access

import (
	"context"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata"
)

// Visibility tells what a response may reveal to its caller. Like Guard.Permits, it audits nothing.
type Visibility struct{ *Guard }

// TopicOf returns the topic whose ACLs govern a subject of the schema registry.
func TopicOf(subject string) auth.Resource {
	name, cut := strings.CutSuffix(subject, "-value")
	if !cut {
		name = strings.TrimSuffix(subject, "-key")
	}
	return auth.Topic.Named(name)
}

// SeesAll reports whether nothing is hidden from the caller.
func (v Visibility) SeesAll(ctx context.Context) bool {
	return !v.enforces() || auth.PrincipalOf(ctx) == auth.Admin
}

// SeesRecords reports whether the caller may read a topic.
func (v Visibility) SeesRecords(ctx context.Context, topic string) bool {
	return v.Permits(ctx, auth.Read, auth.Topic.Named(topic))
}

// SeesTopic reports whether the caller may describe a topic.
func (v Visibility) SeesTopic(ctx context.Context, topic string) bool {
	return v.Permits(ctx, auth.Describe, auth.Topic.Named(topic))
}

// SeesSubject reports whether the caller may describe the subject's topic, or read a view of it.
func (v Visibility) SeesSubject(ctx context.Context, subject string) bool {
	return !v.enforces() || v.HasSubject(ctx, subject)
}

// HasSubject is SeesSubject by the ACLs alone, also in log mode.
func (v Visibility) HasSubject(ctx context.Context, subject string) bool {
	id := request.IdentityOf(ctx)
	return id != nil && v.allowsSubject(id, subject)
}

func (g *Guard) allowsSubject(id *auth.Identity, subject string) bool {
	topic := TopicOf(subject)
	return g.allows(id, auth.Describe, topic) || slices.ContainsFunc(g.Image().Views(), func(view *metadata.View) bool {
		return view.Topic == topic.Name && g.allows(id, auth.Read, auth.View.Named(view.Name))
	})
}

// AllowSubject requires that the caller may see a subject of the schema registry, or one of the alternatives.
func (g *Guard) AllowSubject(ctx context.Context, subject string, alternatives ...string) error {
	if g.Off() {
		return nil
	}
	return g.require(ctx, auth.Describe, TopicOf(subject), g.enforces(), func(id *auth.Identity) bool {
		return g.allowsSubject(id, subject) ||
			slices.ContainsFunc(alternatives, func(other string) bool { return g.allowsSubject(id, other) })
	})
}
