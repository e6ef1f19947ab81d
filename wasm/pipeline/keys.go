package pipeline

import "github.com/wasmill/wasmill/core/record"

// shownKeys is the input of a call whose keys StageSpec.DecodeKeys has replaced.
type shownKeys struct {
	first   int             // index in run.from of records[0]
	records []record.Record // nil if the module gets the keys as they are
}

// decodeKeys replaces the keys of the next call, which begins with record first of r.from.
func (r *run) decodeKeys(first int) (err error) {
	r.shown = shownKeys{first: first}
	if r.current.decodeKeys == nil {
		return nil
	}
	if r.shown.records, err = r.current.decodeKeys(r.ctx, r.in.Topic, r.call.Records); r.shown.records != nil {
		r.call.Records = r.shown.records
	}
	return err
}

// restoreKey returns the original key to a record that has inherited the shown key of record i. An equal key that the module has
// written is a new one.
func (r *run) restoreKey(i int, made *record.Record) {
	if r.shown.records == nil {
		return
	}
	if shown := r.shown.records[i-r.shown.first].Key; len(shown) > 0 && len(made.Key) == len(shown) && &made.Key[0] == &shown[0] {
		made.Key = r.from.records[i].Key
	}
}
