package schema

import (
	"slices"
	"strings"
	"time"
)

// TypeHistory follows one position of a DataType, and all positions inside it, through the versions of a schema. The
// zero value has no version.
type TypeHistory struct {
	last    *DataType
	run     *typeRun
	wasText bool
	element *TypeHistory
	structs map[string]*structHistory // by DataType.Name
	sole    *structHistory            // the last struct that was not a branch of a union
}

// typeRun is a series of versions between which a type has changed only in ways that a registry can accept.
type typeRun struct {
	retyped bool
	latest  Kind
	units   []time.Duration // of the versions that are not deleted
}

// Retyped reports whether a compatible version has another type here.
func (t *DataType) Retyped() bool { return t.run != nil && t.run.retyped }

// HasOtherUnit reports whether a date or time has another unit in a compatible version that is not deleted.
func (t *DataType) HasOtherUnit() bool { return t.Unit != 0 && t.run != nil && len(t.run.units) > 1 }

// LatestKind returns the kind in the latest compatible version.
func (t *DataType) LatestKind() Kind {
	if t.run == nil {
		return t.Kind
	}
	return t.run.latest
}

// Add adds the next version, and links t to the history. t must not be read concurrently with a later Add.
func (h *TypeHistory) Add(t *DataType, deleted bool) { h.add(t, typeStep{deleted: deleted}) }

// typeStep describes the version that is being added.
type typeStep struct {
	deleted   bool
	anyChange bool // of the type is compatible at this position
}

func (s typeStep) allowing(anyChange bool) typeStep {
	return typeStep{s.deleted, s.anyChange || anyChange}
}

func (h *TypeHistory) add(t *DataType, step typeStep) {
	switch was := h.last; {
	case was == nil || !step.anyChange && was.families()&t.families() == 0:
		h.run = new(typeRun)
	case was.Kind != t.Kind || was.Precision != t.Precision || was.Scale != t.Scale:
		h.run.retyped = true
	}
	t.run, t.WasText, h.run.latest = h.run, h.wasText, t.Kind
	h.last, h.wasText = t, h.wasText || t.Kind == KindString || t.Kind == KindTime
	if t.Unit != 0 && !step.deleted && !slices.Contains(h.run.units, t.Unit) {
		h.run.units = append(h.run.units, t.Unit)
	}
	for _, part := range append([]*DataType{t}, t.Branches...) {
		switch {
		case part.Kind == KindStruct:
			h.structOf(part.Name, part == t).add(part, step)
		case part.Element != nil:
			if h.element == nil {
				h.element = new(TypeHistory)
			}
			h.element.add(part.Element, step.allowing(part != t))
		}
	}
}

// families returns a set of bits. Types without a common bit are incompatible in Avro and JSON Schema.
func (t *DataType) families() uint8 {
	const boolean, number, text, list, object = 1, 2, 4, 8, 16
	switch t.Kind {
	case KindAny:
		return boolean | number | text | list | object
	case KindBool:
		return boolean
	case KindInt32, KindInt64, KindFloat32, KindFloat64:
		return number
	case KindString, KindBytes:
		return text
	case KindList:
		return list
	case KindStruct, KindMap:
		return object
	default: // decimals, dates and times
		return number | text
	}
}

// structOf finds a branch of a union by its name. A sole struct continues the previous one under any name.
func (h *TypeHistory) structOf(name string, sole bool) *structHistory {
	s := h.structs[name]
	if s == nil && sole {
		s = h.sole
	}
	if s == nil {
		s = &structHistory{byName: map[string][]*fieldHistory{}}
	}
	if h.structs == nil {
		h.structs = map[string]*structHistory{}
	}
	h.structs[name] = s
	if sole {
		h.sole = s
	}
	return s
}

type structHistory struct {
	versions int
	fields   []*fieldHistory
	byName   map[string][]*fieldHistory // the fields that have had a name, which is in lower case
	bySlot   map[slot]*fieldHistory     // the Protobuf fields of the last version
}

type fieldHistory struct {
	types   TypeHistory
	parent  *structHistory
	rank    int      // in parent.fields
	names   []string // the latest first
	live    []string // the names in the versions that are not deleted
	last    Field
	version int // the last that has the field
}

