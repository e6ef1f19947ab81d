package pipeline

import (
	"bytes"
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/sdk/go/members"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/engine"
	"github.com/wasmill/wasmill/wasm/module"
)

// A module that declares fields gets frames in place of JSON values; see sdk/spec/fields-v1.md. They are made after the stage's
// Codec has decoded a value, and applied before it encodes one.

// planOf returns nil for a module that declares no fields.
func planOf(info module.Info) (*members.Plan, error) {
	if info.Declaration == "" {
		return nil, nil
	}
	return members.Declare(info.Declaration)
}

// DeclaredPaths returns the paths of the fields that the module with this hash declares, and whether it exports
// abi.ExportPlainOutputs. There are none if it cannot be loaded, which Compile reports.
func DeclaredPaths(ctx context.Context, e *engine.Engine, source ModuleSource, hash string) (paths [][]Key, plainOutputs bool) {
	info, _ := ModuleInfo(ctx, e, source, hash)
	if plan, _ := planOf(info); plan != nil {
		paths = plan.Paths()
	}
	return paths, slices.Contains(info.Exports, abi.ExportPlainOutputs)
}

// DeclaredMembers returns the top-level members to which a Codec may limit the values for the module with this hash. They match in
// any case. It returns nil if the module needs whole values.
func DeclaredMembers(ctx context.Context, e *engine.Engine, source ModuleSource, hash string) (names []string) {
	paths, plainOutputs := DeclaredPaths(ctx, e, source, hash)
	if plainOutputs {
		return nil
	}
	for _, keys := range paths {
		names = append(names, keys[0].Name)
	}
	return slices.Compact(names)
}

// framing is the state of a stage whose module declares fields.
type framing struct {
	frames  members.Frames
	first   int             // index in run.from of records[0]
	records []record.Record // the input of the current call

	// The rest is set only in a stage with a SchemaCodec.
	codec        SchemaCodec
	plainOutputs bool
	original     []byte // the encoded value of the record whose actions are being applied; nil for a timer
	edits        []edit // of that record
	taken        int    // of edits
	encoding     edit   // zero unless the codec is encoding it
	binary       binaryFraming
}

// edit is an output whose frame has changed the value.
type edit struct {
	made   *record.Record
	frames *members.Frames // nil if the value is already encoded
	source int             // in frames
	frame  []byte
}

// SchemaCodec is a Codec whose values can have more than their JSON shows.
type SchemaCodec interface {
	// CanBeUnset is members.Schemas.CanBeUnset for an encoded value. With plain, the output stays JSON.
	CanBeUnset(value []byte, path string, plain bool) bool
	// WritesJSON reports whether an output that is made from original is JSON, with or without a schema. original may be nil.
	WritesJSON(original []byte) bool
	// SetTracer provides the origins of the values that are encoded until Close.
	SetTracer(Tracer)
}

// Tracer describes the value that a Codec is encoding.
type Tracer interface {
	// Origins returns the fields of members.Origins, or nil unless the value was made from a frame.
	Origins() (of []int32, inputs int, _ error)
}

// open starts a stage. codec may be nil.
func (f *framing) open(codec Codec, plainOutputs bool) {
	if f.codec, _ = codec.(SchemaCodec); f.codec != nil {
		f.codec.SetTracer(f)
		f.frames.Schemas, f.plainOutputs = f, plainOutputs
		f.binary.codec, _ = codec.(BinaryCodec)
	}
}

func (f *framing) close() {
	f.reset(nil, false)
	f.binary.close()
	clear(f.edits[:cap(f.edits)])
	f.codec, f.frames.Schemas, f.original, f.edits = nil, nil, nil, f.edits[:0]
}

func (f *framing) CanBeUnset(path string) bool {
	return f.codec.CanBeUnset(f.original, path, f.plainOutputs)
}

func (f *framing) HoldsNonFinite() bool {
	if f.plainOutputs {
		return !f.codec.WritesJSON(nil)
	}
	return !f.codec.WritesJSON(f.original)
}

func (f *framing) Origins() (of []int32, inputs int, _ error) {
	if f.encoding.made == nil {
		return nil, 0, nil
	}
	origins, err := f.encoding.frames.Origins(f.encoding.source, f.encoding.frame, maxValueBytes)
	return origins.Of, origins.Inputs, err
}

// takeEdit returns the edit of an output, or a zero one. The outputs of a record must be taken in their order.
func (f *framing) takeEdit(made *record.Record) (e edit) {
	if f.taken < len(f.edits) && f.edits[f.taken].made == made {
		e = f.edits[f.taken]
		f.taken++
	}
	return e
}

// reset starts a call. plan is nil after the last one.
func (f *framing) reset(plan *members.Plan, hadSchema bool) {
	f.frames.Reset(plan)
	f.frames.NonFinite = hadSchema
	clear(f.records)
	f.records = f.records[:0]
}

