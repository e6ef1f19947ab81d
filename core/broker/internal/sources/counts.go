package sources

import (
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// Counts are this broker's counts of each source's requests since it started. It is safe for concurrent use.
type Counts struct {
	Image func() *metadata.Image

	mu      sync.Mutex
	sources map[uint64]*count // by connector id; guarded by mu
}

type count struct {
	api.SourceStatus
	failedAt time.Time
}

const maxRefusalBytes = 1000

func (c *count) noteRefusal(err error) {
	detail := errcode.From(err).Detail
	c.LastRefusal, c.LastRefusalAt = strings.ToValidUTF8(detail[:min(len(detail), maxRefusalBytes)], ""), time.Now().UTC()
}

func (c *count) noteSuccess(result api.WebhookResult) {
	switch c.LastDelivery = time.Now().UTC(); result {
	case api.WebhookStored:
		c.Stored++
	case api.WebhookDuplicate:
		c.Duplicates++
	case api.WebhookFiltered:
		c.Filtered++
	}
}

func (cs *Counts) get(id uint64) count {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if c := cs.sources[id]; c != nil {
		return *c
	}
	return count{}
}

// update changes the count of a source. The first request of a source discards the counts of deleted ones.
func (cs *Counts) update(id uint64, change func(*count)) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.sources == nil {
		cs.sources = map[uint64]*count{}
	}
	if cs.sources[id] == nil {
		stored := metadata.Connectors{Image: cs.Image()}
		maps.DeleteFunc(cs.sources, func(id uint64, _ *count) bool { return stored.ByID(id) == nil })
		cs.sources[id] = new(count)
	}
	change(cs.sources[id])
}

// ByName returns the counts of every source, including those without requests.
func (cs *Counts) ByName() map[string]api.SourceStatus {
	all := map[string]api.SourceStatus{}
	for _, c := range (metadata.Connectors{Image: cs.Image()}).List() {
		if c.Kind == string(api.KindSource) {
			all[c.Name] = cs.get(c.ID).SourceStatus
		}
	}
	return all
}
