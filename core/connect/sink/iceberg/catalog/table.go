package catalog

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"
)

const mainBranch = "main"

// Table is the state of a table at one moment.
type Table struct {
	Metadata    `json:"metadata"`
	Config      map[string]string `json:"config"`
	Credentials []struct {
		Prefix string            `json:"prefix"`
		Config map[string]string `json:"config"`
	} `json:"storage-credentials"`

	defaults map[string]string // the catalog's configuration
}

// Metadata is the part of a table's metadata that an appending writer needs.
type Metadata struct {
	FormatVersion     int                                   `json:"format-version"`
	UUID              string                                `json:"table-uuid"`
	Location          string                                `json:"location"`
	LastSequence      int64                                 `json:"last-sequence-number"`
	LastColumnID      int                                   `json:"last-column-id"`
	CurrentSchemaID   int                                   `json:"current-schema-id"`
	Schemas           []*iceberg.Schema                     `json:"schemas"`
	DefaultSpecID     int                                   `json:"default-spec-id"`
	Specs             []iceberg.PartitionSpec               `json:"partition-specs"`
	Properties        map[string]string                     `json:"properties"`
	CurrentSnapshotID *int64                                `json:"current-snapshot-id"`
	Snapshots         []Snapshot                            `json:"snapshots"`
	Refs              map[string]map[string]json.RawMessage `json:"refs"`
}

// Snapshot is a version of a table's contents.
type Snapshot struct {
	ID           int64             `json:"snapshot-id"`
	Parent       *int64            `json:"parent-snapshot-id,omitempty"`
	Sequence     int64             `json:"sequence-number"`
	TimestampMS  int64             `json:"timestamp-ms"`
	ManifestList string            `json:"manifest-list"`
	Summary      map[string]string `json:"summary"`
	SchemaID     int               `json:"schema-id"`
}

// Check returns why the table cannot be appended to. The other methods need a table that passes.
func (t *Table) Check() error {
	switch {
	case t.FormatVersion != 2:
		return fmt.Errorf("the table has format version %d, and only version 2 is supported", t.FormatVersion)
	case slices.Contains(t.Schemas, nil) || t.Schema() == nil || t.Spec() == nil:
		return errors.New("the table's metadata lacks its current schema or partitioning")
	case t.CurrentSnapshotID != nil && *t.CurrentSnapshotID != -1 && (t.Current() == nil || t.Current().ManifestList == ""):
		return errors.New("the table's metadata lacks the manifest list of its current snapshot")
	}
	return nil
}

// Schema returns the current schema.
func (t *Table) Schema() *iceberg.Schema {
	if i := slices.IndexFunc(t.Schemas, func(s *iceberg.Schema) bool { return s.ID == t.CurrentSchemaID }); i >= 0 {
		return t.Schemas[i]
	}
	return nil
}

// Spec returns the partitioning of new files.
func (t *Table) Spec() *iceberg.PartitionSpec {
	if i := slices.IndexFunc(t.Specs, func(s iceberg.PartitionSpec) bool { return s.ID() == t.DefaultSpecID }); i >= 0 {
		return &t.Specs[i]
	}
	return nil
}

// Current returns the snapshot of the main branch, or nil.
func (t *Table) Current() *Snapshot {
	if i := slices.IndexFunc(t.Snapshots, func(s Snapshot) bool { return t.CurrentSnapshotID != nil && s.ID == *t.CurrentSnapshotID }); i >= 0 {
		return &t.Snapshots[i]
	}
	return nil
}

// Path returns the location of a new file. kind is data or metadata.
func (t *Table) Path(kind, name string) string {
	dir := cmp.Or(t.Properties["write."+kind+".path"], strings.TrimRight(t.Location, "/")+"/"+kind)
	return strings.TrimRight(dir, "/") + "/" + name
}

// StorageConfig returns the settings that the catalog provides for a location.
func (t *Table) StorageConfig(location string) map[string]string {
	config, longest := map[string]string{}, -1
	maps.Copy(config, t.defaults)
	maps.Copy(config, t.Config)
	var credentials map[string]string
	for _, c := range t.Credentials {
		if strings.HasPrefix(location, c.Prefix) && len(c.Prefix) > longest {
			credentials, longest = c.Config, len(c.Prefix)
		}
	}
	maps.Copy(config, credentials)
	return config
}
