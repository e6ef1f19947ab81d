package access

import (
	"context"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/internal/security/auth"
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
	topic := TopicOf(subject).Name
	return v.SeesTopic(ctx, topic) || slices.ContainsFunc(v.Image().Views(), func(view *metadata.View) bool {
		return view.Topic == topic && v.Permits(ctx, auth.Read, auth.View.Named(view.Name))
	})
}
