package coordination

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/consume/groups"
	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/metadata"
)

// KafkaReader reports whether a running group of Kafka consumers reads a view, unless its offsets are known to be those of a
// topic. Such consumers keep their positions in memory, whereas the broker resets those of other readers.
func (svc *Groups) KafkaReader(ctx context.Context, view string, topic metadata.TopicID) (bool, error) {
	all, err := svc.Views(ctx)
	return slices.ContainsFunc(all, func(g groups.View) bool {
		known, reads := g.Topics[view]
		return reads && g.Count > 0 && g.Kind != groupstate.Native && known.ID != uint64(topic)
	}), err
}
