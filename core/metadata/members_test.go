package metadata

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// storedMembers maps each struct of the stored JSON to its members.
type storedMembers map[string][]string

func (all storedMembers) add(of reflect.Type) {
	switch kind := of.Kind(); {
	case kind == reflect.Pointer || kind == reflect.Slice || kind == reflect.Array || kind == reflect.Map:
		all.add(of.Elem())
	case kind == reflect.Struct && of.PkgPath() != "time":
		all.addStruct(of)
	}
}

func (all storedMembers) addStruct(of reflect.Type) {
	name := cmp.Or(of.Name(), "(anonymous)")
	if _, seen := all[name]; seen && of.Name() != "" {
		return
	}
	all[name] = slices.Clip(all[name]) // marks it as seen
	for _, field := range reflect.VisibleFields(of) {
		member, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if field.IsExported() && member != "-" && (member != "" || !field.Anonymous) {
			all[name] = append(all[name], cmp.Or(member, field.Name))
			all.add(field.Type)
		}
	}
}

// Snapshots and commands are decoded strictly, so data with a member that was renamed or removed would not open. The golden
// images cannot show that for members that they lack.
func TestStoredMembersStay(t *testing.T) {
	all := storedMembers{}
	all.add(reflect.TypeFor[body]())
	for _, kind := range slices.Sorted(maps.Keys(decoders)) {
		command, err := decoders[kind]([]byte("{}"))
		if err != nil {
			t.Fatal(err)
		}
		all.add(reflect.TypeOf(command))
	}
	var listing strings.Builder
	for _, name := range slices.Sorted(maps.Keys(all)) {
		all[name] = slices.Compact(slices.Sorted(slices.Values(all[name])))
		listing.WriteString(strings.Join(append([]string{name}, all[name]...), " ") + "\n")
	}
	want := string(golden(t, "members.golden", []byte(listing.String())))
	for line := range strings.Lines(want) {
		words := strings.Fields(line)
		for _, member := range words[1:] {
			if !slices.Contains(all[words[0]], member) {
				t.Errorf("stored data may have the member %q of %s", member, words[0])
			}
		}
	}
	if !t.Failed() && listing.String() != want {
		t.Error("there are new members; give them a format version, and run this test with -update")
	}
}