func (s *structHistory) add(t *DataType, step typeStep) {
	s.versions++
	s.match(t.Fields, step)
	s.bySlot = map[slot]*fieldHistory{}
	for i := range t.Fields {
		f := &t.Fields[i]
		if f.history == nil {
			s.fields = append(s.fields, &fieldHistory{parent: s, rank: len(s.fields)})
			s.fields[len(s.fields)-1].continueAs(f, step)
		}
		if f.slot != (slot{}) {
			s.bySlot[f.slot] = f.history
		}
	}
	for _, f := range t.Fields {
		for _, alias := range f.Aliases {
			if !slices.ContainsFunc(s.byName[strings.ToLower(alias)], func(h *fieldHistory) bool { return slices.Contains(h.names, alias) }) {
				f.history.addName(alias, len(f.history.names))
			}
		}
	}
	for _, h := range s.fields {
		if h.version != s.versions {
			t.Removed = append(t.Removed, h.last)
		}
	}
}

// match links fields to those of earlier versions. A name takes precedence over an alias, but links no two Protobuf numbers.
func (s *structHistory) match(fields []Field, step typeStep) {
	for _, find := range []func(f *Field) *fieldHistory{
		func(f *Field) *fieldHistory { return s.unmatched(f, true, f.Name) },
		func(f *Field) *fieldHistory { return s.unmatched(f, true, f.Aliases...) },
		func(f *Field) *fieldHistory { return s.bySlot[f.slot] },
		func(f *Field) *fieldHistory { return s.unmatched(f, false, append([]string{f.Name}, f.Aliases...)...) },
	} {
		for i := range fields {
			if f := &fields[i]; f.history == nil {
				if h := find(f); h != nil && h.version != s.versions {
					h.continueAs(f, step)
				}
			}
		}
	}
}

// unmatched returns a field that f may continue: the current version lacks it so far, and it has had one of some names, or has
// that name as its latest.
func (s *structHistory) unmatched(f *Field, latest bool, names ...string) *fieldHistory {
	for _, name := range names {
		for _, h := range slices.Backward(s.byName[strings.ToLower(name)]) {
			renumbered := h.last.message == f.message && h.last.slot.number != f.slot.number
			if at := slices.Index(h.names, name); h.version != s.versions && !renumbered && (at == 0 || at > 0 && !latest) {
				return h
			}
		}
	}
	return nil
}

func (h *fieldHistory) continueAs(f *Field, step typeStep) {
	// A registry accepts any type for a field that returns after its removal, or that has another number in another message.
	returns := h.version < h.parent.versions-1 || f.slot.number != h.last.slot.number
	sameEncoding := f.slot != (slot{}) && f.slot == h.last.slot
	h.types.add(f.DataType, step.allowing(returns || sameEncoding))
	f.history = h
	h.last, h.version = *f, h.parent.versions
	h.addName(f.Name, 0)
	if !step.deleted && !slices.Contains(h.live, f.Name) {
		h.live = append(h.live, f.Name)
	}
}

func (h *fieldHistory) addName(name string, at int) {
	h.names = slices.Insert(slices.DeleteFunc(h.names, func(had string) bool { return had == name }), at, name)
	if key := strings.ToLower(name); !slices.Contains(h.parent.byName[key], h) {
		h.parent.byName[key] = append(h.parent.byName[key], h)
	}
}

// FieldNames identifies a field across versions.
type FieldNames struct {
	// Own are the names of the field in all versions, the latest first.
	Own []string
	// Foreign are the other names of different fields that have had one of Own, in any case.
	Foreign []string
	// Live are the names of the field in the versions that are not deleted.
	Live []string
	// Shared is set if a different field has also had the latest name.
	Shared bool
	// Rank orders the fields of a struct by their first version.
	Rank int
	// Number identifies a Protobuf field within Message. It is 0 in other languages.
	Number  int
	Message string
}

// Names returns the names of a field. The caller may modify the result.
func (f Field) Names() FieldNames {
	h, n := f.history, FieldNames{Number: f.slot.number, Message: f.message}
	if h == nil {
		n.Own = append([]string{f.Name}, f.Aliases...)
		return n
	}
	n.Own, n.Live, n.Rank = slices.Clone(h.names), slices.Clone(h.live), h.rank
	for _, own := range h.names {
		for _, other := range h.parent.byName[strings.ToLower(own)] {
			n.Foreign = append(n.Foreign, other.names...)
			n.Shared = n.Shared || other != h && slices.Contains(other.names, h.names[0])
		}
	}
	n.Foreign = slices.DeleteFunc(n.Foreign, func(name string) bool { return slices.Contains(h.names, name) })
	return n
}
