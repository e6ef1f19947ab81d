package catalog

import (
	"iter"

	"github.com/wasmill/wasmill/core/metadata"
)

// LoadingView returns a view that the table lacks because its modules are still loading, or nil. The result has no
// pipeline. Kafka clients stop consuming a view that is reported as unknown.
func (t *Table) LoadingView(image *metadata.Image, name string) *View {
	m := image.View(name)
	if m == nil || t.Views.Get(name) != nil || t.Topics.Get(name) != nil {
		return nil
	}
	if source := t.Topics.Get(m.Topic); source != nil {
		return &View{Meta: m, Source: source}
	}
	return nil
}

// AllViews returns the views of the table and those that are loading, by name.
func (t *Table) AllViews(image *metadata.Image) iter.Seq2[string, *View] {
	return func(yield func(string, *View) bool) {
		for name, v := range t.Views.All() {
			if !yield(name, v) {
				return
			}
		}
		for _, m := range image.Views() {
			if v := t.LoadingView(image, m.Name); v != nil && !yield(m.Name, v) {
				return
			}
		}
	}
}
