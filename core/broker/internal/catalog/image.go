package catalog

import (
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/abi"
)

// Shows reports whether a topic with its pipeline, or a view, is served as an image says.
func (t *Table) Shows(image *metadata.Image, name string) bool {
	if m := image.Topic(name); m != nil {
		served := t.Topics.Get(name)
		return served != nil && served.Now().Meta == m && served.Write.Current().Version() == PipelineVersion(image.Pipeline(name))
	}
	if m := image.View(name); m != nil {
		served := t.Views.Get(name)
		return served != nil && served.Meta == m && t.Shows(image, m.Topic)
	}
	return t.Topics.Get(name) == nil && t.Views.Get(name) == nil
}

// PipelineVersion is 0 for no pipeline.
func PipelineVersion(m *metadata.Pipeline) uint64 {
	if m == nil {
		return 0
	}
	return m.Version
}

// ReplicasOf is how many replicas a broker is to have.
func ReplicasOf(id string, image *metadata.Image) (n int) {
	for _, t := range image.Topics() {
		for p := range t.Partitions {
			if a := image.Assignment(t, p); a.Has(id) {
				n++
			}
		}
	}
	return n
}

// DeletedIn reports which topics the metadata once had and has no longer. What it never had is not
// ours to remove: then it is the metadata that is not what it was.
func DeletedIn(image *metadata.Image) func(topicID uint64) bool {
	return func(id uint64) bool {
		return image.Knew(metadata.TopicID(id)) && image.TopicByID(metadata.TopicID(id)) == nil
	}
}

// WriteSpec is what a version of a topic's write pipeline is loaded from; 0 is one that is not in the metadata.
func WriteSpec(topicName string, r metadata.Revision) transform.Spec {
	return transform.Spec{
		Name: topicName, Version: r.Version, Place: abi.PlaceWrite, Topic: topicName, Stages: r.Stages,
		Candidate: r.Candidate, AllWrites: r.AllWrites,
	}
}
