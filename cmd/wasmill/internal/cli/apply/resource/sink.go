package resource

import (
	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/api/settings"
	"github.com/wasmill/wasmill/core/errcode"
)

// Sink delivers a topic or view to another system.
type Sink struct {
	connector
	api.SinkSpec
}

func (s *Sink) bind() *connector {
	s.kind, s.spec = KindSink, &s.SinkSpec
	return &s.connector
}

// Load implements Resource.
func (s *Sink) Load(r *Report) {
	s.bind().load(r)
	if _, err := settings.VariantOf(s.SinkSpec); err != nil {
		r.Problem("", "%s", errcode.From(err).Detail)
	}
}

// Needs implements Resource.
func (s *Sink) Needs() []Need { return s.bind().needs() }
