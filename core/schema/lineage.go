package schema

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// relative is an object of another version that stands for the same thing as one of the writer's schema.
type relative struct {
	object
	// doubt is set if the two, or objects around them, are types with different names. It has both names.
	doubt string
}

// relatives are those of the versions before and after the writer's. Each side begins with the nearest version.
type relatives [2][]relative

// typeName returns the name of a record or message without its namespace, or "" for a map.
func typeName(o object) string {
	switch o := o.(type) {
	case *avroType:
		return unqualified(o.name)
	case protoObject:
		if !o.message.IsMapEntry() {
			return strings.TrimPrefix(string(o.message.FullName()), string(o.message.ParentFile().Package())+".")
		}
	}
	return ""
}

func unqualified(name string) string { return name[strings.LastIndex(name, ".")+1:] }

// typeSet has the objects that one position in a version can be, by their names and aliases.
type typeSet map[string][]object

func typeSetOf(objects []object) typeSet {
	set := typeSet{}
	for _, o := range objects {
		for _, name := range typeNames(o) {
			set[name] = append(set[name], o)
		}
	}
	return set
}

func typeNames(o object) []string {
	names := []string{typeName(o)}
	if record, ok := o.(*avroType); ok {
		for _, alias := range record.aliases {
			names = append(names, unqualified(alias))
		}
	}
	return names
}

// counterparts returns what o, which is one of own, can be among the types of another version: a type of its name, or
// else any similar one that no set declares beside it.
func (f *renameFinder) counterparts(o object, own, theirs typeSet, all []typeSet) (found []relative) {
	named := false
	for _, name := range typeNames(o) {
		for _, other := range theirs[name] {
			if named = true; sameMessage(o, other) || f.similar(o, other) {
				found = append(found, relative{object: other})
			}
		}
	}
	if f.spend(1); named || typeName(o) == "" {
		return found
	}
	for _, name := range slices.Sorted(maps.Keys(theirs)) {
		if !f.spend(1) || name == "" || own[name] != nil || !f.spend(len(all)) ||
			slices.ContainsFunc(all, func(set typeSet) bool { return set[name] != nil && set[typeName(o)] != nil }) {
			continue
		}
		for _, other := range theirs[name] {
			if f.similar(o, other) {
				found = append(found, relative{other, fmt.Sprintf("%.100s and %.100s", name, typeName(o))})
			}
		}
	}
	return found
}

// sameMessage is false only for Protobuf messages with different full names.
func sameMessage(a, b object) bool {
	x, isProto := a.(protoObject)
	y, bothProto := b.(protoObject)
	return !isProto || !bothProto || x.message.FullName() == y.message.FullName()
}

// similar reports whether one Protobuf message can be a renamed copy of another: the numbers that both use have
// compatible types, and if there are several, one of them has kept its name. Avro records are always similar.
func (f *renameFinder) similar(a, b object) bool {
	x, isProto := a.(protoObject)
	y, bothProto := b.(protoObject)
	if !isProto || !bothProto {
		return true
	}
	shared, kept, fields := 0, false, x.message.Fields()
	f.spend(fields.Len())
	for i := range fields.Len() {
		own := fields.Get(i)
		if other := y.message.Fields().ByNumber(own.Number()); other != nil {
			if encodingOf(own) != encodingOf(other) {
				return false
			}
			shared, kept = shared+1, kept || own.Name() == other.Name()
		}
	}
	return shared <= 1 || kept
}

// lineage follows one field through successive versions of an object.
type lineage struct {
	key    string          // the name in the stage's path
	names  map[string]bool // that the field has had
	others map[string]bool // names that have been declared beside it
	slots  map[slot]bool   // that it has had
	last   slot            // in the previous version; zero if that lacks the field
	beside []member        // in the previous version
	hides  bool            // the path is that of a redaction
}

// isSibling reports whether a name belongs to another field, although it has taken the field's last slot. A redaction counts
// only the previous version, because a distant version that uses a name again must not expose the field.
func (l *lineage) isSibling(name string) bool {
	return l.others[name] && (!l.hides || slices.ContainsFunc(l.beside, func(m member) bool { return m.name == name }))
}

// slot is what identifies a Protobuf field in the encoding.
type slot struct {
	number, encoding int
	isMap            bool
}

func (m *member) slot() slot {
	if m.field == nil {
		return slot{}
	}
	return slot{int(m.field.Number()), int(encodingOf(m.field)), m.field.IsMap()}
}

func (f *renameFinder) newLineage(key string) *lineage {
	return &lineage{key: key, names: map[string]bool{key: true}, others: map[string]bool{}, slots: map[slot]bool{}, hides: f.path.Use == Hidden}
}

