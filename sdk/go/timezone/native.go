//go:build !wasip1

package timezone

import "time"

func load(name string) (*time.Location, error) { return time.LoadLocation(name) }
