package resource

import (
	"maps"
	"slices"

	"github.com/wasmill/wasmill/core/api"
)

// Sink delivers a topic or view to another system.
type Sink struct {
	connector
	api.SinkSpec
}

func (s *Sink) bind() *connector {
	s.kind, s.spec, s.needs = KindSink, &s.SinkSpec, s.Needs
	return &s.connector
}

// Load implements Resource.
func (s *Sink) Load(r *Report) {
	s.bind().load(r)
	r.exactlyOne("", "http and kafka", s.HTTP != nil, s.Kafka != nil)
}

// Needs implements Resource.
func (s *Sink) Needs() []Need {
	needs := append(outputNeeds(s.DeadLetterTopic, "dead_letter_topic"), Need{Ref: Ref{KindTopic, s.Topic}, OrKind: KindView, Path: "topic"})
	if h := s.HTTP; h != nil {
		needs = slices.Concat(needs, outputNeeds(h.ReplyTopic, "http/reply_topic"),
			secretNeeds("http/url_suffix_secret", h.URLSuffixSecret), secretNeeds("http/signing_secrets", h.SigningSecrets...),
			secretNeeds("http/secret_headers", slices.Sorted(maps.Values(h.SecretHeaders))...), secretNeeds("http/tls", h.TLS.Secrets()...))
	}
	if s.Kafka != nil {
		needs = append(needs, secretNeeds("kafka/connection", s.Kafka.Connection.Secrets()...)...)
	}
	return needs
}
