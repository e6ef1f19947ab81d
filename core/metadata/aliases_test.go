package metadata

import (
	"reflect"
	"testing"
)

func TestAReportReplacesOnlyUncertainAliases(t *testing.T) {
	alias := func(other, doubt string) FieldAlias {
		return FieldAlias{Path: []string{"a"}, Other: []string{other}, Doubt: doubt}
	}
	old := &FieldAliases{Digest: 1, List: []FieldAlias{alias("b", ""), alias("c", "reused"), alias("d", "")}}
	got := old.with(&FieldAliases{Digest: 2, List: []FieldAlias{alias("d", "")}})
	if want := (&FieldAliases{Digest: 2, List: []FieldAlias{alias("d", ""), alias("b", "")}}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if got.with(nil) != got || got.with(&FieldAliases{Digest: 2}) != got {
		t.Error("the aliases have changed without a new report")
	}
}
