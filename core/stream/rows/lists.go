package rows

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// A head sends each partition its complete list of a row's results in one record, which has the row's key, timestamp and
// headers. A head could not send retractions instead: it does not know what the tail has accepted.
//
// A single tail gets every change, with its version. It can therefore serve a source that has a key in several partitions.

// The first byte of a list.
const (
	flagFinal     = 1 << iota // see change.final
	flagVersioned             // the version follows the id
)

// assign chooses the partition of each result.
func (r *run) assign(p *phase, changes []change) error {
	toAggregate := func(res *result) bool { return res.topic == "" && r.Output == "" }
	own := p.result.Own[:0] // collect has read it
	for i := range changes {
		for _, res := range changes[i].results {
			if toAggregate(&res) {
				own = append(own, pipeline.Emitted{Record: res.Record})
			}
		}
	}
	if err := r.Assign(r.ctx, own, r.position.Partitions); err != nil {
		return err
	}
	keys := r.OpenKeys(r.ctx)
	defer keys.Close()
	for i := range changes {
		for k := range changes[i].results {
			if res := &changes[i].results[k]; toAggregate(res) {
				res.shuffle, own = own[0].Partition, own[1:]
			} else if r.position.Partitions > 1 { // one tail gets all spellings of a key; see writer.keepPlaces
				value, err := r.valueOf(keys, res.Key)
				if err != nil {
					return err
				}
				res.shuffle = record.PartitionForKey(value.Text, r.position.Partitions)
			}
		}
	}
	return nil
}

// send writes a list to each partition that has or had results of a row.
func (r *run) send() {
	var partitions []int32
	for i := range r.rows {
		c := &r.rows[i]
		partitions = r.noteSent(c, partitions[:0])
		if r.position.Partitions == 1 && len(r.position.Reruns) == 0 { // the version is new
			partitions = append(partitions[:0], 0)
		}
		for _, partition := range partitions {
			list := c.row
			list.Value = r.encodeList(c, partition)
			if size := record.SizeAlone(&list); size > r.MaxListBytes {
				r.pause(c.source, fmt.Sprintf("the row's results have %d bytes, and at most %d can be repartitioned; "+
					"give it fewer or smaller results", size, r.MaxListBytes))
				return
			}
			r.out.Own = append(r.out.Own, pipeline.Emitted{Record: r.newRecord(&list), Source: c.source, Partition: partition})
			r.out.Raise(c.source, pipeline.OutcomeStored)
		}
	}
}

// noteSent stores the partitions of a row's results, unless a single tail gets each of its runs anyway. It appends them and the
// former ones to dst.
func (r *run) noteSent(c *change, dst []int32) []int32 {
	for _, res := range c.results {
		dst = append(dst, res.shuffle)
	}
	slices.Sort(dst)
	dst = slices.Compact(dst)
	e, from := r.store.entry(c), len(r.bytes)
	if r.position.Partitions > 1 || len(e.sections[sectionRow]) > 0 {
		for _, partition := range dst {
			r.bytes = protowire.AppendVarint(r.bytes, uint64(partition))
		}
	}
	for f := r.store.fields(e.sections[sectionSent]); f.more(); {
		dst = append(dst, int32(f.uint()))
	}
	e.set(sectionSent, r.keep(from))
	slices.Sort(dst)
	return slices.Compact(dst)
}

func (r *run) encodeList(c *change, partition int32) []byte {
	from := len(r.bytes)
	r.bytes = append(append(r.bytes, 0), c.origin.id[:]...)
	if c.final {
		r.bytes[from] |= flagFinal
	} else if r.position.Partitions == 1 {
		r.bytes[from] |= flagVersioned
		r.bytes = appendVersion(r.bytes, c.origin.version)
	}
	for _, res := range c.results {
		if res.shuffle == partition {
			r.bytes = appendRecord(appendInt(protowire.AppendString(r.bytes, res.topic), int64(res.partition)), res.Record)
		}
	}
	return r.keep(from)
}

// receive makes a change of each list that is not overtaken.
func (r *run) receive() error {
	p := &r.phases[0]
	p.reset()
	for i := range r.in.Records {
		if !r.takes(i) {
			continue
		}
		f := r.store.fields(r.in.Records[i].Value)
		flags, first := f.byte(), len(p.results)
		c := change{source: i, row: r.in.Records[i], origin: origin{id: f.id()}, final: flags&flagFinal != 0}
		if c.versioned = flags&flagVersioned != 0; c.versioned {
			c.origin.version = f.version()
		}
		for f.more() {
			topic, partition, rec := f.bytes(), f.int(), f.record()
			p.results = append(p.results, result{Record: r.newRecord(&rec), topic: string(topic), partition: int32(partition)})
		}
		c.results = slices.Clip(p.results[first:])
		r.rows = append(r.rows, c)
	}
	r.store.load(r.rows)
	admitted := r.rows[:0]
	for i := range r.rows {
		if c := &r.rows[i]; !c.versioned || r.admit(c) {
			admitted = append(admitted, *c)
		}
	}
	r.rows = admitted
	return r.store.err
}

// admit notes the next version of a row, unless a newer one has overtaken it. The records of one partition arrive in order.
func (r *run) admit(c *change) bool {
	e, next := r.store.entry(c), c.origin.version
	if f := r.store.fields(e.sections[sectionVersion]); f.more() {
		if last := f.version(); last.Partition != next.Partition && last.NewerThan(next) {
			return false
		}
	}
	from := len(r.bytes)
	r.bytes = appendVersion(r.bytes, next)
	e.set(sectionVersion, r.keep(from))
	return true
}
