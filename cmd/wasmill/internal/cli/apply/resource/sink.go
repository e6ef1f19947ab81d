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
	r.exactlyOne("", "http, kafka and iceberg", s.HTTP != nil, s.Kafka != nil, s.Iceberg != nil)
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
	if s.Iceberg != nil {
		needs = append(needs, icebergNeeds(s.Iceberg)...)
	}
	return needs
}

func icebergNeeds(to *api.IcebergDestination) []Need {
	needs := append(secretNeeds("iceberg/token_secret", to.TokenSecret), secretNeeds("iceberg/tls", to.TLS.Secrets()...)...)
	if to.OAuth != nil {
		needs = append(needs, secretNeeds("iceberg/oauth/client_secret", to.OAuth.ClientSecret)...)
	}
	if to.Storage != nil {
		needs = append(needs, secretNeeds("iceberg/storage/secret_key_secret", to.Storage.SecretKeySecret)...)
	}
	if to.Subject != "" {
		needs = append(needs, Need{Ref: Ref{KindSchema, to.Subject}, Path: "iceberg/subject"})
	}
	return needs
}
