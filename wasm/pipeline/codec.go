package pipeline

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/abi"
)

// Codec converts record values for one stage of one run. An error is a failure of the stage on that record, unless it
// is an *AbortError.
type Codec interface {
	// Decode appends the form of a value that the module gets.
	Decode(dst, value []byte) ([]byte, error)
	// Encode converts a value that the module made from original. The result is valid until the next call.
	Encode(made, original []byte) ([]byte, error)
	Close()
}

// keyCodec is a Codec that also converts keys.
type keyCodec interface {
	// NeedsKeys reports whether keys are decoded although the module does not ask for it.
	NeedsKeys() bool
	// DecodeKey is Decode for a key. It appends nothing for a key that the module gets as it is.
	DecodeKey(dst, key []byte) (_ []byte, decoded bool, err error)
	// EncodeKey is Encode for a key that was decoded.
	EncodeKey(made, original []byte) ([]byte, error)
}

// tombstoneCodec is a Codec that decodes the keys of tombstones, for a module that makes plain keys from their fields.
type tombstoneCodec interface {
	// DecodeTombstoneKey is keyCodec.DecodeKey. The module's keys are not encoded.
	DecodeTombstoneKey(dst, key []byte) (_ []byte, decoded bool, err error)
}

// indexingCodec is a Codec that can use what the codec of an earlier stage has learned about a value: its index. known is nil, or
// the index of the value or original. The returned index is nil, or that of the value or result; it is valid until the next call.
type indexingCodec interface {
	DecodeIndexed(dst, value []byte, known []int32) (_ []byte, index []int32, _ error)
	EncodeIndexed(made, original []byte, known []int32) (_ []byte, index []int32, _ error)
	// EncodeWhole is Encode for a value with all its fields, although Decode selects some.
	EncodeWhole(made, original []byte) ([]byte, error)
}

// convertingCodec is a Codec whose output has another format than its input. It also encodes the values that the module
// keeps, and those of timers, for which original is nil.
type convertingCodec interface{ Converts() }

// rewritingCodec is a Codec for values that can have content which their decoded form omits.
type rewritingCodec interface {
	// Rewrites reports whether a value that has been decoded must be encoded although the module has not changed it. That is never
	// so for a value with an index.
	Rewrites(value []byte) bool
	// Rewrite returns the value without that content, in the same format. The result is valid until the next call.
	Rewrite(value []byte) ([]byte, error)
}

// passingCodec is a Codec that leaves some values as they are. They are then not copied.
type passingCodec interface {
	// PassesInput reports whether Decode would append the value itself.
	PassesInput(value []byte) bool
	// PassesOutput reports whether Encode would return any value that was made from original.
	PassesOutput(original []byte) bool
}

// AbortError ends the run instead of failing one record, if a Codec or Input.Leave returns it.
type AbortError struct{ Err error }

func (e *AbortError) Error() string { return e.Err.Error() }
func (e *AbortError) Unwrap() error { return e.Err }

// Aborts reports whether an error is or wraps an AbortError.
func Aborts(err error) bool {
	_, found := errors.AsType[*AbortError](err)
	return found
}

// decoding is the state of a stage that has a Codec.
type decoding struct {
	codec   Codec           // nil for any other stage
	first   int             // index in run.from of records[0]
	records []record.Record // the input of the current call, with decoded values
	keyed   []bool          // for each record, whether its key is decoded; empty unless the codec converts keys
	values  []byte

	indexer  indexingCodec  // nil unless codec is one, and the stage is stateless
	passer   passingCodec   // nil unless codec is one
	rewriter rewritingCodec // nil unless codec is one
	converts bool           // codec is a convertingCodec
	actions  []abi.Action   // see convertKept
	kept     *record.Record // a copy that convertKept has emitted, until its value is rewritten
}

func (d *decoding) open(codec Codec, stateful bool) {
	_, d.converts = codec.(convertingCodec)
	d.passer, _ = codec.(passingCodec)
	d.rewriter, _ = codec.(rewritingCodec)
	if !stateful {
		d.indexer, _ = codec.(indexingCodec)
	}
	d.codec = codec
}

// noteAbort remembers err if it ends the run, and returns it.
func (r *run) noteAbort(err error) error {
	if err != nil && errors.As(err, new(*AbortError)) {
		r.aborted = err
	}
	return err
}

func (d *decoding) close() {
	d.codec.Close()
	clear(d.records[:cap(d.records)])
	clear(d.actions[:cap(d.actions)])
	if d.codec, d.indexer, d.passer, d.rewriter, d.converts, d.kept = nil, nil, nil, nil, false, nil; cap(d.values) > 4*maxCallBytes {
		d.values = nil
	}
}

// decodes reports whether the module of the current stage gets values from a Codec, or as frames.
func (r *run) decodes() bool { return r.out.decoding.codec != nil || r.call.Framed }

