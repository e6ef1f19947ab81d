package peerapi

// Coordinate has a coordinator do something: the broker that leads a partition of an internal topic. What it is asked, and what
// it answers, is its own JSON, as in package coordinator.
type Coordinate struct {
	Partition
	Request []byte
}

func (m *Coordinate) code(c *coder) {
	m.Partition.code(c)
	c.bytes(&m.Request)
}

// Coordinated is what it answers.
type Coordinated struct{ Answer []byte }

func (m *Coordinated) code(c *coder) { c.bytes(&m.Answer) }
