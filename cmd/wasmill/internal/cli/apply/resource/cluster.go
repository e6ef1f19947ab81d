package resource

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/env"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/schemas"
	"github.com/wasmill/wasmill/core/api"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// Cluster is a connection, and the live resources as they were when each kind was first listed. It is not safe for
// concurrent use.
type Cluster struct {
	*client.Client
	Env    *env.Env
	Caller api.Identity
	// Temporary marks the broker of a trial run. Its topics have one replica, and its derivations always run.
	Temporary bool
	// ShareQueues are the queues of share groups, which manifests do not declare. Listing the queues sets them.
	ShareQueues []api.Queue
	// Warn receives the broker's warnings about the resource that is being stored.
	Warn func(text string)

	security *client.Security
	registry *schemas.Registry
	live     map[string]map[string]Resource // by kind and key
	schemas  map[*Schema]registration
	roles    []api.Role
	requests *[]api.DeploymentChange // set during Collect
	brokers  int                     // that accept replicas; 0 until asked, -1 if the caller may not know
}

// Connect runs f with a connection to the cluster that a has chosen.
func Connect(ctx context.Context, a *env.Env, f func(*Cluster) error) error {
	return a.WithClient(func(connection *client.Client) error {
		c := &Cluster{
			Client: connection, Env: a, Warn: func(string) {}, security: client.NewSecurity(connection),
			live: map[string]map[string]Resource{}, schemas: map[*Schema]registration{},
		}
		caller, err := c.security.WhoAmI(ctx)
		if err != nil {
			return err
		}
		if c.registry, err = schemas.NewRegistry(a); err != nil {
			return err
		}
		defer c.registry.Close()
		c.Caller = *caller
		return f(c)
	})
}

// kindsByName is filled in init, because the functions in Kinds call Cluster.Live.
var kindsByName = map[string]*Kind{}

func init() {
	for _, k := range Kinds {
		kindsByName[k.Name] = k
	}
}

// KindOf returns the kind of a reference.
func KindOf(r Ref) *Kind { return kindsByName[r.Kind] }

// Live returns the resources of a kind by key. It never includes internal ones.
func (c *Cluster) Live(ctx context.Context, kind string) (map[string]Resource, error) {
	if known, ok := c.live[kind]; ok {
		return known, nil
	}
	list, err := kindsByName[kind].list(ctx, c)
	if err != nil {
		return nil, err
	}
	c.live[kind] = make(map[string]Resource, len(list))
	for _, r := range list {
		c.live[kind][r.Key()] = r
	}
	return c.live[kind], nil
}

// Forget drops what was read of the cluster.
func (c *Cluster) Forget() {
	c.live, c.schemas = map[string]map[string]Resource{}, map[*Schema]registration{}
}

// Collect runs f, and returns the changes of the flow that it asks for instead of making them.
func (c *Cluster) Collect(f func() error) (requests []api.DeploymentChange, _ error) {
	c.requests = &requests
	defer func() { c.requests = nil }()
	err := f()
	return requests, err
}

// collects takes a change during Collect. Otherwise it returns false, and the caller makes the change.
func (c *Cluster) collects(change api.DeploymentChange) bool {
	if c.requests != nil {
		*c.requests = append(*c.requests, change)
	}
	return c.requests != nil
}

// describeAll describes items concurrently. A nil result is omitted.
func describeAll[T any](ctx context.Context, items []T, describe func(context.Context, T) (Resource, error)) ([]Resource, error) {
	const concurrency = 8
	found := make([]Resource, len(items))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(concurrency)
	for i, item := range items {
		g.Go(func() (err error) {
			found[i], err = describe(ctx, item)
			return err
		})
	}
	err := g.Wait()
	return slices.DeleteFunc(found, func(r Resource) bool { return r == nil }), err
}

// acceptingBrokers returns the number of brokers that accept replicas, or -1 if it is unknown.
func (c *Cluster) acceptingBrokers(ctx context.Context) (int, error) {
	if c.brokers != 0 {
		return c.brokers, nil
	}
	brokers, err := c.Brokers(ctx)
	switch {
	case c.Temporary || forbidden(err):
		c.brokers = -1
	case err != nil:
		return 0, err
	default:
		c.brokers = max(1, len(slices.DeleteFunc(brokers, func(b api.Broker) bool { return b.Draining })))
	}
	return c.brokers, nil
}

// ifVersion makes a change fail if the resource has changed since it was listed. Version 0 stands for a new resource.
func (c *Cluster) ifVersion(version uint64) []client.Condition {
	switch {
	case c.Temporary:
		return nil
	case version == 0:
		return []client.Condition{client.IfAbsent()}
	}
	return []client.Condition{client.IfVersion(version)}
}

func (c *Cluster) warnAll(warnings []string) {
	for _, text := range warnings {
		c.Warn(text)
	}
}

// stageFault matches the part of an error that is about one stage. Not all such errors have the index as a field.
var stageFault = regexp.MustCompile(`(?s)(?:^|: )(stage (\d+)[ :].*)$`)

// Refusal describes an error that is the broker's verdict on a request, and locates it in the entry. ok is false for
// other failures, such as a lost connection.
func Refusal(err error) (path, message string, ok bool) {
	if located, ok := errors.AsType[*PathError](err); ok {
		path = located.Path
	}
	if e, ok := errors.AsType[*client.Error](err); ok {
		if parts := stageFault.FindStringSubmatch(e.Detail); parts != nil {
			return "stages/" + parts[2], parts[1], !e.Retriable
		}
		return path, strings.TrimPrefix(e.Detail, "ACL 0: "), !e.Retriable
	}
	message, ok = registryRefusal(err)
	return path, message, ok
}
