package wasmilltest

import (
	"fmt"
	"slices"
)

// maxValueBytes is the broker's default limit for a record.
const maxValueBytes = 17 << 20

// frame returns the records as a typed transform gets them. An error is that with which a broker would fail a record.
func (r *Runner) frame(records []Record) ([]Record, error) {
	if r.plan == nil {
		return records, nil
	}
	r.frames.Reset(r.plan)
	framed := slices.Clone(records)
	for i := range framed {
		var err error
		if framed[i].Value, err = r.frames.Read(records[i].Value); err != nil {
			return nil, fmt.Errorf("record %d: %w", i, err)
		}
	}
	return framed, nil
}

// unframe replaces the frame in an action with the changed value. An action that changes nothing keeps or routes the record.
func (d *decoder) unframe(a *Action, flags byte) {
	value, same, err := d.frames.Write(a.Index, a.Record.Value, maxValueBytes)
	if a.Record.Value = slices.Clone(value); err != nil {
		d.fail("%w", &callFailed{fmt.Sprintf("record %d: output: %v", a.Index, err)})
	}
	switch {
	case !same || flags&^flagPartition != flagFrame|inheritKey|inheritHeader:
	case a.Topic != d.call.topic || a.Partition >= 0:
		a.Kind = Route
	case d.stayed <= a.Index:
		a.Kind = Keep
	}
}
