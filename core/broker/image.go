package broker

import (
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/transform"
	"github.com/wasmill/wasmill/wasm/abi"
)

// shows reports whether a topic with its pipeline, or a view, is served as an image says.
func (t *table) shows(image *metadata.Image, name string) bool {
	if m := image.Topic(name); m != nil {
		served := t.topics.Get(name)
		return served != nil && served.now().meta == m && served.write.Current().Version() == pipelineVersion(image.Pipeline(name))
	}
	if m := image.View(name); m != nil {
		served := t.views.Get(name)
		return served != nil && served.meta == m && t.shows(image, m.Topic)
	}
	return t.topics.Get(name) == nil && t.views.Get(name) == nil
}

func pipelineVersion(m *metadata.Pipeline) uint64 {
	if m == nil {
		return 0
	}
	return m.Version
}

// replicasOf is how many replicas a broker is to have.
func replicasOf(id string, image *metadata.Image) (n int) {
	for _, t := range image.Topics() {
		for p := range t.Partitions {
			if a := image.Assignment(t, p); a.Has(id) {
				n++
			}
		}
	}
	return n
}

// deletedIn reports which topics the metadata once had and has no longer. What it never had is not
// ours to remove: then it is the metadata that is not what it was.
func deletedIn(image *metadata.Image) func(topicID uint64) bool {
	return func(id uint64) bool {
		return image.Knew(metadata.TopicID(id)) && image.TopicByID(metadata.TopicID(id)) == nil
	}
}

// writeSpec is what a version of a topic's write pipeline is loaded from; 0 is one that is not in the metadata.
func writeSpec(topicName string, version uint64, stages []metadata.Stage, candidate *metadata.Candidate) transform.Spec {
	return transform.Spec{Name: topicName, Version: version, Place: abi.PlaceWrite, Topic: topicName, Stages: stages, Candidate: candidate}
}
