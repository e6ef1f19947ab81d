package replica

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// lostWithTheLeader has a group carry out commands, cuts the leader off, and returns how many of them its successor lacks.
func lostWithTheLeader(t *testing.T, presumes bool) (lost int) {
	t.Helper()
	ms := startThree(t)
	if presumes {
		ms.network.Presume()
	}
	var acknowledged []string
	var leader *member
	for i := range 50 {
		command := fmt.Sprint("command-", i)
		wait(t, command, func() bool {
			leader = ms.leader()
			_, err := leader.r.Execute(t.Context(), Proposal{Op: "append", Extensions: []byte(command)})
			return err == nil
		})
		acknowledged = append(acknowledged, command)
	}
	ms.network.Cut(leader.id)
	ms.all = slices.DeleteFunc(ms.all, func(m *member) bool { return m == leader })
	have := strings.Split(ms.leader().machine.text(), ",") // it is ready: all that was committed is applied
	for _, command := range acknowledged {
		if !slices.Contains(have, command) {
			lost++
		}
	}
	return lost
}

// TestQuorumBeforeAcknowledgement: what is acknowledged outlasts the leader. A group whose leader does not wait for the
// others is found out.
func TestQuorumBeforeAcknowledgement(t *testing.T) {
	simulate(t, func(t *testing.T) {
		if lost := lostWithTheLeader(t, false); lost > 0 {
			t.Errorf("%d commands are gone", lost)
		}
	})
	simulate(t, func(t *testing.T) {
		if lostWithTheLeader(t, true) == 0 {
			t.Error("nothing is lost without a quorum: this test proves nothing")
		}
	})
}
