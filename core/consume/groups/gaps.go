package groups

import (
	"github.com/wasmill/wasmill/core/consume/groupstate"
)

// TopicOffset is a committed offset with the id of the topic that it refers to.
type TopicOffset struct {
	Offset
	TopicID uint64
}

// KafkaOffsets returns the offsets that Kafka clients have committed in some topics and views, by group. It does not
// confirm that this broker still coordinates the groups.
func (c *Coordinator) KafkaOffsets(topics map[string]bool) (map[string][]TopicOffset, error) {
	if err := c.log.Load(); err != nil {
		return nil, err
	}
	groups := map[string]*groupstate.Group{}
	c.mu.Lock()
	for name, e := range c.groups {
		groups[name] = e.group
	}
	c.mu.Unlock()
	offsets := map[string][]TopicOffset{}
	for name, g := range groups {
		for p, d := range g.Details().All() {
			if topics[p.Topic] && d.CommittedMS != 0 {
				o := Offset{Partition: p, Offset: g.Committed().Get(p), Detail: d}
				offsets[name] = append(offsets[name], TopicOffset{o, g.Topics()[p.Topic].ID})
			}
		}
	}
	return offsets, nil
}

// StoreGaps stores the Detail.Gap of some results of KafkaOffsets.
func (c *Coordinator) StoreGaps(group string, offsets []TopicOffset) error {
	_, err := c.change(group, func(g *groupstate.Group, isNew bool) (*groupstate.Group, error) {
		if isNew {
			return nil, nil
		}
		for _, o := range offsets {
			if g.Topics()[o.Topic].ID == o.TopicID {
				g.SetGap(o.Partition, o.Offset.Offset, o.Detail.Gap)
			}
		}
		return g, nil
	})
	return err
}
