package health

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
)

// resources are the descriptions that the rules read.
type resources struct {
	cluster     *api.Cluster
	topics      []api.Topic
	derivations []api.Derivation
	views       []api.View
	connectors  []api.AnyConnector
}

func just[T any](v T) func(context.Context) (T, error) {
	return func(context.Context) (T, error) { return v, nil }
}

func (r resources) source() Source {
	return Source{
		Broker: "1", Ready: func(context.Context) error { return nil },
		Cluster: just(r.cluster), Topics: just(r.topics), Derivations: just(r.derivations), Views: just(r.views),
		Connectors: just(r.connectors), Encryption: just[*api.SecretEncryption](nil), Pipelines: just[[]api.Pipeline](nil),
		Mistakes: just[[]api.FlowProblem](nil), Tables: just[[]api.Table](nil), Queues: just[[]api.Queue](nil),
	}
}

// wantProblems compares the beginning of each problem, as "KIND NAME CONDITION [ACTIONS] RECORD: CAUSE. REMEDY".
func wantProblems(t *testing.T, s Source, kinds []api.ProblemKind, want ...string) {
	t.Helper()
	all, err := Examine(t.Context(), s, kinds...)
	if err != nil || len(all) != len(want) {
		t.Fatalf("got %+v, %v; want %d problems", all, err, len(want))
	}
	for i, p := range all {
		var record string
		if p.Record != nil {
			record = fmt.Sprintf(" %d:%d", p.Record.Partition, p.Record.Offset)
		}
		got := fmt.Sprintf("%s %s %s %v%s: %s. %s", p.Kind, p.Name, p.Condition, p.Actions, record, p.Cause, p.Remedy)
		if !strings.HasPrefix(got, want[i]) {
			t.Errorf("got  %s\nwant %s", got, want[i])
		}
	}
}

func TestProblemsOfBrokers(t *testing.T) {
	wantProblems(t, resources{cluster: &api.Cluster{ClusterID: "c", Leaderless: 2, Brokers: []api.Broker{
		{ID: "1", State: api.BrokerServing, Behind: 3, Failing: 1, Certificates: []api.Certificate{
			{Setting: "tls-cert"},
			{Setting: "peer-cert", Subject: "CN=b", Problem: "expired at noon"},
			{Setting: "peer-ca", Subject: "CN=CA", Problem: "expires at noon"},
		}},
		{ID: "2", HTTP: "http://b:8640", State: api.BrokerUnreachable},
		{ID: "3", HTTP: "http://c:8640", State: api.BrokerUnreachable, Maintenance: true, Peer: "c:8641", UnreachableCause: "c:8641: TLS failed"},
	}}}.source(), nil,
		"broker 1 failing []: 1 replica damaged",
		"broker 1 warning []: the certificate CN=b in --peer-cert expired at noon. Renew",
		"broker 1 warning []: the certificate CN=CA in --peer-ca expires at noon. Replace the CA",
		"broker 2 failing [maintenance]: it cannot be reached at http://b:8640. Start it",
		"broker 3 failing []: it cannot be reached at its peer address c:8641: TLS failed. Start it",
		"cluster c failing []: a majority of the voting brokers",
		"cluster c failing []: 2 partitions without a leader",
		"cluster c warning []: 3 partitions with fewer replicas")
}

