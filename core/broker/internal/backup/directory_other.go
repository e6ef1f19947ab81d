//go:build !unix

package backup

import "time"

func identify(string) (born time.Time, inode uint64) { return born, 0 }