// decodedCalls is calls for a stage that decodes. Only the values of one call are decoded at a time.
func (r *run) decodedCalls() error {
	d := &r.out.decoding
	if d.indexer != nil {
		r.out.parses.begin(&r.from)
	}
	for a := 0; a < len(r.from.records) && r.aborted == nil; {
		first := a
		count, fault := r.decodeCall(first)
		if r.aborted != nil {
			break
		}
		if a += count; count > 0 {
			if err := r.process(first, a, false); err != nil {
				return err
			}
		}
		if fault != nil {
			r.fail(a, 0, fault.Error())
			a++
		}
	}
	return nil
}

// decodeCall returns the number of records in a call that begins at record a. An error is that of the record after them.
func (r *run) decodeCall(a int) (int, error) {
	if r.call.Framed {
		return r.frameFrom(a)
	}
	err := r.noteAbort(r.decodeFrom(a, math.MaxInt))
	return len(r.out.decoding.records), err
}

// decodeFrom decodes the records of a call that begins at record a, until the codec has appended maxDecoded bytes. An error is that
// of the record after them.
func (r *run) decodeFrom(a, maxDecoded int) error {
	d := &r.out.decoding
	d.begin(a)
	keys, size := r.keyCodec(), 0
	for i := a; i < len(r.from.records); i++ {
		rec, err := r.decodeRecord(i, keys)
		size += abi.DescriptorSize + abi.RecordSize(rec, r.current.mask|abi.FieldValue)
		if err != nil || i > a && (size > maxCallBytes || len(d.values) > maxDecoded) {
			d.records = d.records[:i-a]
			return err
		}
	}
	return nil
}

// begin starts a call at record a.
func (d *decoding) begin(a int) {
	d.first, d.records, d.values, d.keyed = a, d.records[:0], d.values[:0], d.keyed[:0]
}

// decodeRecord appends the stage's record i to the call. keys may be nil.
func (r *run) decodeRecord(i int, keys keyCodec) (*record.Record, error) {
	d := &r.out.decoding
	d.records = appendRecord(d.records, &r.from.records[i]) // converting it in place saves a copy
	rec := &d.records[i-d.first]
	err := d.decodeValue(&r.out.parses, i, rec)
	if err == nil && keys != nil {
		err = d.decodeKey(keys, rec)
	}
	return rec, err
}

// decodeValue converts the value of the stage's record i, or the key of a tombstone.
func (d *decoding) decodeValue(known *parses, i int, rec *record.Record) (err error) {
	start, values := len(d.values), d.values
	switch {
	case rec.Value == nil:
		return d.decodeTombstone(rec)
	case d.passer != nil && d.passer.PassesInput(rec.Value):
		return nil
	case d.indexer == nil:
		values, err = d.codec.Decode(values, rec.Value)
	default:
		var index []int32
		if values, index, err = d.indexer.DecodeIndexed(values, rec.Value, known.indexOf(i, rec.Value)); err == nil {
			known.keepIndex(i, rec.Value, index)
		}
	}
	if err == nil {
		d.values, rec.Value = values, values[start:len(values):len(values)]
	}
	return err
}

func (d *decoding) decodeTombstone(rec *record.Record) error {
	tombstones, ok := d.codec.(tombstoneCodec)
	if !ok {
		return nil
	}
	start := len(d.values)
	values, decoded, err := tombstones.DecodeTombstoneKey(d.values, rec.Key)
	if err == nil && decoded {
		d.values, rec.Key = values, values[start:len(values):len(values)]
	}
	return err
}

// keyCodec returns nil if the current stage gets keys as they are.
func (r *run) keyCodec() keyCodec {
	if keys, ok := r.out.decoding.codec.(keyCodec); ok && (r.current.decodedKeys || keys.NeedsKeys()) {
		return keys
	}
	return nil
}

func (d *decoding) decodeKey(keys keyCodec, rec *record.Record) error {
	start := len(d.values)
	values, decoded, err := keys.DecodeKey(d.values, rec.Key)
	if err != nil {
		return err
	}
	if d.keyed = append(d.keyed, decoded); decoded {
		d.values, rec.Key = values, values[start:len(values):len(values)]
	}
	return nil
}

// input returns records [a, b) of r.from as the module gets them.
func (r *run) input(a, b int) []record.Record {
	if f := &r.out.framing; r.call.Framed && !r.call.Timer {
		return f.records[a-f.first : b-f.first]
	}
	if d := &r.out.decoding; d.codec != nil && !r.call.Timer {
		return d.records[a-d.first : b-d.first]
	}
	if n := &r.out.narrowing; r.narrows() {
		return n.records[a-n.first : b-n.first]
	}
	return r.from.records[a:b]
}

// rewrites reports whether one of the records [a, b) of the stage has a value that must not leave it with the same bytes.
func (d *decoding) rewrites(known *parses, from *set, a, b int) bool {
	for i := a; i < b && d.rewriter != nil; i++ {
		value := from.records[i].Value
		if value != nil && (d.indexer == nil || known.indexOf(i, value) == nil) && d.rewriter.Rewrites(value) {
			return true
		}
	}
	return false
}

