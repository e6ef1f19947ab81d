package metadata

import (
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
)

func replacement(id string) RegisterBroker {
	c := join(id)
	c.Incarnation, c.Replaces, c.Knows = "new", c.Incarnation, OperationsVersion
	return c
}

var spreadTopic = CreateTopic{Name: "spread", Partitions: 2, Replication: 2, Replicas: [][]string{{"1", "2"}, {"1", "3"}}}

func TestReplaceBroker(t *testing.T) {
	late, restarted, old := replacement("2"), replacement("2"), join("2")
	late.Incarnation, restarted.Replaces, restarted.Returns, old.Returns = "newer", "", true, true
	replaced := []Command{replacement("2")}
	runPlaceTests(t, append(append(worldCommands(), joinCommands(3)...), spreadTopic), []placeTest{
		{name: "its partitions are joined, not founded", command: replacement("2"), check: func(i *Image, r Result) bool {
			a := i.Topic("spread").Assignments
			return r.Broker.Generation == 1 && r.Broker.Incarnation == "new" && a[0].Moved == 1 && a[1].Moved == 0
		}},
		{name: "the only copy", command: replacement("1"), refused: errcode.BrokerInUse},
		{name: "retry", before: replaced, command: replacement("2"), same: true},
		{name: "restart", before: replaced, command: restarted, same: true},
		{name: "two replacements at once", before: replaced, command: late, refused: errcode.DuplicateBrokerRegistration},
		{name: "the old disk returns", before: replaced, command: old, refused: errcode.BrokerIDNotRegistered},
	})
}

func TestDrainAndShrink(t *testing.T) {
	three := []Command{AlterTopic{Name: "spread", Replication: 3}}
	command := DrainAndShrink{ID: "3", Topics: []string{"spread", "clean", "deleted"}}
	runPlaceTests(t, append(append(worldCommands(), joinCommands(3)...), spreadTopic), []placeTest{
		{name: "only factors that are too high", before: three, command: command, check: func(i *Image, _ Result) bool {
			return i.Broker("3").Draining && i.Topic("spread").Replication == 2 && i.Topic("clean").Replication == 1
		}},
		{name: "another topic needs the broker", before: three, command: DrainAndShrink{ID: "3"}, refused: errcode.BrokerInUse},
		{name: "retry", before: append(three, command), command: command, same: true},
	})
}

func TestReplacementGolden(t *testing.T) {
	if Needs(replacement("2")) != OperationsVersion || Needs(DrainAndShrink{}) != OperationsVersion {
		t.Error("older brokers would be sent commands that they do not know")
	}
	checkLater(t, snapshotFifth, "image-v5.golden", append(joinCommands(3), spreadTopic, replacement("2"))...)
}
