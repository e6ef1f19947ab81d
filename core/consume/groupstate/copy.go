package groupstate

import "time"

// renewCopiesAfter is the age at which an unchanged copied offset is stored again, so that its group does not expire.
const renewCopiesAfter = 24 * time.Hour

// Copy stores offsets that the group has in another cluster. It never replaces an offset that was committed or reset
// here, and stores nothing while the group has members. It reports whether it left out an offset for these reasons. A
// local group of the same name would otherwise skip records.
func (g *Group) Copy(offsets []Offset, topics Topics, now time.Time) (moved bool) {
	if g.Size() > 0 {
		return true
	}
	var changed []Offset
	for _, o := range offsets {
		committed, has := g.offsets.Lookup(o.Partition)
		old := g.details.Get(o.Partition)
		switch {
		case has && !old.Copied, g.Unstable(o.Partition):
			moved = true
		case !has, committed != o.Offset, old.Metadata != o.Detail.Metadata,
			now.Sub(time.UnixMilli(old.CommittedMS)) > renewCopiesAfter:
			// The source's leader epoch means nothing here. Consumers that saw a higher one would wait for it forever.
			o.Detail.Copied, o.Detail.LeaderEpoch = true, -1
			changed = append(changed, o)
		}
	}
	if len(changed) > 0 {
		g.Store("", changed, topics, now)
	}
	return moved
}
