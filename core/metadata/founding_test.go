package metadata

import (
	"slices"
	"testing"
)

func upgraded(c RegisterBroker) RegisterBroker {
	c.Knows = WatermarkVersion
	return c
}

// foundingCommands create the topic fresh on brokers 2, 3 and 4 of five.
func foundingCommands(agreed int) (commands []Command) {
	for _, id := range []string{"1", "2", "3", "4", "5"} {
		commands = append(commands, upgraded(join(id)))
	}
	return append(commands, AgreeVersion{Version: agreed},
		CreateTopic{Name: "fresh", Partitions: 1, Replication: 3, Replicas: [][]string{{"2", "3", "4"}}})
}

func TestFounders(t *testing.T) {
	topic := build(t, append(worldCommands(), foundingCommands(WatermarkVersion)...)...).Topic("fresh").ID
	replace := func(id string) Command { return upgraded(replacement(id)) }
	move := MoveReplicas{Topic: topic, Target: []string{"2", "3", "5"}}
	redirect := MoveReplicas{Topic: topic, Target: []string{"2", "3", "1"}}
	complete := CompleteMove{Topic: topic, Target: move.Target, Moved: 1}
	for name, tt := range map[string]struct {
		agreed   int
		commands []Command
		want     string // the brokers that bootstrap the group
	}{
		"new":                           {WatermarkVersion, nil, "234"},
		"moving":                        {WatermarkVersion, []Command{move}, "234"},
		"redirected":                    {WatermarkVersion, []Command{move, redirect, move}, "234"},
		"one replaced":                  {WatermarkVersion, []Command{replace("3")}, "24"},
		"two replaced":                  {WatermarkVersion, []Command{replace("3"), replace("4")}, "2"},
		"redirected, then replaced":     {WatermarkVersion, []Command{move, redirect, replace("2"), replace("5")}, "34"},
		"replaced, then redirected":     {WatermarkVersion, []Command{replace("2"), move, redirect}, "34"},
		"moved":                         {WatermarkVersion, []Command{replace("3"), move, complete, replace("2")}, ""},
		"replaced in an older format":   {StateVersion, []Command{replace("3")}, ""},
		"redirected in an older format": {StateVersion, []Command{move, redirect}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			image, err := DecodeImage(encode(t, build(t, slices.Concat(worldCommands(), foundingCommands(tt.agreed), tt.commands)...)))
			if err != nil {
				t.Fatal(err)
			}
			got := ""
			for _, b := range image.Brokers() {
				founders := image.Topic("fresh").Assignments[0].Founders(b.ID)
				if slices.Equal(founders, []string{"2", "3", "4"}) {
					got += b.ID
				} else if founders != nil {
					t.Errorf("broker %s bootstraps the group with %v", b.ID, founders)
				}
			}
			if got != tt.want {
				t.Errorf("the brokers %q bootstrap the group, want %q", got, tt.want)
			}
		})
	}
}

func TestFoundingGolden(t *testing.T) {
	checkLater(t, snapshotSeventh, "image-v7-founding.golden", append(foundingCommands(WatermarkVersion), upgraded(replacement("3")))...)
}
