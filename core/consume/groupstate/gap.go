package groupstate

// Gap records that a partition has no visible record from a committed offset up to End. Most Kafka clients commit the
// offset after the last record that they have received, which can be far behind their position.
type Gap struct {
	End      int64  `json:"end"`            // exclusive; 0 if no gap is known
	LogEpoch int32  `json:"log_epoch"`      // the greatest leader epoch that a record before End can have
	View     uint64 `json:"view,omitempty"` // the version of the view that hides the records; 0 for a topic
}

// SetGap stores the gap that was found after an offset. It does nothing if the committed offset has since moved out of
// that range, or does not come from a Kafka client. A gap that ends at the offset removes the stored one.
func (g *Group) SetGap(p Partition, from int64, gap Gap) {
	d, committed := g.details.Get(p), g.offsets.Get(p)
	if d.CommittedMS != 0 && from <= committed && committed <= gap.End {
		d.Gap = gap.after(committed)
		g.setDetail(p, d)
	}
}

// gapAt returns the part of the stored gap that follows an offset. Clients repeat their commits, also after retention
// has removed the records in which the gap was found.
func (g *Group) gapAt(o Offset) Gap {
	if o.Offset < g.offsets.Get(o.Partition) {
		return Gap{}
	}
	return g.details.Get(o.Partition).Gap.after(o.Offset)
}

func (gap Gap) after(offset int64) Gap {
	if offset >= gap.End {
		return Gap{}
	}
	return gap
}
