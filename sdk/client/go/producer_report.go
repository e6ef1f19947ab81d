package client

// report calls back for every record of a delivered batch.
func (q *queue) report(b *openBatch, res *ProduceResult) {
	own := ProducedPartition{Partition: q.partition, BaseOffset: -1}
	for _, pp := range res.Partitions {
		if pp.Partition == q.partition {
			own = pp
			break
		}
	}
	t := &q.p.totals
	t.wireBytes.Add(int64(len(b.body)))
	t.kept.Add(int64(own.Count))
	t.dropped.Add(int64(len(res.Dropped)))
	t.rejected.Add(int64(len(res.Rejected)))
	t.routed.Add(int64(len(res.Routed)))
	plain := len(res.Dropped)+len(res.Rejected)+len(res.Routed) == 0 && own.BaseOffset >= 0
	r := Report{Topic: q.p.o.Topic, Partition: q.partition, Duplicate: own.Duplicate}
	fates := newFates(res)
	for i, done := range b.done {
		if plain {
			r.Offset = own.BaseOffset + int64(i)
		} else {
			fates.judge(&r, i, own)
		}
		if done != nil {
			done(r)
		}
	}
	for _, rejected := range res.Rejected {
		if i := rejected.Index; i >= 0 && i < b.count && b.callback(i) == nil {
			q.p.failures.add(invalidRecord(rejected.Message))
		}
	}
	q.release(b)
}

// fail reports every record of the batch as failed.
func (q *queue) fail(b *openBatch, err error) {
	q.p.totals.failed.Add(int64(b.count))
	for i := range b.count {
		if done := b.callback(i); done == nil {
			q.p.failures.add(err)
		} else {
			done(Report{Topic: q.p.o.Topic, Partition: q.partition, Outcome: Failed, Offset: -1, Err: err})
		}
	}
	q.release(b)
}

// callback returns the callback of a record, or nil.
func (b *openBatch) callback(index int) func(Report) {
	if index >= len(b.done) {
		return nil
	}
	return b.done[index]
}

func (q *queue) release(b *openBatch) {
	encoders.Put(b.encoder)
	q.p.memory.Release(b.weight)
	q.p.finish()
}

// fates finds a record's verdict by its index in the request. What an answer says about indexes that
// were never sent is of no consequence.
type fates struct {
	dropped  map[int]bool
	rejected map[int]RejectedRecord
	routed   map[int][]RoutedRecord
}

func newFates(res *ProduceResult) fates {
	f := fates{
		dropped:  make(map[int]bool, len(res.Dropped)),
		rejected: make(map[int]RejectedRecord, len(res.Rejected)),
		routed:   make(map[int][]RoutedRecord, len(res.Routed)),
	}
	for _, i := range res.Dropped {
		f.dropped[i] = true
	}
	for _, r := range res.Rejected {
		f.rejected[r.Index] = r
	}
	for _, r := range res.Routed {
		f.routed[r.Index] = append(f.routed[r.Index], r)
	}
	return f
}

// judge writes down what became of a record.
func (f fates) judge(r *Report, index int, own ProducedPartition) {
	r.Outcome, r.Offset, r.Rejected, r.Routed = Kept, -1, f.rejected[index], f.routed[index]
	_, rejected := f.rejected[index]
	switch {
	case rejected:
		r.Outcome = Rejected
	case len(r.Routed) > 0:
		r.Outcome = Routed
	case f.dropped[index]:
		r.Outcome = Dropped
	case own.BaseOffset >= 0:
		r.Offset = own.BaseOffset + int64(index)
	}
}
