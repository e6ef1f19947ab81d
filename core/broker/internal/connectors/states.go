package connectors

import (
	"maps"
	"sync"

	"github.com/wasmill/wasmill/core/metadata"
)

// States holds one value for each connector on this broker. Unlike an Instance, a value outlasts the changes of its
// connector. The zero value is ready for concurrent use.
type States[T any] struct {
	mu     sync.Mutex
	values map[uint64]*T // by connector id; guarded by mu
}

// Get returns the value of a connector. When it adds one, it discards those of deleted connectors.
func (s *States[T]) Get(image func() *metadata.Image, id uint64) *T {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.values[id] == nil {
		if s.values == nil {
			s.values = map[uint64]*T{}
		}
		stored := metadata.Connectors{Image: image()} // under the lock, so that it has every connector with a value
		maps.DeleteFunc(s.values, func(id uint64, _ *T) bool { return stored.ByID(id) == nil })
		s.values[id] = new(T)
	}
	return s.values[id]
}
