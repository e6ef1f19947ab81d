package reconcile

import (
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/metadata"
)

// sweep removes what is left of topics that were made and deleted since the last pass: no pass has seen them, but the
// broker may have had them before it was started.
func (r *Reconciler) sweep(image *metadata.Image) {
	if !image.Missed(r.applied) {
		return
	}
	seen, deleted := r.applied, catalog.DeletedIn(image)
	err := r.Opener.Dir.Sweep(r.Opener.Stable, func(id uint64) bool { return deleted(id) && !seen.Knew(metadata.TopicID(id)) }, r.Logger)
	if err != nil {
		r.Logger.Warn("cannot remove the files of deleted topics; retrying at the next startup", "error", err)
	}
}
