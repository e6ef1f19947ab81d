package csvjson

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestTimestampColumn(t *testing.T) {
	east := time.FixedZone("", 3600)
	for _, c := range []struct {
		cell string
		zone *time.Location
		want string
	}{
		{"2026-01-02T03:04:05Z", east, "1767323045000"},
		{"2026-01-02 04:04:05.25", east, "1767323045250"},
		{"2026-01-02", time.UTC, "1767312000000"},
		{"1767323045", nil, "1767323045000"},
		{"1767323045001", nil, "1767323045001"},
		{"2026-01-02 03:04:05", nil, `line 2: column "at": "2026-01-02 03:04:05" has no time zone; set --time-zone`},
		{"01/02/2026", time.UTC, "is not a time"},
		{"20260102", time.UTC, "is not a time"},
		{"", time.UTC, "is not a time"},
		{"1969-12-31", time.UTC, "before 1970"},
	} {
		r, err := NewReader(strings.NewReader("id,at\n1,"+c.cell+"\n"), Options{TimestampColumn: "at", Zone: c.zone, MaxRowBytes: 100})
		if err != nil {
			t.Fatal(err)
		}
		if row, err := r.Next(); !strings.Contains(fmt.Sprint(row.Timestamp, err), c.want) {
			t.Errorf("%q: got %d, %v; want %s", c.cell, row.Timestamp, err, c.want)
		}
	}
}

func TestNullMarkers(t *testing.T) {
	const text = "id,delay,note\nNA,NA,\n2,3,NAN\n"
	o := Options{Numbers: []string{"delay"}, KeyColumn: "id", Nulls: []string{"NA", ""}, MaxRowBytes: 100}
	got, err := readAll(strings.NewReader(text), o)
	if want := `{"id":null,"delay":null,"note":null}` + "\n" + `{"id":"2","delay":3,"note":"NAN"}`; got != want || err != nil {
		t.Errorf("got %s, %v", got, err)
	}
	r, err := NewReader(strings.NewReader(text), o)
	if err != nil {
		t.Fatal(err)
	}
	if row, err := r.Next(); row.Key != nil || err != nil {
		t.Errorf("a null cell gives the key %q, %v", row.Key, err)
	}
}
