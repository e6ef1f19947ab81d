package preflight_test

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/broker/internal/preflight"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/registry"
	"github.com/wasmill/wasmill/plugins"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// patient limits are never reached, however slow the machine is.
var patient = preflight.Limits{Sample: time.Minute, Check: time.Minute, Registry: time.Minute}

// fixture is a broker with the module commands, and a caller.
type fixture struct {
	*brokertest.Broker
	t   *testing.T
	ctx context.Context
}

func start(t *testing.T) fixture {
	return prepare(t.Context(), t, brokertest.Start(t, broker.Options{}))
}

func prepare(ctx context.Context, t *testing.T, b *brokertest.Broker) fixture {
	f := fixture{b, t, ctx}
	b.Parts.Checker.Limits = patient
	_, _, err := f.PutModule(ctx, "commands", wasmtest.Commands(0))
	f.check(err)
	return f
}

var commands = api.Stage{Module: "commands"}

func (f fixture) check(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// plugin uploads a built-in plugin under another name, and returns a function that configures it.
func (f fixture) plugin(name string) func(config string, decode bool) api.Stage {
	wasm, err := plugins.Module(name)
	f.check(err)
	_, _, err = f.PutModule(f.ctx, "my-"+name, wasm)
	f.check(err)
	return func(config string, decode bool) api.Stage {
		return api.Stage{Module: "my-" + name, Config: json.RawMessage(config), Decode: decode}
	}
}

// topic creates a topic with one partition and settings of the form name=value.
func (f fixture) topic(name string, settings ...string) {
	f.t.Helper()
	config := map[string]string{}
	for _, s := range settings {
		key, value, _ := strings.Cut(s, "=")
		config[key] = value
	}
	_, err := f.CreateTopic(f.ctx, api.TopicSpec{Name: name, Partitions: 1, Config: config})
	f.check(err)
}

func (f fixture) produce(topic string, values ...string) {
	f.t.Helper()
	var records []broker.InputRecord
	for _, v := range values {
		records = append(records, broker.InputRecord{Record: record.Record{Value: []byte(v), Timestamp: time.Now().UnixMilli()}})
	}
	_, err := f.ProduceRecords(f.ctx, topic, records)
	f.check(err)
}

// register adds an Avro schema with one optional string, and returns a value of it.
func (f fixture) register(subject, field string) string {
	f.t.Helper()
	text := fmt.Sprintf(`{"type":"record","name":"R","fields":[{"name":%q,"type":"string","default":""}]}`, field)
	answer, err := broker.NewSchemas(f.Broker.Broker).Serve(f.ctx, &registry.Request{
		Op: registry.Register, Subject: subject, Definition: schema.Definition{Text: text},
	})
	f.check(err)
	return string(binary.BigEndian.AppendUint32([]byte{0}, uint32(answer.Versions[0].ID))) + "\x02x"
}

func (f fixture) pipeline(topic string, stages ...api.Stage) []string {
	f.t.Helper()
	p, _, err := f.SetPipeline(f.ctx, topic, api.PipelineSpec{Stages: stages}, nil)
	f.check(err)
	return p.Warnings
}

func (f fixture) view(topic string, stages ...api.Stage) []string {
	f.t.Helper()
	v, _, err := f.PutView(f.ctx, topic+"-view", api.ViewSpec{Topic: topic, Stages: stages}, nil)
	f.check(err)
	return v.Warnings
}

// derivation returns the warnings of a derivation that processes no records.
func (f fixture) derivation(topic, output string, stages ...api.Stage) []string {
	f.t.Helper()
	d, _, err := f.PutDerivation(f.ctx, "d", api.DerivationSpec{Topic: topic, Output: output, StartFrom: api.StartLatest, Stages: stages}, nil)
	f.check(err)
	f.check(f.DeleteDerivation(f.ctx, "d", nil))
	return d.Warnings
}

// want requires one finding for each regular expression, in order.
func (f fixture) want(got []string, patterns ...string) {
	f.t.Helper()
	matches := len(got) == len(patterns)
	for i := 0; matches && i < len(got); i++ {
		matches = regexp.MustCompile(patterns[i]).MatchString(got[i])
	}
	if !matches {
		f.t.Errorf("findings:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(patterns, "\n"))
	}
}
