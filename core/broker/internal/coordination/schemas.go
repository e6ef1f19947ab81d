package coordination

import (
	"context"
	"log/slog"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/schema/registry"
	"github.com/wasmill/wasmill/core/storage/partition"
)

// Schemas sends requests to the schema registry, whichever broker leads it.
type Schemas struct {
	coordinators[*registry.Registry, registry.Request, registry.Answer]
	memory *admission.Schemas
}

// NewSchemas creates the registry's coordinator and registers it with h.
func NewSchemas(h *Host, memory *admission.Schemas) *Schemas {
	svc := &Schemas{memory: memory}
	svc.topic = catalog.SchemasTopic
	svc.start = func(p *partition.Partition, _ *slog.Logger) *registry.Registry {
		r := registry.New(p)
		r.Recoveries, r.Memory = h.Recoveries, memory
		return r
	}
	svc.question = func(r *registry.Request) remote.Question {
		return remote.Question{Repeatable: r.Op == registry.Register || r.Op == registry.ReserveIDs || !r.Op.Changes()}
	}
	svc.register(h)
	return svc
}

// Ask carries out a request. The first successful change creates the topic.
func (svc *Schemas) Ask(ctx context.Context, r *registry.Request) (*registry.Answer, error) {
	t, _, err := svc.Catalog.Source(svc.topic)
	if err != nil { // only the newest metadata can tell that the registry is empty
		if err := svc.Fresh.Refresh(ctx); err != nil {
			return nil, err
		}
		t, err = svc.find(ctx)
	}
	if errcode.Is(err, errcode.UnknownTopicOrPartition) && svc.Meta.Image().Topic(svc.topic) == nil {
		answer, failed := registry.ServeEmpty(ctx, svc.memory, r)
		if failed == nil && r.TakesLease() { // the first leader waits for it
			answer.Leased = true
		}
		if failed != nil || answer.Refusal != nil || !r.Op.Changes() {
			return answer, failed
		}
		t, err = svc.create(ctx)
	}
	if errcode.Is(err, errcode.UnknownTopicOrPartition) {
		return nil, errcode.New(errcode.CoordinatorNotAvailable, "the schema registry is starting; retry")
	}
	if err != nil {
		return nil, err
	}
	return svc.ask(ctx, t, 0, r)
}

// create is open for a topic with one partition, as ids and references span all subjects.
func (svc *Schemas) create(ctx context.Context) (*catalog.TopicState, error) {
	config := map[string]string{"retention.ms": "-1", "segment.bytes": "16777216"}
	err := svc.Topics.Create(ctx, api.TopicSpec{Name: svc.topic, Partitions: 1, Config: config})
	if err != nil && !errcode.Is(err, errcode.TopicAlreadyExists) {
		return nil, err
	}
	return svc.find(ctx)
}
