package metadata

import (
	"reflect"
	"testing"
	"time"
)

func TestAReportReplacesOnlyUncertainAliases(t *testing.T) {
	alias := func(other, doubt string) FieldAlias {
		return FieldAlias{Path: []string{"a"}, Other: []string{other}, Doubt: doubt}
	}
	old := &FieldAliases{Digest: 1, List: []FieldAlias{alias("b", ""), alias("c", "reused"), alias("d", "")}}
	got := old.with(&FieldAliases{Digest: 2, List: []FieldAlias{alias("d", "")}}, time.Time{})
	if want := (&FieldAliases{Digest: 2, List: []FieldAlias{alias("d", ""), alias("b", "")}}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if got.with(nil, time.Time{}) != got || got.with(&FieldAliases{Digest: 2}, time.Time{}) != got {
		t.Error("the aliases have changed without a new report")
	}
}

func TestAChangedUnitOutlastsItsVersions(t *testing.T) {
	report := func(digest uint64, deleted int64) *FieldAliases {
		versions := []FieldUnits{{Units: []string{"ms"}, Registered: 1, Deleted: deleted}, {Units: []string{"us"}, Registered: 2}}
		return &FieldAliases{Digest: digest, List: []FieldAlias{{Path: []string{"at"}, Versions: versions}}}
	}
	for _, c := range []struct{ old, report, want *FieldAliases }{
		{report(1, 0), report(2, 5), report(2, 5)},
		{report(1, 5), &FieldAliases{}, report(0, 5)},
		{report(1, 0), &FieldAliases{}, report(0, 9)},
	} {
		if got := c.old.with(c.report, time.UnixMilli(9)); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%v after %v: got %v, want %v", c.old, c.report, got, c.want)
		}
	}
}
