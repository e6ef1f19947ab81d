package access

import (
	"context"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata/flow"
)

// Deployments authorizes the lease of deployments. Each change of a deployment is authorized by itself.
type Deployments struct{ *Guard }

// deployable are the types of the resources that manifests declare.
var deployable = []auth.Type{
	auth.Topic, auth.Module, auth.Pipeline, auth.View, auth.Queue, auth.Derivation, auth.Link, auth.Sink, auth.Source,
	auth.Cluster, auth.Security,
}

// Begin requires a grant to create, change or delete any resource, because the lease delays the deployments of others.
func (d Deployments) Begin(ctx context.Context) error {
	if d.Off() {
		return nil
	}
	return d.require(ctx, auth.Alter, auth.Derivation.Named(auth.Wildcard), d.enforces(), func(id *auth.Identity) bool {
		for _, t := range deployable {
			for _, op := range []auth.Operation{auth.Create, auth.Alter, auth.AlterConfigs, auth.Delete} {
				if names, prefixes := d.Policy().Grants(id, op, t); t.Has(op) && len(names)+len(prefixes) > 0 {
					return true
				}
			}
		}
		return false
	})
}

// Own requires that the caller has the lease, or may alter the cluster.
func (d Deployments) Own(ctx context.Context, owner string) error {
	if d.Off() || auth.PrincipalOf(ctx) == owner {
		return nil
	}
	return d.Allow(ctx, auth.Alter, auth.TheCluster)
}

// Describes reports whether the caller may describe a step.
func (d Deployments) Describes(ctx context.Context, step flow.Node) bool {
	return d.Permits(ctx, auth.Describe, auth.Type(step.Kind).Named(step.Name))
}

// SeesAll is Visibility.SeesAll.
func (d Deployments) SeesAll(ctx context.Context) bool { return Visibility(d).SeesAll(ctx) }

// AlterTopic authorizes a change of a topic. Its size and its settings need different permissions.
func (t Transforms) AlterTopic(ctx context.Context, name string, change api.TopicChange) error {
	resizes := change.Partitions != 0 || change.Replication != 0
	if resizes {
		if err := t.Allow(ctx, auth.Alter, auth.Topic.Named(name)); err != nil {
			return err
		}
	}
	if len(change.Config) > 0 || !resizes {
		return t.Allow(ctx, auth.AlterConfigs, auth.Topic.Named(name))
	}
	return nil
}