// find returns the members that are the field. A name takes precedence over a number, because numbers get reused and
// reassigned. The result is uncertain if it rests on a number that the field did not have in the previous version.
func (l *lineage) find(members []member) (found []member, certain bool) {
	for _, is := range []func(m *member) bool{
		func(m *member) bool { return m.anyKey || m.name == l.key || slices.Contains(m.aliases, l.key) },
		func(m *member) bool {
			return l.names[m.name] || slices.ContainsFunc(m.aliases, func(alias string) bool { return l.names[alias] })
		},
		func(m *member) bool { return m.field != nil && m.slot() == l.last && !l.isSibling(m.name) },
	} {
		for i := range members {
			if is(&members[i]) {
				found = append(found, members[i])
			}
		}
		if found != nil {
			return found, true
		}
	}
	for _, m := range members {
		if m.field != nil && l.slots[m.slot()] && !l.others[m.name] {
			found = append(found, m)
		}
	}
	return found, false
}

// advance moves on to the next version, and returns the field there, unless that is uncertain.
func (l *lineage) advance(members []member) []member {
	found, certain := l.find(members)
	if !certain {
		found = nil
	}
	l.note(found, members)
	return found
}

// note records that found, among members, is the field.
func (l *lineage) note(found, members []member) {
	l.last = slot{}
	for _, m := range found {
		l.last, l.slots[m.slot()], l.names[m.name] = m.slot(), true, true
		for _, alias := range m.aliases {
			l.names[alias] = true
		}
	}
	if found == nil {
		return
	}
	l.beside = members
	for _, m := range members {
		if !l.names[m.name] {
			l.others[m.name] = true
		}
	}
}

// candidate is a member of the writer's object that a key may stand for.
type candidate struct {
	member
	doubt string // if set, it may be unrelated; names what a version must declare together to show that
}

// candidates returns the members of o that a key stands for. It approaches the writer's version from both sides, first
// through the relatives that are certain.
func (f *renameFinder) candidates(o object, key string, kin relatives) (found []candidate) {
	members := f.membersOf(o)
	add := func(m member, doubt string) {
		at := slices.IndexFunc(found, func(c candidate) bool { return c.name == m.name })
		if at < 0 {
			found = append(found, candidate{m, doubt})
		} else if doubt == "" {
			found[at].doubt = ""
		}
	}
	for _, side := range kin {
		for _, doubt := range doubtsOf(side) {
			l := f.newLineage(key)
			for _, r := range slices.Backward(side) {
				if r.doubt == "" || r.doubt == doubt {
					l.advance(f.membersOf(r.object))
				}
			}
			matching, certain := l.find(members)
			for _, m := range matching {
				if certain && doubt == "" {
					add(m, "")
				} else if !f.declaredTogether(m.name, l.names, kin, doubt) {
					add(m, cmp.Or(doubt, "fields"))
				}
			}
		}
	}
	if slices.ContainsFunc(found, func(c candidate) bool { return c.doubt == "" }) {
		found = slices.DeleteFunc(found, func(c candidate) bool { return c.doubt != "" })
	}
	return found
}

// doubtsOf returns "" and the different doubts about relatives.
func doubtsOf(side []relative) []string {
	names := []string{""}
	for _, r := range side {
		names = append(names, r.doubt)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// declaredTogether reports whether a version shows that a name belongs to another field than any of names.
func (f *renameFinder) declaredTogether(name string, names map[string]bool, kin relatives, doubt string) bool {
	return slices.ContainsFunc(slices.Concat(kin[:]...), func(r relative) bool {
		members := f.membersOf(r.object)
		return (r.doubt == "" || r.doubt == doubt) &&
			slices.ContainsFunc(members, func(m member) bool { return m.name == name }) &&
			slices.ContainsFunc(members, func(m member) bool { return m.name != name && names[m.name] })
	})
}

// inside returns the relatives of inner, which is one of the objects that member m of o can be.
func (f *renameFinder) inside(inner, o object, key string, m member, kin relatives) (next relatives) {
	type position struct {
		relative
		objects []object
		types   typeSet
	}
	var sides [2][]position
	own := m.objects()
	all := []typeSet{typeSetOf(own)}
	for i, side := range kin {
		l := f.newLineage(key)
		l.note([]member{m}, f.membersOf(o))
		for _, r := range side {
			for _, found := range l.advance(f.membersOf(r.object)) {
				p := position{r, found.objects(), typeSetOf(found.objects())}
				sides[i], all = append(sides[i], p), append(all, p.types)
			}
		}
	}
	for i, side := range sides {
		for _, p := range side {
			found := f.counterparts(inner, all[0], p.types, all)
			if len(own) == 1 && len(p.objects) == 1 { // the field identifies the type, whatever its name
				found = []relative{{object: p.objects[0]}}
			}
			for _, r := range found {
				r.doubt = cmp.Or(p.doubt, r.doubt)
				next[i] = append(next[i], r)
			}
		}
	}
	return next
}

// wasText reports whether member m of o is text in an earlier version.
func (f *renameFinder) wasText(o object, key string, m member, kin relatives) bool {
	l := f.newLineage(key)
	l.note([]member{m}, f.membersOf(o))
	for _, r := range kin[0] {
		if r.doubt != "" {
			continue
		}
		for _, earlier := range l.advance(f.membersOf(r.object)) {
			if slices.Equal(earlier.scalarTypes(), []scalarType{{notation: textNotation}}) {
				return true
			}
		}
	}
	return false
}
