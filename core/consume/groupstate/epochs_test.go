package groupstate

import "testing"

func TestEpochRecordsGolden(t *testing.T) {
	var with, without Group
	p := Partition{"a", 2}
	with.SetLeaderEpochs(map[Partition]int32{p: 7})
	groups := map[string]*Group{}
	for _, step := range []struct {
		from, to *Group
		value    string
	}{{&without, &with, `{"leader_epochs":[0,0,7]}`}, {&with, &without, ""}} {
		got := Changes("g", step.from, step.to)
		if len(got) != 1 || string(got[0].Key) != `["epochs","g","a"]` || string(got[0].Value) != step.value {
			t.Fatalf("the records are %q", got)
		}
		if err := Restore(groups, got[0]); err != nil || groups["g"].LeaderEpoch(p) != step.to.LeaderEpoch(p) {
			t.Errorf("restored %+v, %v", groups["g"], err)
		}
	}
}

func TestLogEpochGolden(t *testing.T) {
	var g Group
	p := Partition{"a", 2}
	g.setOffset(Offset{p, 5, Detail{CommittedMS: 9, LeaderEpoch: -1, LogEpoch: 4}})
	const want = `{"offset":5,"detail":{"committed_ms":9,"leader_epoch":-1,"log_epoch":4}}`
	got, groups := Changes("g", &Group{}, &g), map[string]*Group{}
	if len(got) != 1 || string(got[0].Value) != want {
		t.Fatalf("the records are %q", got)
	}
	if err := Restore(groups, got[0]); err != nil || groups["g"].LeaderEpoch(p) != 4 {
		t.Errorf("restored %+v, %v", groups["g"], err)
	}
}
