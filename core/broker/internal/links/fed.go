package links

import (
	"context"

	"github.com/wasmill/wasmill/core/connect/link"
	"github.com/wasmill/wasmill/core/metadata"
)

// UnstoredFed is derive.FlowOptions.UnstoredFed.
func (s *Service) UnstoredFed(t *metadata.Topic, number int32) bool {
	if t.Link == nil && t.PromotedFrom == 0 {
		return false
	}
	state, err := s.Topics.Catalog.UserTopic(t.Name)
	if err != nil {
		return false
	}
	at, err := state.Place(number)
	return err == nil && at.Replica != nil && link.UnstoredFed(at.Replica)
}

// StoreFed is derive.FlowOptions.StoreFed. The link cannot do that after a promotion, or without its source.
func (s *Service) StoreFed(ctx context.Context, t *metadata.Topic) error {
	_, err := s.Topics.Changes.Propose(ctx, metadata.AlterTopic{Name: t.Name, Extended: true, Fed: true})
	return err
}
