//go:build race

package recycle

// spoil overwrites released memory, so that the race detector or a checksum finds a late reader.
func spoil(data []byte) { clear(data) }
