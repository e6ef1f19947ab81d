package resource

import (
	"strings"

	"github.com/wasmill/wasmill/core/metadata"
)

const remoteStorage = "remote.storage.enable"

// planTiering finds what the cluster would refuse in new settings of tiered storage, and the records that they delete.
// old is zero for a new topic.
func (t *Topic) planTiering(p *Planning, old metadata.Tiering) {
	c := t.settings()
	switch {
	case c.Tiering.Enabled && t.compacts():
		p.conflict("config/"+remoteStorage, "topic %s is compacted, and compacted topics stay local; remove %s", t.Name, remoteStorage)
	case c.Tiering.Enabled:
		t.planLocalRetention(p, "local.retention.ms", c.Tiering.LocalMs, c.Retention.Milliseconds())
		t.planLocalRetention(p, "local.retention.bytes", c.Tiering.LocalBytes, c.RetentionBytes)
	case old.Enabled && c.Tiering.DeleteOnDisable:
		p.Losses = append(p.Losses, "its records in the tier store")
	case old.Enabled:
		p.conflict("config", "disabling tiered storage deletes the records of topic %s in the tier store; set "+
			"remote.log.delete.on.disable to confirm, or keep %s and set remote.log.copy.disable to only stop uploads", t.Name, remoteStorage)
	}
}

func (t *Topic) planLocalRetention(p *Planning, key string, local, total int64) {
	limit := strings.TrimPrefix(key, "local.")
	if local < metadata.Unlimited {
		p.conflict("config/"+key, "%s must be -2 (as %s), -1 (no limit) or at least 0", key, limit)
	} else if total > 0 && (local == metadata.Unlimited || local > total) {
		p.conflict("config/"+key, "%s must not exceed %s, which is %d", key, limit, total)
	}
}
