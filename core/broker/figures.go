package broker

import (
	"context"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/stream/account"
	"github.com/wasmill/wasmill/core/stream/rollout"
)

// figures are the methods of Broker that feed the metrics. They have no caller and are not authorized, so a listener
// must not expose them; Security.AuthorizeMetrics protects the metrics as a whole.
type figures struct{ of *services }

// EachPartition calls visit for every partition that is to be served by this broker, for metrics. It may be
// called while the broker closes and afterwards; then it shows what there was.
func (f *figures) EachPartition(visit func(topic string, state api.PartitionState)) {
	f.of.topics.EachPartition(visit)
}

// EachComparison calls visit for every write pipeline whose candidate is compared, for metrics; likewise.
func (f *figures) EachComparison(visit func(topic string, found rollout.Comparison)) {
	f.of.topics.EachComparison(visit)
}

// Accounts returns what this broker has counted for each pipeline, view and derivation, for metrics.
func (f *figures) Accounts() []account.Entry {
	return f.of.transforms.Accounts.Entries()
}

// TableCopies returns this broker's copies of lookup tables by name, for metrics.
func (f *figures) TableCopies() map[string]api.TableCopy {
	return f.of.tables.Local()
}

// TierFigures are for metrics. ok is false for a broker without a tier store.
func (f *figures) TierFigures() (_ TierFigures, ok bool) {
	return f.of.tier.Figures(), f.of.tier.Objects != nil
}

// Knows reports whether there is a topic or a view of a name, for metrics.
func (f *figures) Knows(name string) bool {
	return f.of.topics.Knows(name)
}

// ClusterFigures asks no other broker.
func (f *figures) ClusterFigures() ClusterFigures {
	return f.of.cluster.ClusterFigures()
}

// TransactionFigures are for metrics.
func (f *figures) TransactionFigures() TransactionFigures {
	return f.of.transactions.TransactionFigures()
}

// CoordinatedGroups describes the groups that this broker coordinates, without their members, for metrics.
func (f *figures) CoordinatedGroups(ctx context.Context) []api.Group {
	return f.of.consumers.CoordinatedGroups(ctx)
}

// CoordinatedQueues describes the work queues that this broker coordinates, for metrics.
func (f *figures) CoordinatedQueues(ctx context.Context) []api.Queue {
	return f.of.queues.CoordinatedQueues(ctx)
}

// AllDerivations lists the derivations with their progress, for metrics.
func (f *figures) AllDerivations(ctx context.Context) ([]api.Derivation, error) {
	return f.of.derivations.Derivations(ctx)
}