// maxFramedBytes is maxCallBytes for frames. The values are read again after the call, and should still be in the CPU's cache.
const maxFramedBytes = 96 << 10

// frameFrom is decodeCall for a module that declares fields. Both the values and their frames count toward the size of a call.
func (r *run) frameFrom(a int) (int, error) {
	f, d := &r.out.framing, &r.out.decoding
	f.first = a
	f.reset(r.current.plan, r.current.hasSchemas)
	d.begin(a)
	keys, size := r.keyCodec(), 0
	for i := a; i < len(r.from.records) && size < maxFramedBytes; i++ {
		rec := &r.from.records[i]
		var frame []byte
		var err error
		if f.binary.codec != nil && keys == nil {
			frame = r.frameBinary(rec)
		}
		if frame == nil {
			if d.codec != nil {
				if rec, err = r.decodeRecord(i, keys); err != nil {
					return i - a, r.noteAbort(err)
				}
			}
			if frame, err = f.frames.Read(rec.Value); err != nil {
				return i - a, err
			}
		}
		size += abi.DescriptorSize + abi.RecordSize(rec, r.current.mask) + len(frame)
		f.records = appendRecord(f.records, rec)
		f.records[i-a].Value = frame
	}
	return len(f.records), nil
}

// unframe replaces the frames in the actions on record i with JSON, or fails the record and returns false. Afterward,
// abi.Action.Frame is false only for a value that the module has made itself.
func (r *run) unframe(i int, group []abi.Action) bool {
	f := &r.out.framing
	if r.call.Timer {
		f.first = i
		f.reset(r.current.plan, false)
		_, _ = f.frames.Read(nil) // it does not fail
		f.records = appendRecord(f.records, &r.from.records[i])
	}
	if f.codec != nil {
		if f.original, f.edits, f.taken = nil, f.edits[:0], 0; !r.call.Timer {
			f.original = r.from.records[i].Value
		}
		f.binary.hasJSON = false
	}
	given := &f.records[i-f.first]
	mayKeep := !slices.ContainsFunc(group, func(a abi.Action) bool { return a.Kind == abi.Keep })
	for k := range group {
		a := &group[k]
		if a.Record == nil {
			continue
		}
		same, err := r.applyFrame(i, a)
		if err != nil {
			r.failBy(i, cause{outcome: OutcomeFailed, message: r.current.pool.MaskSecrets("output: " + err.Error())}, true)
			return false
		}
		if a.Topic == "" {
			if mayKeep && same && differsOnlyInValue(a.Record, given) {
				*a = abi.Action{Kind: abi.Keep, Index: a.Index, Count: 1, Partition: abi.ByKey}
			}
			mayKeep = false // a kept record precedes the emitted ones
		}
	}
	return true
}

// applyFrame reports whether the value of an action on record i is unchanged.
func (r *run) applyFrame(i int, a *abi.Action) (same bool, err error) {
	f, made := &r.out.framing, a.Record
	e := edit{made, &f.frames, i - f.first, made.Value}
	var text []byte
	switch {
	case !a.Frame:
		same = sameBytes(made.Value, f.records[i-f.first].Value) // inherited
	case f.frames.IsBinary(e.source):
		text, same, err = r.writeBinary(&e)
	default:
		text, same, err = f.frames.Write(e.source, made.Value, maxValueBytes)
	}
	switch {
	case same:
		made.Value, a.Frame = r.jsonOf(i), true
	case a.Frame && err == nil:
		if f.codec != nil {
			f.edits = append(f.edits, e)
		}
		made.Value, err = r.keepEncoded(text)
	}
	return same, err
}

var maxValueBytes = abi.DefaultLimits().MaxRecordBytes

func differsOnlyInValue(a, b *record.Record) bool {
	equal := func(a, b []byte) bool { return bytes.Equal(a, b) && (a == nil) == (b == nil) }
	return equal(a.Key, b.Key) && a.Timestamp == b.Timestamp &&
		slices.EqualFunc(a.Headers, b.Headers, func(a, b record.RecordHeader) bool { return equal(a.Key, b.Key) && equal(a.Value, b.Value) })
}

// jsonOf returns the value from which the frame of record i was made.
func (r *run) jsonOf(i int) []byte {
	d := &r.out.decoding
	switch {
	case d.codec == nil:
		return r.from.records[i].Value
	case r.current.plainOutputs: // it stays JSON, and the next call reuses its memory
		return r.out.arena.Copy(d.records[i-d.first].Value)
	}
	return d.records[i-d.first].Value
}

// sameBytes reports whether two slices are the same memory, and not empty.
func sameBytes(a, b []byte) bool { return len(a) == len(b) && len(a) > 0 && &a[0] == &b[0] }
