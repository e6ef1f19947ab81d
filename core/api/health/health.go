// Package health holds the rules for what is a problem, with its cause and remedy. The broker serves the result as
// GET /v1/problems, which "wasmill status" and the console show.
//
// The rules read only the descriptions that the API returns to the caller, so a problem reveals nothing else.
package health

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/dustin/go-humanize"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
)

// ClusterKinds are the kinds of problems that brokers and storage have. FlowKinds are the others.
var (
	ClusterKinds = []api.ProblemKind{api.ProblemOfCluster, api.ProblemOfBroker, api.ProblemOfTopic, api.ProblemOfPartition, api.ProblemOfTierStore}
	FlowKinds    = []api.ProblemKind{
		api.ProblemOfDerivation, api.ProblemOfView, api.ProblemOfPipeline, api.ProblemOfTable, api.ProblemOfQueue,
		api.ProblemOfLink, api.ProblemOfSink, api.ProblemOfSource,
	}
)

// Source describes the resources that a caller may see. Its functions are called concurrently.
type Source struct {
	Broker      string // the broker that responds
	Ready       func(context.Context) error
	Cluster     func(context.Context) (*api.Cluster, error)          // nil if the caller may not describe it
	Encryption  func(context.Context) (*api.SecretEncryption, error) // likewise
	Topics      func(context.Context) ([]api.Topic, error)
	Topic       func(context.Context, string) (*api.Topic, error)
	Derivations func(context.Context) ([]api.Derivation, error)
	Views       func(context.Context) ([]api.View, error)
	Pipelines   func(context.Context) ([]api.Pipeline, error)
	Mistakes    func(context.Context) ([]api.FlowProblem, error)
	Tables      func(context.Context) ([]api.Table, error)
	Queues      func(context.Context) ([]api.Queue, error)
	Connectors  func(context.Context) ([]api.AnyConnector, error)
}

// check finds the problems of some kinds.
type check struct {
	subject string
	kinds   []api.ProblemKind
	run     func(*report, context.Context, Source) error
}

var checks = []check{
	{"brokers", ClusterKinds, (*report).checkCluster},
	{"secrets", []api.ProblemKind{api.ProblemOfBroker}, (*report).checkSecrets},
	{"topics", ClusterKinds, (*report).checkTopics},
	{"derivations", []api.ProblemKind{api.ProblemOfDerivation}, (*report).checkDerivations},
	{"views", []api.ProblemKind{api.ProblemOfView}, (*report).checkViews},
	{"tables", []api.ProblemKind{api.ProblemOfTable}, (*report).checkTables},
	{"pipelines", []api.ProblemKind{api.ProblemOfPipeline}, (*report).checkPipelines},
	{"stages", []api.ProblemKind{api.ProblemOfDerivation, api.ProblemOfView, api.ProblemOfPipeline}, (*report).checkMistakes},
	{"queues", []api.ProblemKind{api.ProblemOfQueue}, (*report).checkQueues},
	{"connectors", []api.ProblemKind{api.ProblemOfLink, api.ProblemOfSink, api.ProblemOfSource}, (*report).checkConnectors},
	{"erasures", []api.ProblemKind{api.ProblemOfTopic, api.ProblemOfDerivation}, (*report).checkErasures},
	{"readers", []api.ProblemKind{api.ProblemOfDerivation, api.ProblemOfSink, api.ProblemOfQueue}, (*report).checkReaders},
}

// Examine returns the problems of the given kinds, or of all kinds. Resources that cannot be listed are a problem with
// the condition unknown, which hides no other.
func Examine(ctx context.Context, s Source, kinds ...api.ProblemKind) ([]api.ResourceProblem, error) {
	known := slices.Concat(ClusterKinds, FlowKinds)
	for _, kind := range kinds {
		if !slices.Contains(known, kind) {
			return nil, errcode.New(errcode.InvalidRequest, "there is no kind %.64q; use some of %q", kind, known)
		}
	}
	wanted := func(kind api.ProblemKind) bool { return len(kinds) == 0 || slices.Contains(kinds, kind) }
	s.Cluster, s.Topics = once(ctx, s.Cluster), once(ctx, s.Topics)
	reports := make([]report, len(checks))
	var running sync.WaitGroup // each check can wait for a broker that does not respond
	for i, c := range checks {
		if !slices.ContainsFunc(c.kinds, wanted) {
			continue
		}
		running.Go(func() {
			r := &reports[i]
			err := c.run(r, ctx, s)
			*r = slices.DeleteFunc(*r, func(p problem) bool { return !wanted(p.Kind) })
			if err != nil {
				r.add(problem{
					Kind: api.ProblemOfBroker, Name: s.Broker, Condition: api.ConditionUnknown,
					Cause: "it cannot check the " + c.subject + ": " + errcode.From(err).Detail,
				})
			}
		})
	}
	running.Wait()
	return slices.Concat(reports...), ctx.Err()
}

// once shares one result between the checks.
func once[T any](ctx context.Context, get func(context.Context) (T, error)) func(context.Context) (T, error) {
	shared := sync.OnceValues(func() (T, error) { return get(ctx) })
	return func(context.Context) (T, error) { return shared() }
}

type problem = api.ResourceProblem

// report collects the problems of one check.
type report []problem

func (r *report) add(p problem) { *r = append(*r, p) }

// fail adds a problem that has the resource of subject and the condition failing.
func (r *report) fail(subject problem, cause, remedy string) {
	subject.Condition, subject.Cause, subject.Remedy = api.ConditionFailing, cause, remedy
	r.add(subject)
}

// warn is fail with the condition warning.
func (r *report) warn(subject problem, cause, remedy string) {
	subject.Condition, subject.Cause, subject.Remedy = api.ConditionWarning, cause, remedy
	r.add(subject)
}

func plural[T int | int64](n T, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%s %ss", humanize.Comma(int64(n)), noun)
}

// listed joins names in order, without duplicates.
func listed(names []string) string {
	return strings.Join(slices.Compact(slices.Sorted(slices.Values(names))), ", ")
}
