package reassign

import (
	"slices"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
)

func TestOutages(t *testing.T) {
	image, at := metadata.NewImage(), time.Now()
	for _, b := range [][2]string{{"1", "a:1"}, {"2", "b:1"}, {"3", "b:1"}} {
		var err error
		at = at.Add(time.Second)
		command := metadata.RegisterBroker{ID: b[0], Incarnation: b[0], Peer: b[1], HTTP: b[1], Knows: metadata.KnownVersion}
		if image, _, err = metadata.Apply(image, metadata.Entry{At: at, Command: command}); err != nil {
			t.Fatal(err)
		}
	}
	o := Outages{Delay: time.Minute}
	want := func(what string, down []string, elapsed time.Duration, lost ...string) {
		t.Helper()
		if got := o.Observe(image, down, elapsed); !slices.Equal(got, lost) {
			t.Errorf("%s: %v are lost", what, got)
		}
	}
	want("a short outage", []string{"1"}, 40*time.Second)
	want("it is back", nil, time.Second)
	want("another short outage", []string{"1"}, 40*time.Second)
	want("without contact", []string{"1"}, 0)
	want("a long outage", []string{"1"}, 20*time.Second, "1")
	want("an older broker has its address", []string{"3"}, 0)
	want("a newer broker has its address", []string{"2"}, 0, "2")
	want("both are down", []string{"2", "3"}, 0)
	want("the broker that it replaced is back", []string{"3"}, 0, "3")
	o.Delay = 0
	want("turned off", []string{"1"}, time.Hour)
}
