package derive

import (
	"fmt"

	"github.com/wasmill/wasmill/core/record/hopcount"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// Derivations that feed each other are refused when they are made, as far as their outputs and dead-letter topics say so.
// Where modules route records is only known when they do. So a record that a module routes to a topic that a derivation
// reads carries the number of such ways that it has come, in a header which modules cannot take away; after maxHops the
// next one is the failure of the stage on that record.
const (
	headerHops = hopcount.Routes
	maxHops    = hopcount.Max
)

// countHop makes the hops of a record that leaves the pipeline right.
func (s *segment) countHop(l *pipeline.Leaving) error {
	if l.Recalled {
		return nil
	}
	source := &s.source[l.Source]
	if l.Topic == "" || l.DeadLetter || !s.followed(l.Topic) {
		headerHops.Copy(l.Record, source)
	} else if hops := headerHops.Get(source) + 1; hops <= maxHops {
		headerHops.Set(l.Record, hops)
	} else {
		return fmt.Errorf("the record goes round: derivations have routed it to each other %d times (header %s), and now to %s again",
			maxHops, headerHops, l.Topic)
	}
	hopcount.Restore(l.Record, source)
	return nil
}

// followed reports whether a derivation reads a topic. It asks once for each topic of the segment, and not for each
// record.
func (s *segment) followed(topic string) bool {
	is, known := s.follows[topic]
	if !known {
		is = s.task.options.Topics.Followed(topic)
		s.follows[topic] = is
	}
	return is
}
