package metadata

import (
	"slices"
	"time"
)

// A rebuild cannot replace the events that the old version has written to a topic, but its stand-in has the events that the new
// version would have written. The rebuilds of the topic's readers therefore read the stand-in first, and then the topic from
// where the new version has taken over:
//
//	stand-in  [ recomputed events ]
//	topic     [ superseded events ][ new events ...
//	                               ↑ Backfill.Ends

// Backfill says where the copy of such a reader is. While it reads the stand-in, that is its Derivation.Topic.
type Backfill struct {
	Topic string `json:"topic"` // the source of the derivation
	// Ends has an offset for each partition. It is nil, and the copy does not run, until the writer's rebuild has finished.
	Ends []int64 `json:"ends,omitempty"`
}

// AwaitsBackfill reports whether d is a copy that waits for the rebuild of the writer of its source.
func (d *Derivation) AwaitsBackfill() bool { return d.Backfill != nil && d.Backfill.Ends == nil }

// Backfills reports whether d is a copy, or one of its steps, that reads a stand-in.
func (d *Derivation) Backfills() bool {
	return d.Backfill != nil && d.Declared().Topic != d.Backfill.Topic
}

// BackfillReaders returns the copies that wait for the recomputed events of a topic.
func (i *Image) BackfillReaders(topic string) (copies []*Derivation) {
	for _, d := range i.Derivations() {
		if c := d.Latest(); c.AwaitsBackfill() && c.Backfill.Topic == topic {
			copies = append(copies, c)
		}
	}
	return copies
}

// beginBackfills starts the copies that wait for the stand-ins of a finished copy. ends is as in AdvanceRebuild.
func (i *Image) beginBackfills(finished *Derivation, ends map[string][]int64) {
	for _, s := range finished.StandIns {
		for _, waiting := range i.BackfillReaders(s.Topic) {
			if s.Events && len(ends[s.Topic]) > 0 {
				c := *waiting
				c.Topic, c.Backfill = s.Name, &Backfill{Topic: s.Topic, Ends: ends[s.Topic]}
				i.putDerivation(&c)
			}
		}
	}
}

// cancelOrphans cancels the rebuilds that wait for events which no rebuild recomputes for them.
func (i *Image) cancelOrphans(at time.Time) {
	for _, d := range i.Derivations() {
		recomputes := func(writer *Derivation) bool {
			return writer.Rebuild != nil && !writer.Rebuild.Mixed &&
				slices.ContainsFunc(writer.Latest().StandIns, func(s StandIn) bool { return s.Events && s.Topic == d.Topic })
		}
		if d.Latest().AwaitsBackfill() && !slices.ContainsFunc(i.Derivations(), recomputes) {
			_, _ = CancelRebuild{Name: d.Name}.apply(i, at) // an earlier cancellation may have included it
		}
	}
}
