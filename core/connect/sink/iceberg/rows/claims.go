package rows

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// claim is one of several fields that have had the same name. Plain JSON does not show its version, and so not which of
// them it means.
type claim struct {
	member int      // in binding.members, or -1 if the field has no column
	names  []string // that no other field has had
}

func (b *binding) findClaims(fields []field) {
	holders := map[string][]field{}
	for _, f := range fields {
		for _, name := range f.names.Live {
			holders[name] = append(holders[name], f)
		}
	}
	maps.DeleteFunc(holders, func(_ string, all []field) bool { return len(all) == 1 })
	b.claims = map[string][]claim{}
	for name, all := range holders {
		for _, f := range all {
			b.claims[name] = append(b.claims[name], claim{
				member: slices.IndexFunc(b.members, func(m member) bool { return m.rank == f.names.Rank }),
				names:  slices.DeleteFunc(slices.Clone(f.names.Live), func(own string) bool { return holders[own] != nil }),
			})
		}
	}
}

// settleClaims returns the member, or -1, for each name of b.claims that an object of plain JSON has. A field that the
// object has under another name is ruled out.
func (b *binding) settleClaims(object jsondoc.Value) (map[string]int, error) {
	present, settled := map[string]bool{}, map[string]int{}
	for child := range object.Children {
		name, _ := child.Key()
		present[string(name)] = true
	}
	ruledOut := func(c claim) bool {
		return slices.ContainsFunc(c.names, func(name string) bool { return present[name] })
	}
	for child := range object.Children {
		name, _ := child.Key()
		claims := b.claims[string(name)]
		if claims == nil || child.Is('n') {
			continue
		}
		if claims = slices.DeleteFunc(slices.Clone(claims), ruledOut); len(claims) != 1 {
			return nil, fmt.Errorf("the name %s means different fields in the subject's versions, and plain JSON does not show its version; "+
				"keep the values in the wire format, or soft-delete the old versions once their records are gone",
				strings.TrimPrefix(b.path+"."+string(name), "."))
		}
		settled[string(name)] = claims[0].member
	}
	return settled, nil
}

// memberFor returns the position of the member that a child of an object fills, or -1.
func (b *binding) memberFor(object, child jsondoc.Value, settled map[string]int) int {
	name, _ := child.Key()
	if at, ok := settled[string(name)]; ok {
		return at
	}
	at, ok := b.byName[string(name)]
	if !ok {
		return -1
	}
	m := &b.members[at]
	if other, ok := settled[m.name]; ok && other != at && !m.seen { // its latest name means another field here
		return at
	}
	if m.yields(name, object) {
		return -1
	}
	return at
}
