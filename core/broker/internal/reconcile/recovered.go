package reconcile

import (
	"context"

	"github.com/wasmill/wasmill/core/metadata"
)

// SkipLostVersions precedes a command that assigns a version number. After a recovery, it agrees on the format version
// with which new names also skip the numbers that may be lost; see metadata.Lineage.SkippedVersions.
func (p *Proposer) SkipLostVersions(ctx context.Context) {
	if (metadata.Lineage{Image: p.Meta.Image()}).Recoveries() > 0 {
		p.AgreeIfKnown(ctx, metadata.CustodyVersion)
	}
}
