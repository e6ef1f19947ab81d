package sources

import (
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/connectors"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// Counts are this broker's counts of each source's requests since it started. It is safe for concurrent use.
type Counts struct {
	Image func() *metadata.Image

	mu      sync.Mutex // guards the contents of each count
	sources connectors.States[count]
}

type count struct {
	api.SourceStatus
	failedAt time.Time
	topics   []string // whose permissions protect LastRefusal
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

func (cs *Counts) get(id uint64) (current count) {
	cs.update(id, func(c *count) { current = *c })
	return current
}

func (cs *Counts) update(id uint64, change func(*count)) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	c := cs.sources.Get(cs.Image, id)
	if source := (metadata.Connectors{Image: cs.Image()}).ByID(id); source != nil && !slices.Equal(source.Writes, c.topics) {
		c.topics, c.LastRefusal, c.LastRefusalAt = source.Writes, "", time.Time{}
	}
	change(c)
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
