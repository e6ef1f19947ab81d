package recordjson

import (
	"regexp"
	"time"
)

// zonedTime matches the variants of RFC 3339 that databases, date(1) and programming languages print.
var zonedTime = regexp.MustCompile(`^(\d{4}-\d\d-\d\d)[Tt ](\d\d:\d\d:\d\d(?:[.,]\d+)?) ?(?:[Zz]|UTC|([+-]\d\d)(?::?(\d\d))?)$`)

var localForms = []string{"2006-01-02T15:04:05", "2006-01-02 15:04:05", "2006-01-02T15:04", "2006-01-02 15:04", time.DateOnly}

// ParseLocalTime reads a date, or a date and time, that names no zone.
func ParseLocalTime(text string, zone *time.Location) (t time.Time, ok bool) {
	for _, form := range localForms {
		if t, err := time.ParseInLocation(form, text, zone); err == nil {
			return t, true
		}
	}
	return t, false
}

// ParseTime reads a date and time with a zone. Besides RFC 3339, it accepts a space before the time or the zone, and the
// zones +0000, +00 and UTC.
func ParseTime(text string) (t time.Time, ok bool) {
	t, err := time.Parse(time.RFC3339Nano, text)
	if err == nil {
		return t, true
	}
	m := zonedTime.FindStringSubmatch(text)
	if m == nil {
		return t, false
	}
	zone := "Z"
	if hours, minutes := m[3], m[4]+"00"; hours != "" {
		zone = hours + ":" + minutes[:2]
	}
	t, err = time.Parse(time.RFC3339Nano, m[1]+"T"+m[2]+zone)
	return t, err == nil
}
