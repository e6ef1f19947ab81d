package access_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/broker"
)

func TestOnePrincipalCannotFloodTheAuditLog(t *testing.T) {
	for _, mode := range []broker.AuthMode{broker.AuthOn, broker.AuthLog} {
		s := start(t, mode)
		guest, other := s.as("guest"), s.as("other")
		names := make([]string, 20_000)
		for n := range names {
			names[n] = fmt.Sprint("n", n)
		}
		began := time.Now()
		broker.NewTopology(s.Broker.Broker).Lookup(guest, names...)
		most := 1001 + int(20*time.Since(began).Seconds())
		if lines := len(s.log.lines("access denied")); lines < 1000 || lines > most {
			t.Errorf("%s: %d lines, want 1000 to %d", mode, lines, most)
		}
		if err := s.fetch(other, "raw"); len(s.log.lines("principal=User:other")) != 1 {
			t.Errorf("%s: the denial of another principal was not logged: %v", mode, err)
		}
		s.await(func() bool { // until the budget has room for another line
			_ = s.fetch(guest, "raw")
			return s.log.lines("suppressed=") != nil
		})
	}
}

func TestCommitFromOutsideAGroupIsAudited(t *testing.T) {
	s := start(t, broker.AuthOn)
	groups, operator := broker.NewGroupService(s.Broker.Broker), s.as("operator", "read group g", "read topic raw")
	reset := broker.OffsetCommit{Group: "g", By: broker.GroupMember{Generation: -1}, Offsets: []broker.GroupOffset{
		{Partition: broker.GroupPartition{Topic: "raw"}, Offset: 7}, {Partition: broker.GroupPartition{Topic: "out"}},
	}}
	began := time.Now()
	for range 30 {
		s.check(ok(groups.Commit(operator, reset))(t)[0])
	}
	lines, most := s.log.lines(`msg="consumer group reset" group=g partitions=1 offsets=[raw/0:7]`), 10+int(time.Since(began).Minutes())
	if len(lines) < 10 || len(lines) > most || !strings.HasSuffix(lines[0], "principal=User:operator audit=true\n") {
		t.Errorf("logged %q", lines)
	}
	caller, _ := broker.CallerOf(operator)
	if ok(groups.Commit(s.from("10.0.0.1:2", caller.Identity), reset))(t); len(s.log.lines("by=10.0.0.1:2")) != 2 {
		t.Errorf("another connection has the lines %q, want a denial and a reset", s.log.lines("by=10.0.0.1:2"))
	}
}
