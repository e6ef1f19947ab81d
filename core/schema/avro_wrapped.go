package schema

import (
	"errors"
	"slices"

	"github.com/twmb/avro"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

var (
	errUnclearWrapper = errors.New("an object can be a wrapped union of Avro's JSON encoding, or the value itself; use the wire format")
	errUnclearBytes   = errors.New("it has wrapped unions as in Avro's JSON encoding, but its bytes or decimals are not in that " +
		"encoding, or other unions are not wrapped; use one encoding throughout")
	errLongDecimals = errors.New("its decimals have too many digits; split the record, or use the wire format")
)

// FromAvroJSON returns the decoded form of a value in Avro's JSON encoding, which wraps a union's value in an object with the
// name of its branch, and writes bytes as ISO 8859-1. The result has no JSON if the value has no wrapped union. Errors
// quote no data.
func (t *DataType) FromAvroJSON(doc *jsondoc.Doc) (Typed, error) {
	if t.avro == nil || !mayHaveWrapper(doc) {
		return Typed{}, nil
	}
	u := unwrapper{limit: 2*len(doc.Text) + 8<<20}
	u.value(t, doc.Root())
	switch {
	case u.unclear:
		return Typed{}, errUnclearWrapper
	case !u.wrapped:
		return Typed{}, nil
	case len(u.JSON) > u.limit:
		return Typed{}, errLongDecimals
	case u.invalidBytes || u.hasBytes && u.bare:
		return Typed{}, errUnclearBytes
	}
	return u.Typed, nil
}

// mayHaveWrapper reports whether a document has an object with exactly one member.
func mayHaveWrapper(doc *jsondoc.Doc) bool {
	for i := 1; i < len(doc.Nodes); i++ {
		parent := &doc.Nodes[i-1]
		if parent.End == doc.Nodes[i].End && doc.Text[parent.From] == '{' {
			return true
		}
	}
	return false
}

// unwrapper rewrites a value as if it were in Avro's JSON encoding, and records the evidence for and against that.
type unwrapper struct {
	Typed
	limit                  int  // of the JSON; a large scale makes a long number of few bytes
	wrapped, bare, unclear bool // a union has such a value
	hasBytes, invalidBytes bool
}

func (u *unwrapper) value(t *DataType, v jsondoc.Value) {
	if t.avro == nil || v.Is('n') {
		u.JSON = append(u.JSON, v.Raw()...)
		return
	}
	branch, content := u.choose(t.avro, v)
	if at := slices.IndexFunc(t.Branches, func(b *DataType) bool { return b.avro == branch }); at >= 0 {
		t = t.Branches[at]
	}
	switch {
	case branch == nil:
		u.JSON = append(u.JSON, content.Raw()...)
	case (branch.kind == avroBytes || branch.kind == avroFixed) && content.Is('"'):
		u.bytes(branch, content)
	case branch.kind == avroArray && content.Is('['), (branch.kind == avroMap || branch.kind == avroRecord) && content.Is('{'):
		u.children(t, branch, content)
	default:
		u.JSON = append(u.JSON, content.Raw()...)
	}
}

// choose returns the content of a value that is not null, and its branch if that is known.
func (u *unwrapper) choose(t *avroType, v jsondoc.Value) (*avroType, jsondoc.Value) {
	branches := t.branches
	if t.kind == avroRecord || t.kind == avroMap || t.kind != avroUnion && !v.Is('{') {
		return t, v
	}
	if t.kind != avroUnion { // an earlier version may have a union here
		branches = []*avroType{t}
	}
	const depth = 3 // enough for a map of records, and it bounds the work for a recursive type
	if branch, content := wrappedBranch(branches, v); branch != nil {
		asObject := t.mayHold(v, depth, false)
		if !asObject || branch.mayHold(content, depth, true) {
			u.wrapped, u.unclear = true, u.unclear || asObject
			if t.twins && branch.kind != avroNull && slices.Contains(branches, branch) {
				u.Choices = append(u.Choices, Choice{int32(len(u.JSON)), branch.branchName()})
			}
			return branch, content
		}
	}
	u.bare = u.bare || t.kind == avroUnion
	fitting := slices.DeleteFunc(slices.Clone(branches), func(b *avroType) bool { return !b.mayHold(v, 0, false) })
	if len(fitting) != 1 {
		return nil, v
	}
	return fitting[0], v
}

// wrappedBranch returns the branch that the only member of an object names, and that member.
func wrappedBranch(branches []*avroType, v jsondoc.Value) (*avroType, jsondoc.Value) {
	if !v.Is('{') || v.Len() != 1 {
		return nil, v
	}
	content := slices.Collect(v.Children)[0]
	key, _ := content.Key()
	name := string(key)
	for _, named := range []func(b *avroType) bool{
		func(b *avroType) bool {
			return b.name == name && name != "" || b.name == "" && avroKinds[b.kind] == name
		},
		func(b *avroType) bool { // as some libraries write it
			return b.name != "" && shortName(b.name) == name || b.logical != "" && avroKinds[b.kind]+"."+b.logical == name
		},
	} {
		if all := slices.DeleteFunc(slices.Clone(branches), func(b *avroType) bool { return !named(b) }); len(all) == 1 {
			return all[0], content
		}
	}
	// An earlier version may have another primitive type.
	isObject := func(b *avroType) bool { return b.kind == avroRecord || b.kind == avroMap }
	kind := slices.Index(avroKinds[:avroBytes], name)
	if kind >= 0 && content.Count() == 1 && !slices.ContainsFunc(branches, isObject) {
		return &avroType{kind: avroKind(kind)}, content
	}
	return nil, v
}

// mayHold reports whether a value has the form of the type, down to a depth. wrapped allows wrapped unions.
func (t *avroType) mayHold(v jsondoc.Value, depth int, wrapped bool) bool {
	switch t.kind {
	case avroNull:
		return v.Is('n')
	case avroBoolean:
		return v.Is('t') || v.Is('f')
	case avroInt, avroLong:
		return v.IsNumber() || t.timeType != "" && v.Is('"')
	case avroFloat, avroDouble:
		_, ok := v.Float(64)
		return ok
	case avroArray:
		return v.Is('[')
	case avroMap, avroRecord:
		return v.Is('{') && (depth == 0 || t.mayHoldMembers(v, depth-1, wrapped))
	case avroUnion:
		return wrapped && v.Is('{') && v.Len() == 1 || slices.ContainsFunc(t.branches, func(b *avroType) bool { return b.mayHold(v, depth, wrapped) })
	default:
		return v.Is('"') || t.precision > 0 && v.IsNumber()
	}
}

// mayHoldMembers allows undeclared members only inside a wrapper, whose name has already identified the record.
func (t *avroType) mayHoldMembers(object jsondoc.Value, depth int, wrapped bool) bool {
	for child := range object.Children {
		if member := t.memberType(child); member == nil && !wrapped || member != nil && !member.mayHold(child, depth, wrapped) {
			return false
		}
	}
	return true
}

// memberType returns the type of a child of a record, map or array, or nil if it is not declared.
func (t *avroType) memberType(child jsondoc.Value) *avroType {
	if t.kind != avroRecord {
		return t.items
	}
	name, _ := child.Key()
	if at, ok := t.positions[string(name)]; ok {
		return t.fields[at].typ
	}
	return nil
}

// children rewrites a record, map or array. t describes content as branch does, unless t is KindAny.
func (u *unwrapper) children(t *DataType, branch *avroType, content jsondoc.Value) {
	raw := content.Raw()
	u.JSON = append(u.JSON, raw[0])
	for child := range content.Children {
		if child.Index > content.Index+1 {
			u.JSON = append(u.JSON, ',')
		}
		if content.Is('{') {
			u.JSON = append(append(u.JSON, child.RawKey()...), ':')
		}
		u.value(t.childType(branch, child), child)
	}
	u.JSON = append(u.JSON, raw[len(raw)-1])
}

// childType also finds a field by its names in other versions.
func (t *DataType) childType(branch *avroType, child jsondoc.Value) *DataType {
	if branch.kind != avroRecord && t.Element != nil {
		return t.Element
	}
	if branch.kind != avroRecord || t.Kind != KindStruct {
		return &DataType{avro: branch.memberType(child)}
	}
	key, _ := child.Key()
	name := string(key)
	if at, ok := branch.positions[name]; ok {
		return t.Fields[at].DataType
	}
	for _, fields := range [][]Field{t.Fields, t.Removed} {
		for _, f := range fields {
			if slices.Contains(f.Aliases, name) || f.history != nil && slices.Contains(f.history.names, name) {
				return f.DataType
			}
		}
	}
	return new(DataType)
}

func (u *unwrapper) bytes(t *avroType, v jsondoc.Value) {
	text, ok := v.Text()
	b := make([]byte, 0, len(text))
	for _, r := range string(text) {
		b, ok = append(b, byte(r)), ok && r <= 0xff
	}
	u.hasBytes = true
	switch {
	case !ok || t.kind == avroFixed && len(b) != t.size || t.precision > 0 && len(b) > maxDecimalDigits/2:
		u.invalidBytes = true
	case len(u.JSON) > u.limit:
	case t.precision > 0:
		u.JSON = append(u.JSON, avro.RatFromBytes(b, t.scale).FloatString(t.scale)...)
	default:
		u.JSON = jsondoc.AppendBytes(u.JSON, b)
	}
}
