package resource

import "github.com/wasmill/wasmill/core/api"

// Source receives webhooks.
type Source struct {
	connector
	api.SourceSpec
}

func (s *Source) bind() *connector {
	s.kind, s.spec = KindSource, &s.SourceSpec
	return &s.connector
}

// Load implements Resource.
func (s *Source) Load(r *Report) { s.bind().load(r) }

// Needs implements Resource.
func (s *Source) Needs() []Need { return s.bind().needs() }
