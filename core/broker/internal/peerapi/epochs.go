package peerapi

// LogEpoch identifies the history of a partition's log. Zero values mean unknown.
type LogEpoch struct {
	TopicID     uint64
	LeaderEpoch int32
}

func codeLogEpoch(c *coder, e *LogEpoch) {
	c.uint64(&e.TopicID)
	integer(c, &e.LeaderEpoch)
}

// FetchedEpochs is Fetched with one LogEpoch per partition.
type FetchedEpochs struct {
	Fetched
	Epochs []LogEpoch
}

func (m *FetchedEpochs) code(c *coder) {
	m.Fetched.code(c)
	list(c, &m.Epochs, codeLogEpoch)
}

// Validate asks the leader of a partition of a topic or view to run partition.ValidateOffset.
type Validate struct {
	Topic       string
	Number      int32
	LeaderEpoch int32
	Offset      int64
}

func (m *Validate) code(c *coder) {
	c.text(&m.Topic)
	integer(c, &m.Number)
	integer(c, &m.LeaderEpoch)
	c.int64(&m.Offset)
}

// Names implements Request.
func (m *Validate) Names(yield func(name string) bool) { yield(m.Topic) }

// Validated is the response to Validate: the current epoch, and the requested offset or the point of divergence.
type Validated struct {
	LogEpoch
	Offset int64
}

func (m *Validated) code(c *coder) {
	codeLogEpoch(c, &m.LogEpoch)
	c.int64(&m.Offset)
}
