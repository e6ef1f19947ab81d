// Package backup creates, verifies, prunes and restores backups of a cluster.
//
// A backup is a manifest and the chunks that it names. Chunks are immutable and shared between backups. The manifest
// is written last, so an interrupted backup leaves only unreferenced chunks.
package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/time/rate"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/objectstore"
)

const (
	markerName   = "wasmill-backup.json"
	manifestsDir = "backups"
	chunksDir    = "chunks"
	locksDir     = "locks"

	// Parallelism is the number of partitions that are copied at a time.
	Parallelism = 4
)

// ErrNoBackup means that a store lacks the requested backup.
var ErrNoBackup = errors.New("backup not found")

// Repository is a store of backups.
type Repository struct {
	Store *objectstore.Store
	// Rate limits the bytes per second that are read from the cluster or the store; 0 for no limit.
	Rate int64
	// OnStart is called with the approximate number of bytes to process, and OnProgress, concurrently, with each part.
	// Both may be nil.
	OnStart, OnProgress func(bytes int64)
	// OnNewCut is called with the reason before a backup continues from a newer cut. It may be nil.
	OnNewCut func(cause error)

	limiter *rate.Limiter
}

func (r *Repository) start(total int64) {
	if r.Rate > 0 {
		r.limiter = rate.NewLimiter(rate.Limit(r.Rate), int(min(r.Rate/10+1, 1<<20)))
	}
	if r.OnStart != nil {
		r.OnStart(total)
	}
}

// advance waits until the rate limit covers n more bytes, and reports them.
func (r *Repository) advance(ctx context.Context, n int) error {
	for left := n; r.limiter != nil && left > 0; left -= r.limiter.Burst() {
		if err := r.limiter.WaitN(ctx, min(left, r.limiter.Burst())); err != nil {
			return err
		}
	}
	if r.OnProgress != nil {
		r.OnProgress(int64(n))
	}
	return nil
}

// checkMarker fails with fs.ErrNotExist unless the store is one for backups.
func (r *Repository) checkMarker(ctx context.Context) error {
	data, err := r.Store.Get(ctx, nil, markerName, 1<<16)
	if err != nil {
		return err
	}
	if _, err := decodeEnvelope(data); errors.Is(err, ErrNewer) {
		return fmt.Errorf("%s: %w", r.Store.Location, err)
	}
	return nil // a damaged marker harms no backup
}

// prepare marks an empty store as one for backups. Any other store must have the mark, because pruning deletes files.
func (r *Repository) prepare(ctx context.Context) error {
	if err := r.checkMarker(ctx); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	found, err := r.Store.List(ctx, "", 16)
	if err != nil {
		return err
	}
	for _, o := range found {
		if !strings.HasPrefix(o.Name, markerName) && r.checkMarker(ctx) != nil { // another backup may have been first
			return fmt.Errorf("%s contains %s and is not a backup location; choose an empty directory or prefix",
				r.Store.Location, o.Name)
		}
	}
	marker, err := json.Marshal(envelope{Format: format})
	if err == nil {
		err = r.Store.Put(ctx, markerName, marker)
	}
	if err != nil {
		return err
	}
	return r.Store.Flush(ctx, "")
}

// An id is the time of the cut and the name of its history, which clusterOf returns.
const idTime = "20060102T150405.000Z"

var idPattern = regexp.MustCompile(`^\d{8}T\d{6}\.\d{3}Z-[\w.-]+$`)

func clusterOf(id string) string { return id[len(idTime)+1:] }

func manifestName(id string) string { return manifestsDir + "/" + id + ".json" }

// IDs lists the backups, oldest first.
func (r *Repository) IDs(ctx context.Context) (ids []string, err error) {
	objects, err := r.Store.List(ctx, manifestsDir, 0)
	if err != nil {
		return nil, err
	}
	for _, o := range objects {
		if id := strings.TrimSuffix(path.Base(o.Name), ".json"); idPattern.MatchString(id) && manifestName(id) == o.Name {
			ids = append(ids, id)
		}
	}
	err = r.checkMarker(ctx)
	if errors.Is(err, fs.ErrNotExist) {
		if err = nil; len(ids) == 0 {
			err = fmt.Errorf("%w: %s is not a backup location", ErrNoBackup, r.Store.Location)
		}
	}
	slices.Sort(ids)
	return ids, err
}

