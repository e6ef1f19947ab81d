package metadata

import "slices"

// FieldAliases has the other names of fields in the plain JSON of a linked topic, as its source has reported them. It never
// changes once it belongs to an image.
type FieldAliases struct {
	Digest uint64       `json:"digest,omitempty"` // identifies the source's latest report
	List   []FieldAlias `json:"list,omitempty"`
}

// FieldAlias is schema.Alias.
type FieldAlias struct {
	Path     []string `json:"path,omitempty"`
	Other    []string `json:"other,omitempty"`
	Doubt    string   `json:"doubt,omitempty"`
	MaskOnly bool     `json:"mask_only,omitempty"`
}

// with returns the aliases after a report. The certain ones stay, because the copy can keep records that the source has
// forgotten. Both can be nil.
func (a *FieldAliases) with(report *FieldAliases) *FieldAliases {
	if report == nil || a != nil && a.Digest == report.Digest {
		return a
	}
	next := &FieldAliases{Digest: report.Digest, List: slices.Clone(report.List)}
	if a == nil {
		return next
	}
	for _, old := range a.List {
		if old.Doubt == "" && !slices.ContainsFunc(report.List, old.equals) {
			next.List = append(next.List, old)
		}
	}
	return next
}

func (a FieldAlias) equals(b FieldAlias) bool {
	return slices.Equal(a.Path, b.Path) && slices.Equal(a.Other, b.Other) && a.Doubt == b.Doubt && a.MaskOnly == b.MaskOnly
}
