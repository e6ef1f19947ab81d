package broker

import (
	"context"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/rollout"
)

// CreateTopic makes a topic; it takes records when the call returns.
func (b *Broker) CreateTopic(ctx context.Context, spec api.TopicSpec) (*api.Topic, error) {
	return b.topics.CreateTopic(ctx, spec)
}

// AlterTopic changes a topic's configuration or adds partitions.
func (b *Broker) AlterTopic(ctx context.Context, name string, change api.TopicChange) (*api.Topic, error) {
	return b.topics.AlterTopic(ctx, name, change)
}

// DeleteTopic deletes a topic and its records.
func (b *Broker) DeleteTopic(ctx context.Context, name string) error {
	return b.topics.DeleteTopic(ctx, name)
}

// DeleteRecords deletes the records of a partition before an offset, and returns the log start offset that there is
// then.
func (b *Broker) DeleteRecords(ctx context.Context, name string, number int32, before int64) (int64, error) {
	return b.topics.DeleteRecords(ctx, name, number, before)
}

// Topics describes all topics by name but the internal one, without the state of their partitions.
func (b *Broker) Topics(ctx context.Context) ([]api.Topic, error) {
	return b.topics.Topics(ctx)
}

// Topic describes a topic, or the one that a view shows, and the state of its partitions.
func (b *Broker) Topic(ctx context.Context, name string) (*api.Topic, error) {
	return b.topics.Topic(ctx, name)
}

// EachPartition calls visit for every partition that is to be served by this broker, for metrics. It may be
// called while the broker closes and afterwards; then it shows what there was.
func (b *Broker) EachPartition(visit func(topic string, state api.PartitionState)) {
	b.topics.EachPartition(visit)
}

// EachComparison calls visit for every write pipeline whose candidate is compared, for metrics; likewise.
func (b *Broker) EachComparison(visit func(topic string, found rollout.Comparison)) {
	b.topics.EachComparison(visit)
}

// Knows reports whether there is a topic or a view of a name, for metrics.
func (b *Broker) Knows(name string) bool {
	return b.topics.Knows(name)
}

// PutModule stores a module and gives it the name's next version; the same bytes as the newest
// version's get that version again. The module is compiled before it gets one, so that a version that
// exists also runs. created is whether there is a new version.
func (b *Broker) PutModule(ctx context.Context, name string, wasm []byte) (m *api.Module, created bool, err error) {
	return b.modules.PutModule(ctx, name, wasm)
}

// Modules lists the newest version of every module.
func (b *Broker) Modules(ctx context.Context) ([]api.Module, error) {
	return b.modules.Modules(ctx)
}

// Module describes one version; 0 is the newest.
func (b *Broker) Module(ctx context.Context, name string, version int) (*api.Module, error) {
	return b.modules.Module(ctx, name, version)
}

// ModuleVersions lists a module's versions, oldest first.
func (b *Broker) ModuleVersions(ctx context.Context, name string) ([]api.Module, error) {
	return b.modules.ModuleVersions(ctx, name)
}

// ModuleLogs returns what the versions of a module said on this broker, after the line with a number, oldest first. While
// there is nothing it waits, but not for longer than wait.
func (b *Broker) ModuleLogs(
	ctx context.Context, name string, after int64, wait time.Duration,
) ([]api.ModuleLogLine, error) {
	return b.modules.ModuleLogs(ctx, name, after, wait)
}

// ModuleBytes returns a version's bytes.
func (b *Broker) ModuleBytes(ctx context.Context, name string, version int) ([]byte, error) {
	return b.modules.ModuleBytes(ctx, name, version)
}

// DeleteModule deletes one version, or all of them with 0. Versions in use are refused. A version that is
// pushed between the look at the versions and their deletion may leave its file behind: it is used again
// when the same bytes are pushed.
func (b *Broker) DeleteModule(ctx context.Context, name string, version int) error {
	return b.modules.DeleteModule(ctx, name, version)
}

// DryRun runs a module on given records and returns every verdict. Nothing is written, nor is it seen in the module's log
// and metrics. Routes are shown whether or not their topics exist, except in a view, which has none.
func (b *Broker) DryRun(ctx context.Context, name string, version int, req DryRunRequest) (*DryRunResult, error) {
	return b.modules.DryRun(ctx, name, version, req)
}

