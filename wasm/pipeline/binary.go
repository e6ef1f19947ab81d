package pipeline

import (
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/sdk/go/members"
)

// BinaryCodec is a SchemaCodec that converts between most values and their frames without JSON. The results equal those of the way
// through JSON, which a value takes if a method returns nil.
type BinaryCodec interface {
	// Frame adds a value to a series of frames, which has the same plan in all calls.
	Frame(frames *members.Frames, plan *members.Plan, value []byte) (frame []byte)
	// Splice returns a value that Frame has taken, with changes. The result is valid until the next call.
	Splice(value []byte, changes []members.Scalar) []byte
}

// maxDetours limits by how many the values that need JSON after all can outnumber the others. Beyond that, trying costs more
// than it saves, and the rest of the run uses JSON.
const maxDetours = 16

// binaryFraming is the state of a stage with a BinaryCodec. For a value that it has framed, decoding.records has the value itself.
type binaryFraming struct {
	codec   BinaryCodec // nil for any other stage
	detours int

	// The record whose actions are being applied, if one of them needs its JSON:
	hasJSON bool
	text    []byte
	frames  members.Frames
}

func (b *binaryFraming) close() {
	if b.frames.Reset(nil); cap(b.text) > maxFramedBytes {
		b.text = nil
	}
	b.codec, b.detours, b.frames.Schemas = nil, 0, nil
}

// frameBinary appends a record to the call and returns its frame, or returns nil.
func (r *run) frameBinary(rec *record.Record) []byte {
	f, d := &r.out.framing, &r.out.decoding
	if rec.Value == nil || f.binary.detours > maxDetours {
		return nil
	}
	frame := f.binary.codec.Frame(&f.frames, r.current.plan, rec.Value)
	if frame != nil {
		d.records = appendRecord(d.records, rec)
	}
	return frame
}

// writeBinary is members.Frames.Write for a value that frameBinary has taken. It updates the edit.
func (r *run) writeBinary(e *edit) (value []byte, same bool, err error) {
	f, b := &r.out.framing, &r.out.framing.binary
	if changes, ok := f.frames.Changes(e.source, e.frame); ok {
		if len(changes) > 0 {
			value = b.codec.Splice(f.original, changes)
		}
		if len(changes) == 0 || value != nil {
			e.frames, b.detours = nil, max(b.detours-1, 0)
			return value, value == nil, nil
		}
	}
	if !b.hasJSON {
		b.frames.Reset(r.current.plan)
		b.frames.NonFinite, b.frames.Schemas = f.frames.NonFinite, f
		if b.text, err = r.out.decoding.codec.Decode(b.text[:0], f.original); err == nil {
			_, err = b.frames.Read(b.text)
		}
		if err != nil {
			return nil, false, r.noteAbort(err)
		}
		b.hasJSON, b.detours = true, b.detours+1
	}
	e.frames, e.source = &b.frames, 0
	return b.frames.Write(0, e.frame, maxValueBytes)
}
