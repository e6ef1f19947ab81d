// Package timezone loads time zones from the broker, so that a module needs no copy of the database.
package timezone

import "time"

// Load returns the zone with an IANA name, such as "Europe/Berlin". It parses the zone's rules, so keep the result.
// Outside a broker, it is time.LoadLocation.
func Load(name string) (*time.Location, error) { return load(name) }
