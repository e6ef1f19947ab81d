//go:build unix

package harness

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/wasmill/wasmill/raftstore/peer/peertest"
	"github.com/wasmill/wasmill/tests/launch"
)

// StartSeaweed starts a SeaweedFS that ends with the test. It returns nil unless launch.SeaweedVariable is set.
func StartSeaweed(tb testing.TB) *launch.Seaweed {
	tb.Helper()
	s := &launch.Seaweed{Binary: os.Getenv(launch.SeaweedVariable), Attributes: launch.EndWithParent()}
	if s.Binary == "" {
		return nil
	}
	s.Dir = tb.TempDir()
	for i := range s.Ports {
		s.Ports[i] = int(netip.MustParseAddrPort(peertest.FreeAddress(tb)).Port())
	}
	tb.Cleanup(func() {
		if check(tb, s.Kill()); tb.Failed() {
			tb.Logf("log of SeaweedFS:\n%s", s.Log())
		}
	})
	runSeaweed(tb, s)
	return s
}

func runSeaweed(tb testing.TB, s *launch.Seaweed) {
	tb.Helper()
	ctx, cancel := context.WithTimeout(tb.Context(), Patience)
	defer cancel()
	check(tb, s.Start(ctx))
}

func check(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

const tierPrefix = "tier/"

// Store is a tier store that a test can break. Not safe for concurrent use.
type Store struct {
	Location string   // for --tier-store
	Env      []string // that its users need
	Dir      string   // with the objects; "" for S3

	tb      testing.TB
	seaweed *launch.Seaweed // nil for a directory
	proxy   *proxy          // between the brokers and seaweed
}

// NewStore returns a bucket of a new SeaweedFS if launch.SeaweedVariable is set, and otherwise a directory.
func NewStore(tb testing.TB) *Store {
	tb.Helper()
	seaweed := StartSeaweed(tb)
	if seaweed == nil {
		return NewDirectoryStore(tb)
	}
	p := startProxy(tb, seaweed.Address())
	return &Store{
		Location: "s3://" + launch.Bucket + "/" + tierPrefix, Env: launch.S3Env(p.listener.Addr().String()),
		tb: tb, seaweed: seaweed, proxy: p,
	}
}

// NewDirectoryStore returns a directory. Its Location is a symbolic link, so that an outage begins atomically.
func NewDirectoryStore(tb testing.TB) *Store {
	tb.Helper()
	s := &Store{Location: filepath.Join(tb.TempDir(), "tier"), Dir: tb.TempDir(), tb: tb}
	s.link(s.Dir)
	return s
}

func (s *Store) link(target string) {
	s.tb.Helper()
	check(s.tb, os.Symlink(target, s.Location+".new"))
	check(s.tb, os.Rename(s.Location+".new", s.Location))
}

// Configure returns the options of a broker that uses the store.
func (s *Store) Configure(o Options) Options {
	o.Args, o.Env = append(slices.Clip(o.Args), "--tier-store", s.Location), slices.Concat(o.Env, s.Env)
	return o
}

// Outage is a fault of a store. It lasts until Repair, which must precede the next one.
type Outage struct {
	Name  string
	Begin func()
}

// Break makes every operation on the store fail, until Repair.
func (s *Store) Break() {
	if s.seaweed == nil {
		s.link(os.DevNull)
	} else {
		s.proxy.set(proxyFault{refuses: true})
	}
}

// Outages lists the faults of this kind of store.
func (s *Store) Outages() []Outage {
	outages := []Outage{{"unreachable", s.Break}}
	if s.seaweed == nil {
		return outages
	}
	return append(outages,
		Outage{"killed", func() { check(s.tb, s.seaweed.Kill()) }},
		Outage{"paused", func() { Freeze(s.tb, s.seaweed.Process()) }},
		Outage{"slow", func() { s.proxy.set(proxyFault{delay: 300 * time.Millisecond}) }},
		Outage{"loses responses", func() { s.proxy.set(proxyFault{losesResponses: true}) }},
	)
}

// Repair ends any outage, and returns when the store serves.
func (s *Store) Repair() {
	s.tb.Helper()
	if s.seaweed == nil {
		s.link(s.Dir)
		return
	}
	if s.proxy.set(proxyFault{}); s.seaweed.Process() == nil {
		runSeaweed(s.tb, s.seaweed)
	}
	check(s.tb, s.seaweed.Process().Signal(syscall.SIGCONT))
}

// Unfinished ends the names that Objects gives to the data of unfinished uploads.
const Unfinished = ".tmp"

// Objects returns the sizes of all objects by name: CLUSTER/TOPIC_ID/PARTITION/NAME, or CLUSTER/topics/TOPIC_ID.
// It omits the marks of clusters, which are never deleted.
func (s *Store) Objects() map[string]int64 {
	s.tb.Helper()
	sizes := s.all()
	maps.DeleteFunc(sizes, func(name string, _ int64) bool { return strings.Contains(name, "/store-") })
	return sizes
}

func (s *Store) all() map[string]int64 {
	s.tb.Helper()
	if s.seaweed == nil {
		return s.files()
	}
	found, err := s.seaweed.Objects(s.tb.Context(), tierPrefix)
	check(s.tb, err)
	for upload := range s.seaweed.Client.ListIncompleteUploads(s.tb.Context(), launch.Bucket, tierPrefix, true) {
		check(s.tb, upload.Err)
		found[upload.Key+Unfinished] = upload.Size
	}
	sizes := map[string]int64{}
	for key, size := range found {
		sizes[strings.TrimPrefix(key, tierPrefix)] = size
	}
	return sizes
}

func (s *Store) files() map[string]int64 {
	s.tb.Helper()
	sizes := map[string]int64{}
	check(s.tb, fs.WalkDir(os.DirFS(s.Dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			var info fs.FileInfo
			if info, err = e.Info(); err == nil {
				sizes[name] = info.Size()
			}
		}
		if errors.Is(err, fs.ErrNotExist) { // a broker has just deleted it
			return nil
		}
		return err
	}))
	return sizes
}

// Orphans returns the objects that prove that a partition has garbage: unfinished uploads, and objects with the same
// sequence number, of which a manifest has only one unless records were deleted from an index object.
func (s *Store) Orphans() (names []string) {
	s.tb.Helper()
	first := map[string]string{} // by directory and sequence
	for name := range s.Objects() {
		dir, base := filepath.Split(name)
		switch fields := strings.Split(base, "-"); {
		case len(fields) < 4: // the registry of topics
		case strings.HasSuffix(name, Unfinished):
			names = append(names, name)
		case first[dir+fields[1]] != "":
			names = append(names, first[dir+fields[1]], name)
		default:
			first[dir+fields[1]] = name
		}
	}
	slices.Sort(names)
	return names
}
