package derivestate

import (
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/derive"
)

// HoldsCompaction reports whether compaction of a topic must stop at the position of an origin, even past its deadline.
// After a crash, a stateful derivation repeats the records from there on; without one of them, its state would not match
// its output. A paused derivation has written its checkpoint.
func HoldsCompaction(image *metadata.Image, topic, origin string) bool {
	id, _ := derive.DerivationOf(origin)
	return Reads(image, topic, origin) && !image.DerivationByID(id).Rests() && image.Topic(topicOf(id)) != nil
}

// Reads reports whether the position of an origin in a topic is that of a derivation in its source.
func Reads(image *metadata.Image, topic, origin string) bool {
	id, ok := derive.DerivationOf(origin)
	d := image.DerivationByID(id)
	return ok && d != nil && d.Topic == topic
}