// convertKept returns the actions on record i. If the stage converts or rewrites the record, keeping it means emitting a
// copy, which comes first because it takes the input's offset.
func (r *run) convertKept(i int, group []abi.Action) []abi.Action {
	d := &r.out.decoding
	at := slices.IndexFunc(group, func(a abi.Action) bool { return a.Kind == abi.Keep })
	if at < 0 || r.from.records[i].Value == nil || !d.converts && !d.rewrites(&r.out.parses, &r.from, i, i+1) {
		return group
	}
	emit := abi.Action{Kind: abi.Emit, Partition: abi.ByKey}
	if d.converts {
		emit.Record = r.out.arena.Record(&d.records[i-d.first])
	} else {
		d.kept = r.out.arena.Record(&r.from.records[i])
		emit.Record = d.kept
	}
	d.actions = append(append(append(d.actions[:0], emit), group[:at]...), group[at+1:]...)
	return d.actions
}

// encodeKey replaces the key of a record that the module made from record i. An unchanged key keeps its bytes.
func (r *run) encodeKey(i int, made *record.Record) error {
	d := &r.out.decoding
	keys := r.keyCodec()
	if keys == nil || r.call.Timer || !d.keyed[i-d.first] || made.Key == nil {
		return nil
	}
	original := r.from.records[i].Key
	if bytes.Equal(made.Key, d.records[i-d.first].Key) {
		made.Key = original
		return nil
	}
	if r.current.plainOutputs {
		return nil
	}
	key, err := keys.EncodeKey(made.Key, original)
	if err != nil {
		return r.noteAbort(fmt.Errorf("output key: %w", err))
	}
	made.Key, err = r.keepEncoded(key)
	return err
}

// encode replaces the key and value of a record that the module made from record i. whole says that the module got a frame,
// but has made a value of its own.
func (r *run) encode(i int, made *record.Record, routed, whole bool) error {
	d := &r.out.decoding
	r.shown.restore(i, r.from.records[i].Key, made)
	if r.narrows() {
		return r.widen(i, made)
	}
	if d.codec == nil {
		return nil
	}
	if r.aborted != nil {
		return r.aborted
	}
	if made == d.kept {
		d.kept = nil
		return d.rewrite(r, made)
	}
	if routed || !r.current.plainKeys {
		if err := r.encodeKey(i, made); err != nil {
			return err
		}
	}
	if made.Value == nil {
		return nil
	}
	original, plain := r.from.records[i].Value, r.current.plainOutputs
	// A stage with plain outputs routes an input that it cannot process, which does not have the format of its results.
	// An edit can have the text of its input, if it has exchanged objects that differ only in their encoding.
	f := &r.out.framing
	edited := f.takeEdit(made)
	if edited.made != nil && edited.frames == nil {
		return nil
	}
	keepsBytes := !whole && (plain && routed || !plain && !d.converts && edited.made == nil)
	if keepsBytes && original != nil && bytes.Equal(made.Value, d.records[i-d.first].Value) {
		if made.Value = original; d.rewrites(&r.out.parses, &r.from, i, i+1) {
			return d.rewrite(r, made)
		}
		return nil
	}
	if plain || r.call.Timer { // the value is unrelated to the schema of an input
		if original = nil; !d.converts {
			return nil
		}
	}
	if d.passer != nil && len(d.values) == 0 && d.passer.PassesOutput(original) { // an inherited value may lie in d.values
		return nil
	}
	f.encoding = edited
	value, index, err := d.encodeValue(&r.out.parses, i, made.Value, original, whole)
	if f.encoding = (edit{}); err != nil {
		return r.noteAbort(fmt.Errorf("output: %w", err))
	}
	if made.Value, err = r.keepEncoded(value); err == nil && !r.last {
		r.out.parses.keepIndex(i, made.Value, index)
	}
	return err
}

// rewrite replaces the value of an output that has the bytes of its input.
func (d *decoding) rewrite(r *run, made *record.Record) error {
	value, err := d.rewriter.Rewrite(made.Value)
	if err != nil {
		return r.noteAbort(fmt.Errorf("output: %w", err))
	}
	made.Value, err = r.keepEncoded(value)
	return err
}

// encodeValue converts a value that the module made from the stage's record i. The index may be nil.
func (d *decoding) encodeValue(known *parses, i int, made, original []byte, whole bool) (value []byte, index []int32, err error) {
	if selecting, ok := d.codec.(indexingCodec); whole && ok {
		value, err = selecting.EncodeWhole(made, original)
		return value, nil, err
	}
	if d.indexer != nil {
		return d.indexer.EncodeIndexed(made, original, known.indexOf(i, original))
	}
	value, err = d.codec.Encode(made, original)
	return value, nil, err
}

// keepEncoded copies a result of the codec and counts it at once. Default values can make the results of one call far
// larger than the output of the module.
func (r *run) keepEncoded(data []byte) ([]byte, error) {
	data = r.out.arena.Copy(data)
	if err := r.hold(); err != nil {
		r.aborted = err
		return nil, err
	}
	return data, nil
}
