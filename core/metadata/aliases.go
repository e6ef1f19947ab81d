package metadata

import (
	"slices"
	"time"
)

// FieldAliases has the other names of fields in the plain JSON of a copied topic, as a link's source or a backup has reported
// them. It never changes once it belongs to an image.
type FieldAliases struct {
	Digest uint64       `json:"digest,omitempty"` // identifies the source's latest report
	List   []FieldAlias `json:"list,omitempty"`
}

// FieldAlias is schema.Alias.
type FieldAlias struct {
	Path     []string     `json:"path,omitempty"`
	Other    []string     `json:"other,omitempty"`
	Doubt    string       `json:"doubt,omitempty"`
	MaskOnly bool         `json:"mask_only,omitempty"`
	Versions []FieldUnits `json:"versions,omitempty"`
}

// FieldUnits is identical to schema.FieldUnits.
type FieldUnits = struct {
	Units      []string `json:"units,omitempty"`
	Registered int64    `json:"registered_ms,omitempty"`
	Deleted    int64    `json:"deleted_ms,omitempty"`
}

// with returns the aliases after a report. Certain renames and changed time units stay, because the copy can keep records and
// stages for versions that the source has forgotten. Both can be nil.
func (a *FieldAliases) with(report *FieldAliases, at time.Time) *FieldAliases {
	if report == nil || a != nil && a.Digest == report.Digest {
		return a
	}
	next := &FieldAliases{Digest: report.Digest, List: slices.Clone(report.List)}
	if a == nil {
		return next
	}
	for _, old := range a.List {
		if old.Doubt == "" && !slices.ContainsFunc(report.List, old.isReplacedBy) {
			next.List = append(next.List, old.forgottenAt(at))
		}
	}
	return next
}

func (a FieldAlias) isReplacedBy(b FieldAlias) bool {
	return slices.Equal(a.Path, b.Path) && slices.Equal(a.Other, b.Other) && a.Doubt == b.Doubt && a.MaskOnly == b.MaskOnly
}

// forgottenAt marks the versions before the last as deleted, because the source no longer reports them.
func (a FieldAlias) forgottenAt(at time.Time) FieldAlias {
	a.Versions = slices.Clone(a.Versions)
	for i := range len(a.Versions) - 1 {
		if a.Versions[i].Deleted == 0 {
			a.Versions[i].Deleted = at.UnixMilli()
		}
	}
	return a
}