// SetPipeline makes stages a topic's write pipeline. They are compiled, with their configuration,
// before the change is made: a pipeline that is refused leaves the old one in force. Requests that
// are under way finish with the version that they began with. expected is the version that it must
// have, 0 for none yet; nil takes any. created is whether there was none.
func (b *Broker) SetPipeline(
	ctx context.Context, topicName string, spec api.PipelineSpec, expected *uint64,
) (p *api.Pipeline, created bool, err error) {
	return b.transforms.SetPipeline(ctx, topicName, spec, expected)
}

// DeletePipeline takes a topic's write pipeline away; expected is as in SetPipeline.
func (b *Broker) DeletePipeline(ctx context.Context, topicName string, expected *uint64) error {
	return b.transforms.DeletePipeline(ctx, topicName, expected)
}

// PutView makes or replaces a view; expected and created are as in SetPipeline.
func (b *Broker) PutView(
	ctx context.Context, name string, spec api.ViewSpec, expected *uint64,
) (v *api.View, created bool, err error) {
	return b.transforms.PutView(ctx, name, spec, expected)
}

// Views lists the views by name.
func (b *Broker) Views(ctx context.Context) ([]api.View, error) {
	return b.transforms.Views(ctx)
}

// View describes a view.
func (b *Broker) View(ctx context.Context, name string) (*api.View, error) {
	return b.transforms.View(ctx, name)
}

// DeleteView deletes a view; its topic stays. expected is as in SetPipeline.
func (b *Broker) DeleteView(ctx context.Context, name string, expected *uint64) error {
	return b.transforms.DeleteView(ctx, name, expected)
}

// Pipeline describes a topic's write pipeline, and what it did at the brokers that can be reached.
func (b *Broker) Pipeline(ctx context.Context, topicName string) (*api.Pipeline, error) {
	return b.transforms.Pipeline(ctx, topicName)
}

// RollbackPipeline takes the candidate of a topic's write pipeline away. Without one it puts the stages that were replaced or
// deleted last in force again, as a new version; with a version, those of that one. They are checked as in SetPipeline, so
// nothing changes when one of their modules was deleted. p is nil when there were no stages: then the topic has no pipeline
// any more. expected and created are as in SetPipeline.
func (b *Broker) RollbackPipeline(
	ctx context.Context, topicName string, version int, expected *uint64,
) (p *api.Pipeline, created bool, err error) {
	return b.transforms.RollbackPipeline(ctx, topicName, version, expected)
}

// PromotePipeline puts the candidate of a topic's write pipeline in force, for all records. expected is as in SetPipeline.
func (b *Broker) PromotePipeline(ctx context.Context, topicName string, expected *uint64) (*api.Pipeline, error) {
	return b.transforms.PromotePipeline(ctx, topicName, expected)
}

// PutDerivation makes a derivation or changes its stages; expected and created are as in SetPipeline.
func (b *Broker) PutDerivation(
	ctx context.Context, name string, spec api.DerivationSpec, expected *uint64,
) (d *api.Derivation, created bool, err error) {
	return b.derivations.PutDerivation(ctx, name, spec, expected)
}

// AlterDerivation pauses a derivation or resumes it, or lets it begin anew somewhere: what it has derived stays, and is
// derived once more from there on. When it returns, the brokers that can be reached do as it says. expected is as in
// SetPipeline.
func (b *Broker) AlterDerivation(
	ctx context.Context, name string, change api.DerivationChange, expected *uint64,
) (*api.Derivation, error) {
	return b.derivations.AlterDerivation(ctx, name, change, expected)
}

// Derivations lists the derivations by name with their progress.
func (b *Broker) Derivations(ctx context.Context) ([]api.Derivation, error) {
	return b.derivations.Derivations(ctx)
}

// Derivation describes a derivation and its progress.
func (b *Broker) Derivation(ctx context.Context, name string) (*api.Derivation, error) {
	return b.derivations.Derivation(ctx, name)
}

// DeleteDerivation stops and forgets a derivation; what it wrote stays. expected is as in SetPipeline.
func (b *Broker) DeleteDerivation(ctx context.Context, name string, expected *uint64) error {
	return b.derivations.DeleteDerivation(ctx, name, expected)
}
