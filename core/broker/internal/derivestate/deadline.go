package derivestate

import (
	"strconv"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/stream/flows"
)

// ownerID returns the id of the derivation or step in the name of an internal topic.
func ownerID(topic string) (id uint64, internal bool) {
	number, internal := strings.CutPrefix(topic, catalog.StateTopicPrefix)
	number, _, _ = strings.Cut(number, "_") // the suffix of an answer log, a shuffle topic or a stand-in
	id, err := strconv.ParseUint(number, 10, 64)
	return id, internal && err == nil
}

// Owner returns the name of the derivation that an internal topic belongs to, or "".
func Owner(image *metadata.Image, topic string) string {
	if id, internal := ownerID(topic); internal && image.DerivationByID(id) != nil {
		return image.DerivationByID(id).Declared().Name
	}
	return ""
}

// inheritedDeadline returns the shortest deadline of the compacted topics whose records or rows can reach a derivation, or 0.
// Its internal topics get that deadline, because they can hold the same values.
func inheritedDeadline(image *metadata.Image, d *metadata.Derivation) (shortest time.Duration) {
	for _, n := range flows.Of(image).Upstream(flow.Any, flow.Derivation.Named(d.Declared().Name)) {
		t := image.Topic(n.Name)
		if n.Kind != flow.Topic || !t.Compacted() {
			continue
		}
		if deadline := t.Deadline(); deadline > 0 && (shortest == 0 || deadline < shortest) {
			shortest = deadline
		}
	}
	return shortest
}
