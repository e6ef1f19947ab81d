package admin

import (
	"context"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// refuseOtherTopic refuses to point a view at another topic. The offsets of a view are those of its topic, and a running
// Kafka consumer cannot be told that they have lost their meaning.
func (svc *Transforms) refuseOtherTopic(ctx context.Context, view, topic string) error {
	image := svc.Meta.Image()
	if old := image.View(view); old != nil && old.Topic != topic {
		return errcode.New(errcode.AlreadyExists, "view %s reads another topic, which cannot be changed, because its consumers "+
			"would keep their offsets and skip records; create a view with a new name, and move the consumers to it", view)
	}
	t := image.Topic(topic)
	if t == nil || image.View(view) != nil || !(metadata.PutView{Name: view}).NameWasUsed(image) {
		return nil
	}
	if reads, err := svc.KafkaReader(ctx, view, t.ID); err != nil || !reads {
		return err
	}
	return errcode.New(errcode.AlreadyExists, "Kafka consumers of the deleted view %s are still running, and could keep offsets "+
		"of another topic; stop them first, or create a view with a new name", view)
}
