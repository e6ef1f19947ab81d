//go:build !linux

package wire

import "io"

// fileWriter returns the writer for a Segment.File.
func (s *socket) fileWriter() io.Writer { return s }
