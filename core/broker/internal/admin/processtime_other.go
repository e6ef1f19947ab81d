//go:build !unix

package admin

import "time"

// processTime returns the wall-clock time in place of the CPU time of the process.
func processTime() time.Duration { return time.Duration(time.Now().UnixNano()) }
