package broker

import (
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/metadata"
)

// sweep removes what is left of topics that were made and deleted since the last pass: no pass has seen them, but the
// broker may have had them before it was started.
func (r *reconciler) sweep(image *metadata.Image) {
	if !image.Missed(r.applied) {
		return
	}
	seen, deleted := r.applied, catalog.DeletedIn(image)
	err := r.opener.dir.Sweep(r.opener.stable, func(id uint64) bool { return deleted(id) && !seen.Knew(metadata.TopicID(id)) }, r.logger)
	if err != nil {
		r.logger.Warn("what is left of deleted topics could not be removed; the next start tries again", "error", err)
	}
}
