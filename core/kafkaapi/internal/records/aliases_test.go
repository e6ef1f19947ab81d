package records_test

import (
	"encoding/binary"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/internal/schema"
	"github.com/wasmill/wasmill/core/internal/schema/registry"
	"github.com/wasmill/wasmill/core/kafkaapi/internal/kafkatest"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/plugins"
)

// putAvro registers a schema with one string, and writes a value of it that is "x".
func (s *linkSite) putAvro(topic, field string) {
	s.t.Helper()
	answer, err := broker.NewSchemas(s.Broker).Serve(s.t.Context(), &registry.Request{
		Op: registry.Register, Subject: topic + "-value",
		Definition: schema.Definition{Text: `{"type":"record","name":"R","fields":[{"type":"string",` + field + `}]}`},
	})
	kafkatest.Must(s.t, err)
	value := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(answer.Versions[0].ID)), "\x02x"...)
	_, err = s.ProduceRecords(s.t.Context(), topic, []broker.InputRecord{{Record: record.Record{Value: value, Timestamp: linkEpoch}}})
	kafkatest.Must(s.t, err)
}

func TestARenamedFieldInPlainJSONCrossesTwoLinks(t *testing.T) {
	t.Parallel()
	a, b, c := startSite(t, 1), startSite(t, 1), startSite(t, 1)
	a.topic("raw", 1, "delete")
	a.topic("plain", 1, "delete")
	a.putAvro("raw", `"name":"email"`)
	wasm, err := plugins.Module("pass")
	kafkatest.Must(t, err)
	_, _, err = a.PutModule(t.Context(), "pass", wasm)
	kafkatest.Must(t, err)
	toJSON := api.DerivationSpec{Topic: "raw", Output: "plain", Stages: []api.Stage{{Module: "pass", Encode: "json"}}}
	_, _, err = a.PutDerivation(t.Context(), "plain", toJSON, nil)
	kafkatest.Must(t, err)
	b.link("a", a, "plain")
	c.link("b", b, "plain")
	const mask, masked = `{"mask":["email"]}`, "[redacted]"
	for _, s := range []*linkSite{b, c} {
		s.derive("plain", "masked", "redact", mask, 0)
		s.want("masked", masked)
	}
	a.putAvro("raw", `"name":"mail","aliases":["email"]`)
	b.want("masked", masked, masked)
	c.want("masked", masked, masked)

	_, err = broker.Links{Broker: c.Broker}.Promote(t.Context(), "b", api.LinkPromotion{Force: true})
	kafkatest.Must(t, err)
	c.derive("plain", "found", "filter", `{"keep":"value.email exists"}`, 0)
	c.want("found", `"email"`, `"mail"`)
}
