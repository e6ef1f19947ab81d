package pipeline

import (
	"context"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/abi"
)

// shownKeys is the input of a call whose keys StageSpec.DecodeKeys has replaced.
type shownKeys struct {
	first   int             // index in run.from of records[0]
	records []record.Record // nil if the module gets the keys as they are
}

// decode replaces the keys of a call to a stage, which begins with record first of run.from.
func (k *shownKeys) decode(ctx context.Context, s *stage, topic string, call *abi.Input, first int) (err error) {
	*k = shownKeys{first: first}
	if s.decodeKeys == nil {
		return nil
	}
	if k.records, err = s.decodeKeys(ctx, topic, call.Records); k.records != nil {
		call.Records = k.records
	}
	return err
}

// restore returns the original key to a record that has inherited the shown key of record i. An equal key that the module has
// written is a new one.
func (k *shownKeys) restore(i int, original []byte, made *record.Record) {
	if k.records == nil {
		return
	}
	if sameBytes(made.Key, k.records[i-k.first].Key) {
		made.Key = original
	}
}
