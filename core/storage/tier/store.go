package tier

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"log/slog"
	"path"
	"sync/atomic"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/objectstore"
)

// Options configure a Store.
type Options struct {
	Objects    *objectstore.Store // nil for a broker without a tier store
	CacheBytes int64              // memory for blocks and indexes that were read
	// Pace is called before so many bytes are uploaded, and may wait. It may be nil.
	Pace func(ctx context.Context, bytes int) error
	// Marks returns the cluster's mark or, until it has one, those of the clusters whose objects it has inherited. It may
	// be nil.
	Marks func() []Mark
	// Claim is nil for a restore, which writes only to a directory that no cluster has used.
	Claim  *ClaimOptions
	Logger *slog.Logger
}

// Store is a broker's access to the tier store. It is safe for concurrent use.
type Store struct {
	Options
	cache *cache
	claim *claim // nil without Options.Claim
	later atomic.Pointer[laterObject]

	takeOvers atomic.Int64 // calls of TookOver

	uploaded, downloaded, deleted         atomic.Int64
	writeErrors, readErrors, deleteErrors atomic.Int64
}

// NewStore does not connect. Background reads end with ctx.
func NewStore(ctx context.Context, o Options) *Store {
	s := &Store{Options: o}
	s.cache = newCache(ctx, o.CacheBytes)
	if o.Claim != nil {
		s.claim = newClaim(s, *o.Claim)
	}
	return s
}

// Wait returns when the background reads have ended, after the end of the context of NewStore.
func (s *Store) Wait() { s.cache.wait() }

// Figures are totals since the broker started, except CacheBytes.
type Figures struct {
	UploadedBytes, DownloadedBytes, DeletedObjects int64
	// The errors count failed operations on the store. Listings count as deletions, which they serve.
	WriteErrors, ReadErrors, DeleteErrors int64
	CacheBytes                            int64
}

// Figures returns the current figures.
func (s *Store) Figures() Figures {
	return Figures{
		UploadedBytes: s.uploaded.Load(), DownloadedBytes: s.downloaded.Load(), DeletedObjects: s.deleted.Load(),
		WriteErrors: s.writeErrors.Load(), ReadErrors: s.readErrors.Load(), DeleteErrors: s.deleteErrors.Load(),
		CacheBytes: s.cache.size(),
	}
}

// errNoStore is the error of every operation of a broker without a tier store.
var errNoStore = errcode.New(errcode.TierUnavailable, "this broker has no tier store; start it with --tier-store")

// failed counts an error of the object store, unless ctx has ended, and gives it a code.
func failed(ctx context.Context, counter *atomic.Int64, err error) error {
	if err == nil || ctx.Err() != nil {
		return err
	}
	counter.Add(1)
	return errcode.New(errcode.TierUnavailable, "tier store: %w", err)
}

// content is what an extent locates.
type content struct {
	block    []byte
	children []Extent
}

// download reads and verifies the content of an extent in the named object. The buffer is empty, and may be nil.
func (s *Store) download(ctx context.Context, buffer []byte, name string, e Extent) (c content, _ error) {
	if s.Objects == nil {
		return c, errNoStore
	}
	data, intact, err := getIntact(func() ([]byte, error) {
		data, err := s.Objects.GetRange(ctx, buffer, name, objectstore.Range{Offset: e.Position, Length: int64(e.Length)})
		s.downloaded.Add(int64(len(data)))
		return data, err
	}, func(data []byte) bool { return crc32.Checksum(data, castagnoli) == e.Checksum })
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if err := s.findOwnMark(ctx); err != nil { // the object is not lost if this is another store
			return c, err
		}
		return c, s.lost(name, e, "is missing")
	case err != nil:
		return c, failed(ctx, &s.readErrors, err)
	case len(data) != int(e.Length):
		return c, s.lost(name, e, "is truncated")
	case !intact:
		return c, s.lost(name, e, fmt.Sprintf("fails its checksum at byte %d", e.Position))
	case e.Level == levelBlock:
		return content{block: data}, nil
	}
	if c.children, err = decodeIndex(e, data); err != nil {
		return c, s.lost(name, e, fmt.Sprintf("is unreadable (%v)", err))
	}
	return c, nil
}

// getIntact reads data, and reads it once more if it fails a check. Damage in transit is then not taken for a damaged object.
func getIntact(get func() ([]byte, error), check func([]byte) bool) (data []byte, intact bool, err error) {
	for range 2 {
		if data, err = get(); err != nil || check(data) {
			return data, err == nil, err
		}
	}
	return data, false, nil
}

func (s *Store) lost(name string, e Extent, problem string) error {
	s.readErrors.Add(1)
	return errcode.New(errcode.CorruptMessage,
		"object %s in the tier store %s %s, so offsets %d to %d cannot be read; check --tier-store, or restore the object",
		name, s.Objects.Location, problem, e.From, e.To-1).InStorage()
}

// list returns at most limit objects below a directory, or all for 0.
func (s *Store) list(ctx context.Context, dir string, limit int) ([]objectstore.Object, error) {
	if s.Objects == nil {
		return nil, errNoStore
	}
	objects, err := s.Objects.List(ctx, dir, limit)
	return objects, failed(ctx, &s.deleteErrors, err)
}

func (s *Store) putDurably(ctx context.Context, name string, data []byte) error {
	if s.Objects == nil {
		return errNoStore
	}
	err := s.Objects.Put(ctx, name, data)
	if err == nil {
		err = s.Objects.Flush(ctx, path.Dir(name))
	}
	return failed(ctx, &s.writeErrors, err)
}

// maxJSONBytes bounds a claim or a succession.
const maxJSONBytes = 4096

func (s *Store) putJSON(ctx context.Context, name string, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return s.putDurably(ctx, name, text)
}

func (s *Store) getJSON(ctx context.Context, name string, v any) (found bool, _ error) {
	text, _, err := getIntact(func() ([]byte, error) { return s.Objects.Get(ctx, nil, name, maxJSONBytes) }, json.Valid)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err == nil && json.Unmarshal(text, v) != nil {
		err = fmt.Errorf("the object %s is damaged; make sure that no copy of the cluster is running, then delete it", name)
	}
	return err == nil, failed(ctx, &s.readErrors, err)
}

func (s *Store) delete(ctx context.Context, cluster Cluster, name string) error {
	if err := s.prove(ctx, cluster); err != nil {
		return err
	}
	err := s.Objects.Delete(ctx, name)
	if err == nil {
		s.deleted.Add(1)
	}
	return failed(ctx, &s.deleteErrors, err)
}