func TestProblemsOfTransforms(t *testing.T) {
	s := resources{
		derivations: []api.Derivation{
			{Name: "manual", Paused: true, Progress: []api.DerivationProgress{{Lag: 5}}},
			{Name: "old-loss", Account: &api.Account{Discarded: api.RecordOutcome{Records: 3}}},
			{Name: "lossy", Account: &api.Account{Problem: "3 records were discarded"}},
			{Name: "unloaded", Progress: []api.DerivationProgress{{Partition: -1, Error: "no module"}, {Partition: -1, Error: "no module"}}},
			{
				Name: "halted", Paused: true, PauseReason: "bad", PausedRecord: &api.RecordPosition{Partition: 1, Offset: 7},
				Progress: []api.DerivationProgress{{Partition: 0, Error: "bad"}, {Partition: 1, Error: "bad"}},
			},
		},
		views: []api.View{{Name: "v", Stop: &api.ViewStop{Partition: 2, Offset: 4, Stage: "stage 0 (a@1)", Reason: "bad"}}},
	}.source()
	const stopped = "view v stopped [skip] 2:4: readers stop at offset 4 of partition 2: stage 0 (a@1): bad. Change"
	wantProblems(t, s, nil,
		"derivation lossy discarding [acknowledge]: 3 records were discarded. See 'wasmill derive get lossy'",
		"derivation unloaded failing []: no module",
		"derivation halted paused [dead_letter skip resume] 1:7: bad. The derivation has paused itself",
		stopped)
	wantProblems(t, s, ClusterKinds)
	s.Derivations = func(context.Context) ([]api.Derivation, error) { return nil, errors.New("no time") }
	wantProblems(t, s, nil, "broker 1 unknown []: it cannot check the derivations: no time", stopped)
	wantProblems(t, s, []api.ProblemKind{api.ProblemOfView}, stopped)
	if _, err := Examine(t.Context(), s, "views"); err == nil {
		t.Error("an unknown kind is accepted")
	}
}

func TestLateRecordsNameEachTopicThatHoldsThem(t *testing.T) {
	stage := func(onError api.OnError, topic, config string) api.Stage {
		return api.Stage{OnError: onError, DeadLetterTopic: topic, Config: json.RawMessage(config)}
	}
	derivation := func(name string, stages ...api.Stage) api.Derivation {
		return api.Derivation{Name: name, Stages: stages, Account: &api.Account{Late: 2, DeadLettered: api.RecordOutcome{LastAt: time.Now()}}}
	}
	const window = `{"size":"1m"}`
	validate := stage(api.OnErrorDeadLetter, "invalid", `{"require":["id"]}`)
	wantProblems(t, resources{
		topics: []api.Topic{{Name: "purged"}, {Name: "a", Records: 1}, {Name: "invalid", Records: 1}},
		derivations: []api.Derivation{
			derivation("explicit", validate, stage(api.OnErrorDeadLetter, "a", window)),
			derivation("two", stage("pause", "a", window), stage(api.OnErrorDeadLetter, "b", `{"within":"1m"}`), stage("pause", "a", window)),
			derivation("second", stage("pause", "purged", window), stage("pause", "a", window)),
			derivation("purged", validate, stage("pause", "purged", window)),
			derivation("dropping", stage(api.OnErrorDeadLetter, "a", `{"size":"1m","late":"drop"}`)),
		},
	}.source(), nil,
		"derivation explicit warning []: its results lack 2 late records; see the dead-letter topic a.",
		"derivation two warning []: its results lack 2 late records; see the dead-letter topics a, b.",
		"derivation second warning []: its results lack 2 late records; see the dead-letter topic a.")
}

func TestActionsOfSinks(t *testing.T) {
	sink := func(name string, state api.ConnectorState, spec, cause string) api.AnyConnector {
		return api.AnyConnector{
			ConnectorInfo: api.ConnectorInfo{Kind: api.KindSink, Name: name, State: state, LastError: cause, CreatorDenied: name == "orphan"},
			Spec:          new(json.RawMessage(spec)),
		}
	}
	wantProblems(t, resources{connectors: []api.AnyConnector{
		sink("paused", api.ConnectorPaused, `{}`, "partition 1, offset 2: a past error"),
		sink("retrying", api.ConnectorFailing, `{}`, "delivery: partition 1, offset 2: status 500"),
		sink("refused", api.ConnectorHalted, `{}`, "partition 0, offset 9: status 422"),
		sink("quoting", api.ConnectorFailing, `{}`, "delivery: response: partition 1, offset 2: x"),
		sink("table", api.ConnectorHalted, `{"iceberg":{}}`, "partition 0, offset 9: no row"),
		sink("orphan", api.ConnectorHalted, `{}`, "its creator was deleted"),
	}}.source(), nil,
		"sink retrying failing [skip] 1:2:", "sink refused halted [skip resume] 0:9:", "sink quoting failing []:",
		"sink table halted [resume] 0:9:", "sink orphan halted [take_over]:")
}
