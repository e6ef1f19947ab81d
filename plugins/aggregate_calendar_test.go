//go:build !race

package plugins_test

import (
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/wasm/timezone"
)

// inZone adds the rules of a configuration's time zone, as the broker does.
func inZone(config string) string {
	_, rest, _ := strings.Cut(strings.ReplaceAll(config, " ", ""), `"time_zone":"`)
	name, _, _ := strings.Cut(rest, `"`)
	if rules, found := timezone.Data(name); found {
		return `{"zone_rules":"` + hex.EncodeToString([]byte(rules)) + `",` + config[1:]
	}
	return config
}

// period returns the key of the calendar window around a time. It searches by the quarter hour for the instants at which the clocks
// leave the period.
func period(unit string, at time.Time) string {
	name := func(t time.Time) string {
		year, week := t.ISOWeek()
		return map[string]string{"day": t.Format(time.DateOnly), "week": fmt.Sprint(year, week), "month": t.Format("2006-01"),
			"quarter": fmt.Sprint(t.Year(), (int(t.Month())-1)/3), "year": t.Format("2006")}[unit]
	}
	own := name(at)
	edge := func(t time.Time, sign time.Duration) time.Time {
		for _, step := range []time.Duration{7 * 24 * time.Hour, 12 * time.Hour, 15 * time.Minute} {
			for name(t.Add(sign*step)) == own {
				t = t.Add(sign * step)
			}
		}
		return t
	}
	at = at.Truncate(15 * time.Minute)
	return fmt.Sprintf("a@%d/%d", edge(at, -1).UnixMilli(), edge(at, 1).Add(15*time.Minute).UnixMilli())
}

func TestAggregateCalendarAgreesWithPackageTime(t *testing.T) {
	t.Parallel()
	load(t, "aggregate", `{}`)
	rng := rand.New(rand.NewPCG(1, 2))
	// Havana and Santiago change their clocks at midnight, Lord Howe by half an hour, and Apia has skipped a day.
	for _, name := range []string{"UTC", "Europe/Berlin", "America/Havana", "America/Santiago", "Australia/Lord_Howe", "Pacific/Apia"} {
		rules, _ := timezone.Data(name)
		zone, err := time.LoadLocationFromTZData(name, []byte(rules))
		if err != nil {
			t.Fatal(err)
		}
		for _, unit := range []string{"day", "week", "month", "quarter", "year"} {
			p := newPartition(t, "aggregate")
			mode := []string{`"rows":true`, `"keep":"forever"`}[rng.IntN(2)]
			p.configure(inZone(fmt.Sprintf(`{"calendar":%q,"time_zone":%q,%s}`, unit, name, mode)))
			for i := range 40 {
				at := time.Date([]int{2011, 2025, 2090, 1990}[i%4], 1, 1+rng.IntN(365), 0, 0, 0, 0, zone)
				if _, change := at.ZoneBounds(); !change.IsZero() && i%3 > 0 {
					at = change
				}
				at = at.Add(time.Duration(rng.IntN(60)-30)*time.Hour - time.Duration(rng.IntN(2))*time.Millisecond)
				got := p.process(marked("+", "a", "{}", at.UnixMilli()))
				if want := period(unit, at); len(got) != 1 || !strings.HasPrefix(got[0], want+" ") {
					t.Errorf("the %s of %s in %s: got %q, want %s", unit, at, name, got, want)
				}
			}
		}
	}
}

func TestAggregateClosesCalendarWindows(t *testing.T) {
	// In Berlin, March 29 to 31 of 2025 have 24, 23 and 24 hours.
	const saturday, sunday, monday, tuesday = 1743202800000, 1743289200000, 1743372000000, 1743458400000
	step := func(at int64, rest string) string { return fmt.Sprint(at, " ", rest) }
	ranked := func(result string) string { return strings.TrimSuffix(result, "}") + `,"rank":1}` }
	for setting, result := range map[string]func(string) string{`"by":"key"`: strings.Clone, `"top_groups":1`: ranked} {
		newPartition(t, "aggregate").play(inZone(`{"calendar":"day","time_zone":"Europe/Berlin","grace":"30h",`+setting+`}`),
			step(saturday, "a x"), step(monday, "c x"), step(monday-1, "b x"), step(sunday-1, "a x"), step(sunday, "b x"),
			step(tuesday, "d x")+result(window("a", saturday, sunday, 2)), step(saturday, "a x > rejected 3"),
			step(tuesday+30*3_600_000, "e x")+result(window("b", sunday, monday, 2))+result(window("c", monday, tuesday, 1)))
	}
}

func TestAggregateRefusesMistakesInCalendars(t *testing.T) {
	refusals(t, "aggregate", map[string]string{
		`{"calendar":"fortnight"}`:                   `it can be "day"`,
		`{"calendar":"day","time_zone":"Mars/Gale"}`: "use an IANA name",
		`{"size":"1d","time_zone":"UTC"}`:            `needs "calendar"`,
		`{"calendar":"day","size":"1d"}`:             "only one of",
		`{"calendar":"day","advance":"1h"}`:          `need "size"`,
	})
	p := newPartition(t, "aggregate")
	p.configure(inZone(`{"calendar":"year","time_zone":"Asia/Tokyo","rows":true}`))
	const last = 253_402_300_799_999
	for at, isValid := range map[int64]bool{last: true, -last: true, last + 1: false} {
		if got := p.process(marked("+", "a", "{}", at)); len(got) != 1 || slices.Contains(got, "rejected 2") == isValid {
			t.Errorf("timestamp %d: got %q", at, got)
		}
	}
}
