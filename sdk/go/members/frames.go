package members

import (
	"encoding/binary"
	"errors"
	"fmt"
)

const (
	maxFrameBytes = 32 << 20
	maxPlaces     = 1 << 20 // the selected values of one text, and the elements of one array in an output
	retainedBytes = 2 << 20 // per buffer, after Reset
)

var le = binary.LittleEndian

var (
	errNotJSON  = fmt.Errorf("the value is not valid JSON, or nested more than %d deep", maxDepth)
	errTooLarge = fmt.Errorf("the declared fields have more than %d values or %d bytes", maxPlaces, maxFrameBytes)
	errNoObject = errors.New("the value is not a JSON object; a stage needs decode=true for a value with a schema")
)

// place locates a selected value in its text. The places of a text are in its order, so those of the members or elements of
// place p are p+1, places[p+1].next and so on, until places[p].next.
type place struct {
	key, from, to int32 // key is the opening quote of a member's name
	next          int32
	at            int32 // in the frame; for the members of a typed object, see writer.slotOf
	node          int16
	hides         bool // undeclared members lie within it
	lacks         bool // it, or a field within it, fills and is missing or null
}

// source is a text that Frames has read.
type source struct {
	text, frame []byte
	from, to    int  // in Frames.places
	work        int  // of all writes; see maxWork
	located     bool // see writer.slotOf
	isBinary    bool // text is not JSON; the key of a place is then Scalar.ID, or its complement for null
}

// Frames converts a series of JSON values to frames, and applies changed frames to them. It is not safe for concurrent use.
type Frames struct {
	// NonFinite lets the strings "NaN", "Infinity" and "-Infinity" stand for numbers, as in values that had a schema.
	NonFinite bool
	// Schemas describes the value of the next Write. It is nil for plain JSON.
	Schemas Schemas

	plan    *Plan
	sources []source
	places  []place
	frames  []byte
	marks   marks
	reader  reader
	writer  writer
}

// Schemas has what a write needs to know about the schemas of its input and output. It is seldom asked.
type Schemas interface {
	// CanBeUnset reports whether a field of the input is unset if its JSON is missing or null. The path has the declared names,
	// separated by dots.
	CanBeUnset(path string) bool
	// HoldsNonFinite reports whether the output has NaN and infinity as numbers.
	HoldsNonFinite() bool
}

// marks tells which fields an object has had.
type marks struct {
	last  uint64
	nodes []uint64 // for each node, the latest object that had it
}

func (m *marks) newObject() uint64 {
	m.last++
	return m.last
}

// Reset begins a new series, for a plan that may be nil. The earlier frames become invalid.
func (f *Frames) Reset(plan *Plan) {
	const placeBytes = 24
	clear(f.sources)
	f.plan, f.sources = plan, f.sources[:0]
	f.places, f.frames = emptied(f.places, placeBytes), emptied(f.frames, 1)
	f.reader = reader{slots: emptied(f.reader.slots, 1), name: emptied(f.reader.name, 1)}
	f.writer.reset()
	if plan != nil && len(f.marks.nodes) < len(plan.nodes) {
		f.marks.nodes = make([]uint64, len(plan.nodes))
	}
}

func emptied[T any](s []T, elementBytes int) []T {
	if cap(s)*elementBytes > retainedBytes {
		return nil
	}
	return s[:0]
}

// Read adds a value to the series, unless it fails, and returns its frame. That is nil for a nil text. The text must be smaller
// than 2 GiB, and stay unchanged until Reset.
func (f *Frames) Read(text []byte) ([]byte, error) {
	if text == nil {
		f.sources = append(f.sources, source{})
		return nil, nil
	}
	r := &f.reader
	r.Frames, r.text, r.err, r.first, r.start = f, text, nil, len(f.places), len(f.frames)
	if err := r.read(); err != nil {
		f.places, f.frames = f.places[:r.first], f.frames[:r.start]
		return nil, err
	}
	return r.addSource(text, false), nil
}

// addSource completes the current value, and returns its frame.
func (r *reader) addSource(text []byte, isBinary bool) []byte {
	frame := r.frames[r.start:len(r.frames):len(r.frames)]
	r.sources = append(r.sources, source{})
	s := &r.sources[len(r.sources)-1]
	s.text, s.frame, s.from, s.to, s.isBinary = text, frame, r.first, len(r.places), isBinary
	return frame
}

// Write returns value i of the series with the changes in a frame, which is not trusted. The result has at most limit bytes. It
// is the value itself if same is true, and otherwise valid until the next call.
func (f *Frames) Write(i int, frame []byte, limit int) (text []byte, same bool, err error) {
	return f.writerOf(i).write(frame, limit)
}

func (f *Frames) writerOf(i int) *writer {
	w := &f.writer
	w.source = &f.sources[i]
	w.plan, w.marks, w.schemas, w.places = f.plan, &f.marks, f.Schemas, f.places[w.from:w.to]
	return w
}