// Find returns the backup with an id, or the newest if id is empty. It never falls back to an older backup.
func (r *Repository) Find(ctx context.Context, id string) (*Manifest, error) {
	ids, err := r.IDs(ctx)
	switch {
	case err != nil:
		return nil, err
	case id != "" && !slices.Contains(ids, id):
		return nil, fmt.Errorf("%w: %s has no backup %q", ErrNoBackup, r.Store.Location, id)
	case id != "":
		return r.Manifest(ctx, id)
	case len(ids) == 0:
		return nil, fmt.Errorf("%w: %s has no complete backup", ErrNoBackup, r.Store.Location)
	}
	series := r.series(ctx, ids)
	if slices.ContainsFunc(ids, func(other string) bool { return series.of(other) != series.of(ids[0]) }) {
		return nil, fmt.Errorf("%s has backups of several clusters, or of a cluster and its copies; give the id of a "+
			"backup, as 'wasmill backup list' shows it (for a restore, with --backup)", r.Store.Location)
	}
	return r.Manifest(ctx, ids[len(ids)-1])
}

// Manifest reads the manifest of a backup that IDs lists.
func (r *Repository) Manifest(ctx context.Context, id string) (*Manifest, error) {
	data, err := r.Store.Get(ctx, nil, manifestName(id), MaxObjectBytes)
	if err != nil {
		return nil, err
	}
	m, err := decodeManifest(data)
	if err == nil && m.ID != id {
		err = damaged("the manifest is that of backup %.64q", m.ID)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", manifestName(id), err)
	}
	return m, nil
}

// read appends a blob to dst[:0] and verifies it. After an error, dst must not be reused.
func (r *Repository) read(ctx context.Context, dst []byte, b Blob) ([]byte, error) {
	data, err := r.Store.Get(ctx, dst[:0], b.name(), b.Size+1)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, damaged("%s is missing", b.name())
	case err != nil:
		return nil, err
	case !b.matches(data):
		return nil, damaged("%s fails its checksum", b.name())
	}
	return data, r.advance(ctx, len(data))
}

// image reads the metadata of a backup, and checks that the manifest is complete.
func (r *Repository) image(ctx context.Context, m *Manifest) (*metadata.Image, error) {
	data, err := r.read(ctx, nil, m.Metadata)
	if err != nil {
		return nil, err
	}
	image, err := decodeImage(data)
	if err != nil {
		return nil, err
	}
	return image, m.covers(image)
}

func decodeImage(data []byte) (*metadata.Image, error) {
	image, err := metadata.DecodeImage(data)
	if err != nil { // the checksum was right, so it has members or a version that this release does not know
		return nil, fmt.Errorf("%w: %w", ErrNewer, err)
	}
	return image, nil
}

// inventory is the size of each object in chunksDir, by name.
type inventory map[string]int64

func (r *Repository) inventory(ctx context.Context) (inventory, error) {
	objects, err := r.Store.List(ctx, chunksDir, 0)
	sizes := make(inventory, len(objects))
	for _, o := range objects {
		sizes[o.Name] = o.Size
	}
	return sizes, err
}

func (i inventory) has(b Blob) bool { return i[b.name()] == b.Size }

// checkPresent fails unless the store has every blob of a backup with its size.
func (r *Repository) checkPresent(ctx context.Context, m *Manifest) error {
	stored, err := r.inventory(ctx)
	if err != nil {
		return err
	}
	for b := range m.blobs() {
		if size, ok := stored[b.name()]; !ok {
			return damaged("%s is missing", b.name())
		} else if size != b.Size {
			return damaged("%s has %d bytes instead of %d", b.name(), size, b.Size)
		}
	}
	return nil
}
