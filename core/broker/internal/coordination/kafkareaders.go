package coordination

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/consumergroup"
	"github.com/wasmill/wasmill/core/coordinator"
	"github.com/wasmill/wasmill/core/metadata"
)

// KafkaReader reports whether a running group of Kafka consumers reads a view, unless its offsets are known to be those of a
// topic. Such consumers keep their positions in memory, whereas the broker resets those of other readers.
func (svc *Groups) KafkaReader(ctx context.Context, view string, topic metadata.TopicID) (bool, error) {
	groups, err := svc.Views(ctx)
	return slices.ContainsFunc(groups, func(g coordinator.View) bool {
		known, reads := g.Topics[view]
		return reads && g.Count > 0 && g.Kind != consumergroup.Native && known.ID != uint64(topic)
	}), err
}
