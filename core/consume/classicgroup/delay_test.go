package classicgroup

import (
	"testing"
	"time"
)

func TestMembersGatherInTheFirstGeneration(t *testing.T) {
	var g Group
	add := func(member, instance string) {
		t.Helper()
		spec := Spec{Client: Client{Instance: instance}, Protocols: []Protocol{{Name: "range"}}}
		if _, err := g.Add(&Join{Spec: spec, Member: member, ProtocolType: ConsumerType, Delay: time.Second}); err != nil {
			t.Fatal(err)
		}
	}
	add("a", "")
	add("b", "static")
	add("c", "static")
	if !g.Gathering() || g.Generation != 0 {
		t.Fatalf("before the end of the delay: %+v", g.Head)
	}
	if removed := g.TimeOut(); len(removed) > 0 || g.Generation != 1 || g.Members.Len() != 2 {
		t.Fatalf("after the delay: %+v with %d members; removed %v", g.Head, g.Members.Len(), removed)
	}
	if add("d", ""); g.Gathering() {
		t.Error("a later rebalance is delayed")
	}
}
