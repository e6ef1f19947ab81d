package objectstore

import (
	"errors"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// Open returns the store at a location, which is a directory or s3://BUCKET/PREFIX. It does not connect. See S3Options for
// endpoint and getenv.
func Open(location, endpoint string, getenv func(string) string, timeout time.Duration) (*Store, error) {
	s := &Store{Location: location, Timeout: timeout}
	var err error
	switch {
	case strings.HasPrefix(location, "s3://"):
		s.Backend, err = NewS3(S3Options{Location: location, Endpoint: endpoint, Getenv: getenv})
	case location == "" || strings.Contains(location, "://") || strings.HasPrefix(strings.ToLower(location), "s3:"):
		err = errors.New("the location must be a directory or s3://BUCKET/PREFIX")
	case endpoint != "":
		err = errors.New("an S3 endpoint needs a location of the form s3://BUCKET/PREFIX")
	default:
		var root string
		root, err = filepath.Abs(location)
		s.Backend = Directory{FS: vfs.OS(), Root: filepath.ToSlash(root)}
	}
	if err != nil {
		return nil, err
	}
	return s, nil
}

// SpareProcessor keeps large reads of a directory from occupying all of Go's processors. A blocked read holds its
// processor for up to 10 ms, and without a free one no request is served.
func (s *Store) SpareProcessor() {
	if d, ok := s.Backend.(Directory); ok {
		d.Reads = make(chan struct{}, max(runtime.GOMAXPROCS(0)-1, 1))
		s.Backend = d
	}
}
