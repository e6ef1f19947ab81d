package builtin

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/schema"
)

// aggregatePauses is the code with which aggregate rejects a record whose tie does not fit in a ranking, or a row that it cannot
// take back.
const aggregatePauses = 5

func aggregate(t *Traits, s settings) {
	t.Role, t.RanksGroups = Aggregates|MayRoute, s["top_groups"] != nil
	rows := s["rows"] == true // a window of rows never closes
	isFixed := s["size"] != nil || s["calendar"] != nil
	t.Windows = !rows && (isFixed || s["gap"] != nil || s["sliding"] != nil)
	t.KeepsWindows, t.TimeZone = t.Windows && s.has("keep"), s.text("time_zone")
	t.TimeRule = s.valuesOf("size", "advance", "calendar", "time_zone", "gap", "max_length", "sliding")
	t.UsesArrival = t.KeepsWindows && s["keep_from"] == "arrival"
	t.MayKeep = t.Windows && isFixed && !slices.ContainsFunc([]string{"keep", "emit", "grace", "late", "top_groups"}, s.has)
	t.FinalResults = t.Windows && !t.KeepsWindows && s["emit"] != "updates"
	if s.has("keep") { // its length alters no result
		s["keep"] = true
		delete(s, "keep_from")
	}
	t.Sequential, t.SetsRows = s["gap"] != nil || s["sliding"] != nil || s["emit"] == "final" || s["threshold"] != nil, s.has("rows")
	t.Indivisible = s["gap"] != nil || s["threshold"] != nil
	t.emitsState(s)
	if !s.byKey() {
		t.GroupBy = s.text("by") // empty for a reference to a secret
	}
	plain := []string{
		"by", "fields", "extremes", "size", "advance", "grace", "emit", "late", "late_topic", "on_invalid",
		"calendar", "time_zone", "keep",
	}
	if t.SmallResults = s.hasOnly(plain...); !t.SmallResults { // an update can be refused because of the other records in it
		t.PauseCode = aggregatePauses
	}
	t.Undescribed = !s.hasOnly(append(plain, "distinct", "first", "last", "top_records", "top_groups", "rank_by", "ties",
		"threshold", "threshold_of", "gap", "max_length", "sliding", "subtotals", "rows")...)
	aggregateFields(t, s)
	t.IgnoresValues = len(t.Paths) == 0 && !t.UsesWholeValue && s["subtotals"] == nil
	t.needs = totaledMembers(t, s)
	moves := slices.Clone(t.Value.Moves)
	for _, member := range []string{"start", "end", "count", "rank", "partial", "cut", "fields", "distinct", "subtotals"} {
		moves = append(moves, schema.Move{To: []string{member}, Replaces: true})
	}
	t.Output = func(in, _ *schema.FieldTree) *schema.FieldTree { return in.Moved(schema.Mapping{Moves: moves}) }
}

// totaledMembers returns the members on which the totals depend, or nil. The whole value decides between equal timestamps for "first" and "last". Any member
// can make a value invalid, so the stage must not ignore such values: it would take back one that it has never added.
func totaledMembers(t *Traits, s settings) []string {
	isWhole := func(p schema.Path) bool { return p.Text == "value" }
	if t.Undescribed || t.UsesWholeValue || slices.ContainsFunc(t.Paths, isWhole) || s.has("first") || s.has("last") || t.KeepsInvalid || t.Drops {
		return nil
	}
	return firstKeys(readingsOf(t.Paths))
}

// KeepFor returns the setting "keep" that covers a retention period. A negative one has no end.
func KeepFor(retention time.Duration) string {
	const day, longest = 24 * time.Hour, math.MaxUint32 * time.Second
	switch {
	case retention < 0 || retention > longest:
		return "forever"
	case retention%day == 0:
		return fmt.Sprintf("%dd", retention/day)
	}
	return fmt.Sprintf("%ds", (retention+time.Second-1)/time.Second)
}

// aggregateFields notes what the results have of the records. A sum or an extreme counts as a copy; a count or a rank does not.
func aggregateFields(t *Traits, s settings) {
	t.KeyPaths = t.compare(s.by())
	group := readingsOf(t.KeyPaths)
	if s["by"] == "value" {
		group, t.UsesWholeValue = schema.Stay.From, true
	}
	// The bounds of a window can be timestamps.
	t.Copies = []Copy{{From: group, ToOutside: true}, {FromOutside: true, To: []string{"start"}}, {FromOutside: true, To: []string{"end"}}}
	for _, path := range t.compare(s.paths("fields")) {
		t.Copies = append(t.Copies, Copy{From: path.Readings, To: []string{"fields", path.Text}})
	}
	if t.Value.Moves = nil; s["top_records"] != nil {
		t.Value.Moves, t.UsesWholeValue = []schema.Move{{To: []string{"top"}, From: schema.Stay.From}}, true
	}
	for _, setting := range []string{"distinct", "first", "last"} {
		for _, path := range s.paths(setting) {
			if path.Text == "value" {
				path.Readings, t.UsesWholeValue = schema.Stay.From, true
			} else {
				t.compare([]schema.Path{path})
			}
			if setting != "distinct" {
				t.Value.Moves = append(t.Value.Moves, schema.Move{To: []string{setting, path.Text}, From: path.Readings})
			}
		}
	}
	for _, text := range texts(s["rank_by"], false) {
		path, ascends := strings.CutSuffix(text, " asc")
		if !ascends {
			path = strings.TrimSuffix(text, " desc")
		}
		if strings.HasPrefix(text, "value") || strings.HasPrefix(text, "$") { // otherwise the timestamp or a total
			t.compare(rootedPaths(path))
		}
	}
	subtotals := s.object("subtotals") // their counts show which values the records have
	shown := t.compare(slices.Concat(subtotals.paths("by"), subtotals.paths("fields")))
	t.Copies = append(t.Copies, Copy{From: readingsOf(shown), To: []string{"subtotals"}})
	t.compare(subtotals.paths("distinct"))
}
