package records_test

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/registry"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
)

// register registers a record with one field for the values of a topic.
func (s *linkSite) register(topic, field string) (*registry.Answer, error) {
	return broker.NewSchemas(s.Broker).Serve(s.t.Context(), &registry.Request{
		Op: registry.Register, Subject: topic + "-value",
		Definition: schema.Definition{Text: `{"type":"record","name":"R","fields":[{` + field + `}]}`},
	})
}

// putAvro registers a schema with one field, and writes a value of it.
func (s *linkSite) putAvro(topic, field, encoded string) {
	s.t.Helper()
	answer, err := s.register(topic, field)
	kafkatest.Must(s.t, err)
	value := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(answer.Versions[0].ID)), encoded...)
	_, err = s.ProduceRecords(s.t.Context(), topic, []broker.InputRecord{{Record: record.Record{Value: value, Timestamp: linkEpoch}}})
	kafkatest.Must(s.t, err)
}

// toJSON creates the topic raw, and derives its values as plain JSON into the topic plain.
func (s *linkSite) toJSON() {
	s.t.Helper()
	s.topic("raw", 1, "delete")
	s.topic("plain", 1, "delete")
	s.push("pass")
	spec := api.DerivationSpec{Topic: "raw", Output: "plain", Stages: []api.Stage{{Module: "pass", Encode: "json"}}}
	_, _, err := s.PutDerivation(s.t.Context(), "plain", spec, nil)
	kafkatest.Must(s.t, err)
}

func TestARenamedFieldInPlainJSONCrossesTwoLinks(t *testing.T) {
	t.Parallel()
	a, b, c := startSite(t, 1), startSite(t, 1), startSite(t, 1)
	a.toJSON()
	a.putAvro("raw", `"type":"string","name":"email"`, "\x02x")
	b.link("a", a, "plain")
	c.link("b", b, "plain")
	const mask, masked = `{"mask":["email"]}`, "[redacted]"
	for _, s := range []*linkSite{b, c} {
		s.derive("plain", "masked", "redact", mask, 0)
		s.want("masked", masked)
	}
	a.putAvro("raw", `"type":"string","name":"mail","aliases":["email"]`, "\x02x")
	b.want("masked", masked, masked)
	c.want("masked", masked, masked)

	_, err := c.Broker.PromoteLink(t.Context(), "b", api.LinkPromotion{Force: true})
	kafkatest.Must(t, err)
	c.derive("plain", "found", "filter", `{"keep":"value.email exists"}`, 0)
	c.want("found", `"email"`, `"mail"`)
}

func timeIn(unit string) string {
	return `"name":"at","type":{"type":"long","logicalType":"timestamp-` + unit + `"}`
}

// The source is a new cluster, whose registry does not store the times of versions yet.
func TestAChangedTimeUnitHoldsALinkedFilterUntilItChanges(t *testing.T) {
	t.Parallel()
	a, b := startSite(t, 1), startSite(t, 1)
	a.toJSON()
	a.putAvro("raw", timeIn("millis"), "\x04")
	b.link("a", a, "plain")
	b.derive("plain", "recent", "filter", `{"keep":"value.at > 1"}`, 0)
	b.want("recent", `"at":2`)
	a.putAvro("raw", timeIn("micros"), "\x06")
	_, err := broker.NewSchemas(a.Broker).Serve(t.Context(), &registry.Request{Op: registry.DeleteVersion, Subject: "raw-value", Version: 1})
	kafkatest.Must(t, err)
	a.putAvro("raw", timeIn("micros"), "\x08")
	b.want("plain", `"at":2`, `"at":3`, `"at":4`)

	replicatest.Await(t, "the filter fails", func() bool {
		if got := b.values("recent"); len(got) > 1 {
			t.Fatalf("microseconds were compared with milliseconds: %q", got)
		}
		d, err := b.Derivation(t.Context(), "recent")
		return err == nil && strings.Contains(fmt.Sprint(d.Progress), "timestamp-micros")
	})
	b.derive("plain", "recent", "filter", `{"keep":"value.at > 3"}`, 0)
	b.pause("recent", false)
	b.want("recent", `"at":2`, `"at":4`)
}

func TestASubjectWithTwoTimeUnitsOutlastsAStageThatExpectsOne(t *testing.T) {
	t.Parallel()
	s := startSite(t, 1)
	s.toJSON()
	s.putAvro("raw", timeIn("millis"), "\x04")
	s.derive("plain", "recent", "filter", `{"keep":"value.at > 2"}`, 0)
	s.pause("recent", true)
	s.putAvro("raw", timeIn("micros"), "\x06")
	s.want("plain", `"at":2`, `"at":3`)
	remove := func(permanent bool) error {
		_, err := broker.NewSchemas(s.Broker).Serve(t.Context(), &registry.Request{Op: registry.DeleteSubject, Subject: "raw-value", Permanent: permanent})
		return err
	}
	kafkatest.Must(t, remove(false))
	s.pause("recent", false)
	s.awaitReport("recent", "timestamp-micros")
	if err := remove(true); err == nil || !strings.Contains(err.Error(), "time unit") {
		t.Errorf("permanent deletion: %v", err)
	}
	kafkatest.Must(t, s.DeleteDerivation(t.Context(), "recent", nil))
	kafkatest.Must(t, remove(true))
}

func TestAPromotedTopicWithTwoTimeUnitsCanBeTakenAsItIs(t *testing.T) {
	t.Parallel()
	a, b := startSite(t, 1), startSite(t, 1)
	a.toJSON()
	a.putAvro("raw", timeIn("millis"), "\x04")
	a.putAvro("raw", timeIn("micros"), "\x06")
	b.link("a", a, "plain")
	b.want("plain", `"at":2`, `"at":3`)
	_, err := b.Broker.PromoteLink(t.Context(), "a", api.LinkPromotion{Force: true})
	kafkatest.Must(t, err)
	const recent = `{"keep":"value.at > 2"}`
	b.derive("plain", "refused", "filter", recent, 0)
	b.awaitReport("refused", "pass,encode=json")

	b.push("pass")
	stages := []api.Stage{{Module: "pass", Encode: "json"}, {Module: "filter", Config: []byte(recent)}}
	b.topic("as-is", 1, "delete")
	_, _, err = b.PutDerivation(t.Context(), "as-is", api.DerivationSpec{Topic: "plain", Output: "as-is", Stages: stages}, nil)
	kafkatest.Must(t, err)
	b.want("as-is", `"at":3`)
}
