package metadata

import (
	"testing"
	"time"
)

func TestTakeOverResumesOnlyWhatARecoveryHasHalted(t *testing.T) {
	image := NewImage()
	for id, c := range []Connector{
		{Name: "running"}, {Name: "paused", Paused: true}, {Name: "failed", Paused: true, Halted: "the endpoint refuses a record"},
	} {
		c.ID, c.Kind = uint64(id+1), "sink"
		Connectors{image}.put(&c)
	}
	recovered, at := Lineage{image}.Recovered(image), time.UnixMilli(5000).UTC()
	entry := Entry{At: at, Command: TakeOver{Copy: 7, Directory: "c-7"}}
	next, _, err := Apply(recovered, entry)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range (Connectors{next}).List() {
		if c.Paused != (c.Name != "running") {
			t.Errorf("%s: paused is %v", c.Name, c.Paused)
		}
	}
	if l := (Lineage{next}); l.Recoveries() != 2 || !l.Includes(Lineage{recovered}.Name()) || !l.TookOverAt("c-7").Equal(at) ||
		next.nextTopic <= recovered.nextTopic {
		t.Errorf("%d recoveries, ancestors %v, next topic %d", l.Recoveries(), l.Ancestors(), next.nextTopic)
	}
	if _, again, err := Apply(next, entry); err != nil || again.Changed {
		t.Errorf("a repetition returns %+v, %v", again, err)
	}
}
