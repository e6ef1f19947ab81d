package admin

import (
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// refuseOtherTopic refuses to point a view at another topic. The offsets of a view are those of its topic, and a running
// Kafka consumer cannot be told that they have lost their meaning.
func refuseOtherTopic(image *metadata.Image, view, topic string) error {
	if old := image.View(view); old != nil && old.Topic != topic {
		return errcode.New(errcode.AlreadyExists, "view %s reads another topic, which cannot be changed, because its consumers "+
			"would keep their offsets and skip records; create a view with a new name, and move the consumers to it", view)
	}
	return nil
}
