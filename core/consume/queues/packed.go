package queues

import (
	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
)

// Packed is Received.Records on their way to another broker. It takes a fraction of the time of their JSON form.
type Packed struct {
	Batch []byte `json:"batch"` // the records, in order
	Runs  []Run  `json:"runs"`
}

// Run describes the next records of a Packed, which have consecutive offsets.
type Run struct {
	First   queuestate.Receipt `json:"first"`
	Count   int32              `json:"count"` // see Delivery
	Records int                `json:"records"`
}

// Pack moves the received records into a.Packed, if one batch can hold them.
func (a *Answer) Pack() {
	var builder record.Builder
	var runs []Run
	for i := range a.Received.Records {
		d := &a.Received.Records[i]
		builder.Append(d.Record)
		if last := len(runs) - 1; last >= 0 && runs[last].at(runs[last].Records) == d.Receipt && runs[last].Count == d.Count {
			runs[last].Records++
		} else {
			runs = append(runs, Run{d.Receipt, d.Count, 1})
		}
	}
	if runs == nil || !builder.Holds(record.DefaultLimits()) {
		return
	}
	if batch, err := builder.Finish(nil); err == nil {
		a.Packed, a.Received.Records = &Packed{batch, runs}, nil
	}
}

// at returns the receipt of the run's record with an index.
func (r Run) at(i int) queuestate.Receipt {
	r.First.Offset += int64(i)
	return r.First
}

// Unpack reverses Pack.
func (a *Answer) Unpack() error {
	if a.Packed == nil {
		return nil
	}
	var records []record.Record
	for batch, err := range record.All(a.Packed.Batch) {
		if err == nil {
			records, err = new(record.Decoder).Decode(batch, nil)
		}
		if err != nil {
			return err
		}
	}
	all := make([]Delivery, 0, len(records))
	for _, run := range a.Packed.Runs {
		if run.Records > len(records)-len(all) {
			return errcode.New(errcode.CorruptMessage, "the response has fewer records than receipts")
		}
		for i := range run.Records {
			r := records[len(all)]
			r.OffsetDelta = 0
			all = append(all, Delivery{run.at(i), run.Count, r})
		}
	}
	a.Packed, a.Received.Records = nil, all
	return nil
}
