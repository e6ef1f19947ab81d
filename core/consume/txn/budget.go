package txn

import (
	"fmt"

	"github.com/wasmill/wasmill/core/consume/statebudget"
)

const (
	// Estimates of live heap memory, without names.
	idBytes          = 512
	participantBytes = 112
	// guaranteedParticipants is the number that a transaction accepts even if the budget is exhausted.
	guaranteedParticipants = 16
)

// UseBudget counts the transactional ids against a budget. Call it before the first request.
func (c *Coordinator) UseBudget(b *statebudget.Budget) { c.account = b.Account() }

// Unload frees the state if this broker has lost the leadership under which it read it.
func (c *Coordinator) Unload() { c.log.Unload() }

func stateSize(id string, s State) int64 {
	if s.Status == "" {
		return 0
	}
	size := idBytes + len(id)
	for _, p := range s.Participants {
		size += participantBytes + len(p.Topic) + len(p.Group)
	}
	return int64(size)
}

// admit refuses a change that does not fit into the budget. admitted is the growth of the current turn so far.
func (c *Coordinator) admit(id string, before, after State, admitted *int64) (err error) {
	growth := stateSize(id, after) - stateSize(id, before)
	switch {
	case growth <= 0:
	case before.Status == "":
		err = c.account.AdmitNew(fmt.Sprintf("init transactional id %q", id), *admitted+growth)
	case len(after.Participants) > guaranteedParticipants:
		err = c.account.AdmitGrowth(fmt.Sprintf("extend transaction %v", after.Current), *admitted+growth)
	}
	if err == nil {
		*admitted += growth
	}
	return err
}
