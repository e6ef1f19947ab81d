package queues

import (
	"fmt"
	"hash/fnv"

	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/errcode"
)

// SettingsVersion is a hash of the settings that a user can give a queue. It is never 0.
func SettingsVersion(c queuestate.Config) uint64 {
	h := fnv.New64a()
	fmt.Fprintf(h, "%q %d %d %q %d %q", c.Topic, c.LeaseMS, c.MaxDeliveries, c.DeadLetterTopic, c.MaxPending, c.DueHeader)
	return max(h.Sum64(), 1)
}

// checkExpected refuses a Put that would overwrite a change that its sender has not seen. q is nil if there is no queue.
func (r *Request) checkExpected(q *queuestate.Queue) error {
	var current uint64
	if q != nil {
		current = SettingsVersion(q.Config)
	}
	switch {
	case r.Expected == nil || *r.Expected == current:
		return nil
	case q == nil:
		return errcode.New(errcode.VersionConflict, "queue %q has been deleted; create it again if it is still needed", r.Queue)
	case *r.Expected == 0:
		return errcode.New(errcode.VersionConflict, "queue %q already exists; choose another name, or change its settings", r.Queue)
	}
	return errcode.New(errcode.VersionConflict, "the settings of queue %q have changed since they were read; read them again before retrying", r.Queue)
}
