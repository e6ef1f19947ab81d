package peerapi

import "github.com/wasmill/wasmill/core/api"

// DescribedTiers is Described, followed by the Tier of each partition.
type DescribedTiers struct{ Described }

func (m *DescribedTiers) code(c *coder) {
	m.Described.code(c)
	for i := range m.States {
		c.tier(&m.States[i].Tier)
	}
}

// MeasuredTiers is Measured, followed by the Tier of each partition.
type MeasuredTiers struct{ Measured }

func (m *MeasuredTiers) code(c *coder) {
	m.Measured.code(c)
	for i := range m.Partitions {
		c.tier(&m.Partitions[i].Tier)
	}
}

// tier takes one byte for a partition that is not tiered.
func (c *coder) tier(t *api.PartitionTier) {
	if c.bool(&t.Enabled); !t.Enabled {
		return
	}
	c.int64(&t.LocalStartOffset)
	c.int64(&t.RemoteEndOffset)
	c.int64(&t.RemoteBytes)
	c.int64(&t.UploadLagBytes)
	c.text(&t.Error)
}
