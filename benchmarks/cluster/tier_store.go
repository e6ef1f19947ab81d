//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/wasmill/wasmill/benchmarks/measure"
	"github.com/wasmill/wasmill/tests/launch"
)

// tierStore is a directory, or a SeaweedFS with its data in that directory.
type tierStore struct {
	dir, location string
	env           []string
	seaweed       *launch.Seaweed
}

func openTierStore(ctx context.Context, kind, dir string) (*tierStore, error) {
	s, weed := &tierStore{dir: dir, location: dir}, os.Getenv(launch.SeaweedVariable)
	switch {
	case kind == "directory":
		return s, nil
	case kind != "s3" || weed == "":
		return nil, fmt.Errorf("-tier must be directory, or s3 with the weed program in %s", launch.SeaweedVariable)
	}
	weed, err := filepath.Abs(weed)
	if err != nil {
		return nil, err
	}
	s.seaweed = &launch.Seaweed{Binary: weed, Dir: dir, Attributes: launch.EndWithParent()}
	if err := launch.FreePorts(s.seaweed.Ports[:]); err != nil {
		return nil, err
	}
	s.location, s.env = "s3://"+launch.Bucket+"/tier", launch.S3Env(s.seaweed.Address())
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if err := s.seaweed.Start(ctx); err != nil {
		return nil, errors.Join(err, s.close())
	}
	return s, nil
}

func (s *tierStore) close() error {
	if s.seaweed == nil {
		return nil
	}
	return s.seaweed.Kill()
}

// processorTime is that of the store's process, if it has one.
func (s *tierStore) processorTime() time.Duration {
	if s.seaweed == nil {
		return 0
	}
	return measure.ProcessorTime(s.seaweed.Process().Pid)
}

func (s *tierStore) files() (names []string, _ error) {
	err := filepath.WalkDir(s.dir, func(name string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			names = append(names, name)
		}
		return err
	})
	return names, err
}

// objects returns the names of all objects, sorted.
func (s *tierStore) objects(ctx context.Context) ([]string, error) {
	if s.seaweed == nil {
		return s.files()
	}
	sizes, err := s.seaweed.Objects(ctx, "tier/")
	return slices.Sorted(maps.Keys(sizes)), err
}

// download reads an object with one request, and discards it.
func (s *tierStore) download(ctx context.Context, name string) (int64, error) {
	if s.seaweed != nil {
		return s.seaweed.Download(ctx, name, io.Discard)
	}
	f, err := os.Open(name)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	return io.CopyBuffer(struct{ io.Writer }{io.Discard}, struct{ io.Reader }{f}, make([]byte, mebibyte))
}
