package backup

import (
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/metadata"
)

// format is the version of manifests, chunks and the layout of a store. See docs/formats/backup.md.
const format = 1

// MaxObjectBytes bounds what is read into memory: one entry of the largest size, after a full chunk.
const MaxObjectBytes = 1<<30 + 16<<20

var (
	// ErrDamaged means that a backup is incomplete or fails a checksum.
	ErrDamaged = errors.New("the backup is damaged")
	// ErrNewer means that a later release wrote a backup.
	ErrNewer = errors.New("the backup was written by a newer version of Wasmill")
)

func damaged(format string, args ...any) error {
	return fmt.Errorf("%w: %w", ErrDamaged, fmt.Errorf(format, args...))
}

// Manifest lists the contents of one backup.
type Manifest struct {
	ID         string      `json:"id"`
	ClusterID  string      `json:"cluster_id"`
	TakenAt    time.Time   `json:"taken_at"`
	CreatedBy  string      `json:"created_by"`
	Metadata   Blob        `json:"metadata"`
	Modules    []Blob      `json:"modules"`
	Partitions []Partition `json:"partitions"`
	// Copy and Directories tell the cluster from its file copies. Copy is metadata.Lineage.Copy.
	Copy        uint64                `json:"copy,omitempty"`
	Directories []api.BackupDirectory `json:"directories,omitempty"`
	// After a take-over, the backup supersedes the histories of the clusters in Replaces that end before TookOverAt.
	Replaces   []string  `json:"replaces,omitempty"` // see Manifest.cluster
	TookOverAt time.Time `json:"took_over_at,omitzero"`
	// Aliases and Merged are as in api.BackupSession.
	Aliases map[string]json.RawMessage `json:"aliases,omitempty"`
	Merged  []string                   `json:"merged,omitempty"`
}

// Partition is the backup of one partition.
type Partition struct {
	Topic   string `json:"topic"`
	TopicID uint64 `json:"topic_id"`
	Number  int32  `json:"partition"`
	// The records have offsets in [StartOffset, EndOffset). Those before CompactedEnd may have gaps.
	StartOffset  int64   `json:"start_offset"`
	CompactedEnd int64   `json:"compacted_end"`
	EndOffset    int64   `json:"end_offset"`
	Term         uint64  `json:"term"`
	State        Blob    `json:"state"`
	Chunks       []Chunk `json:"chunks"`
	// TieredEnd is where the chunks end that were read from the tier store. They have no aborted records, and State does
	// not list those transactions.
	TieredEnd int64 `json:"tiered_end,omitempty"`
	// Missing lists the offsets that the tier store did not return, in order. No chunk covers them.
	Missing []Missing `json:"missing,omitempty"`
}

// Chunk holds the entries with offsets in [From, To).
type Chunk struct {
	Blob
	From int64 `json:"from"`
	To   int64 `json:"to"`
	// LastTerm and LastAppendedAt identify the last entry, and so the history up to it.
	LastTerm       uint64 `json:"last_term"`
	LastAppendedAt int64  `json:"last_appended_at"`
}

func (p *Partition) String() string { return fmt.Sprintf("%s/%d", p.Topic, p.Number) }

// blobs iterates over everything that the backup needs. A blob can occur several times.
func (m *Manifest) blobs() iter.Seq[Blob] {
	return func(yield func(Blob) bool) {
		more := yield(m.Metadata)
		for _, b := range m.Modules {
			more = more && yield(b)
		}
		for _, p := range m.Partitions {
			more = more && yield(p.State)
			for _, c := range p.Chunks {
				more = more && yield(c.Blob)
			}
		}
	}
}

// Bytes is the size of the backup, including what it shares with others.
func (m *Manifest) Bytes() (n int64) {
	for b := range m.blobs() {
		n += b.Size
	}
	return n
}

// envelope is a stored manifest. SHA256 covers the exact bytes of Backup.
type envelope struct {
	Format int             `json:"format"`
	SHA256 string          `json:"sha256,omitempty"`
	Backup json.RawMessage `json:"backup,omitempty"`
}

func (m *Manifest) encode() ([]byte, error) {
	body, err := json.Marshal(m)
	if err != nil {
		return nil, err
	}
	return json.Marshal(envelope{format, blobOf(body).SHA256, body})
}

func decodeEnvelope(data []byte) (e envelope, err error) {
	err = json.Unmarshal(data, &e) // sets Format even if a later format changed the type of another member
	switch {
	case e.Format > format:
		return e, fmt.Errorf("%w: it has format %d, and this version supports %d", ErrNewer, e.Format, format)
	case err != nil:
		return e, damaged("invalid JSON: %w", err)
	case e.Format < 1:
		return e, damaged("the format version is missing")
	}
	return e, nil
}

func decodeManifest(data []byte) (*Manifest, error) {
	e, err := decodeEnvelope(data)
	if err != nil {
		return nil, err
	}
	if blobOf(e.Backup).SHA256 != e.SHA256 {
		return nil, damaged("the manifest fails its checksum")
	}
	m := new(Manifest)
	if err := json.Unmarshal(e.Backup, m); err != nil {
		return nil, damaged("invalid manifest: %w", err)
	}
	return m, m.check()
}

func (m *Manifest) check() error {
	for b := range m.blobs() {
		if !checksumPattern.MatchString(b.checksum()) || b.Size < 1 || b.Size > MaxObjectBytes {
			return damaged("the manifest has an invalid chunk %.64q of %d bytes", b.checksum(), b.Size)
		}
	}
	for _, p := range m.Partitions {
		if err := p.check(); err != nil {
			return err
		}
	}
	return nil
}

// check requires chunks or missing ranges for all offsets, except where compaction may have removed the last records.
func (p *Partition) check() error {
	next, ordered := p.StartOffset, 0 <= p.StartOffset && p.StartOffset <= p.CompactedEnd
	for _, c := range p.filled().Chunks {
		ordered = ordered && c.To > c.From && (c.From == next || c.From == p.CompactedEnd && next < c.From)
		next = c.To
	}
	if !ordered || max(next, p.CompactedEnd) != p.EndOffset {
		return damaged("the chunks of %s do not cover offsets %d to %d", p, p.StartOffset, p.EndOffset)
	}
	return nil
}

// covers requires exactly the partitions of the metadata, in its order, and all its modules.
func (m *Manifest) covers(image *metadata.Image) error {
	rest := m.Partitions
	for _, t := range image.Topics() {
		for number := range t.Partitions {
			if len(rest) == 0 || rest[0].TopicID != uint64(t.ID) || rest[0].Topic != t.Name || rest[0].Number != number {
				return damaged("partition %s/%d is missing", t.Name, number)
			}
			rest = rest[1:]
		}
	}
	if len(rest) > 0 {
		return damaged("partition %s is not in the metadata", &rest[0])
	}
	have := map[string]bool{}
	for _, b := range m.Modules {
		have[b.SHA256] = true
	}
	for _, hash := range moduleHashes(image) {
		if !have[hash] {
			return damaged("module %s is missing", hash)
		}
	}
	return nil
}

// moduleHashes lists the distinct hashes of all module versions.
func moduleHashes(image *metadata.Image) (hashes []string) {
	seen := map[string]bool{}
	for _, newest := range image.Modules() {
		for _, m := range image.ModuleVersions(newest.Name) {
			if !seen[m.SHA256] {
				hashes, seen[m.SHA256] = append(hashes, m.SHA256), true
			}
		}
	}
	return hashes
}
