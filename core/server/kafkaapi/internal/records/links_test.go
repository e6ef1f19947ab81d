package records_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/plugins"
)

const (
	linkMinute = int64(60_000)
	linkEpoch  = 1_600_000_020_000 // a full minute in the past
)

// linkSite is a cluster in which each derivation is named after its output.
type linkSite struct {
	*kafkatest.Node
	t      *testing.T
	writes int
}

func startSite(t *testing.T, brokers int) *linkSite {
	o := kafkatest.Options{Brokers: brokers, Change: func(o *broker.Options) { o.AllowOutbound = []string{"127.0.0.1"} }}
	return &linkSite{Node: kafkatest.Start(t, o).Nodes[0], t: t}
}

func (s *linkSite) topic(name string, partitions int32, cleanup string) {
	s.t.Helper()
	_, err := s.CreateTopic(s.t.Context(), api.TopicSpec{Name: name, Partitions: partitions, Config: map[string]string{"cleanup.policy": cleanup}})
	kafkatest.Must(s.t, err)
}

func (s *linkSite) push(plugin string) {
	s.t.Helper()
	wasm, err := plugins.Module(plugin)
	kafkatest.Must(s.t, err)
	_, _, err = s.PutModule(s.t.Context(), plugin, wasm)
	kafkatest.Must(s.t, err)
}

// derive creates the output unless it exists.
func (s *linkSite) derive(source, output, module, config string, idleTimeoutMS int64) {
	s.t.Helper()
	if _, err := s.Topic(s.t.Context(), output); err != nil {
		s.topic(output, 1, "delete")
	}
	s.push(module)
	stages := []api.Stage{{Module: module, Config: []byte(config)}}
	_, _, err := s.PutDerivation(s.t.Context(), output, api.DerivationSpec{Topic: source, Output: output, Stages: stages, IdleTimeoutMS: idleTimeoutMS}, nil)
	kafkatest.Must(s.t, err)
}

func (s *linkSite) copy(source, output string) {
	s.t.Helper()
	s.derive(source, output, "filter", `{"keep":"value.v exists"}`, 0)
}

func (s *linkSite) join(source, output, table string) {
	s.t.Helper()
	s.derive(source, output, "lookup", `{"table":"`+table+`","into":"row"}`, 0)
}

func (s *linkSite) link(name string, from *linkSite, topics ...string) {
	s.t.Helper()
	spec, err := json.Marshal(api.LinkSpec{From: api.KafkaConnection{Brokers: []string{from.Address}}, Topics: topics})
	kafkatest.Must(s.t, err)
	_, _, err = broker.Connectors{Broker: s.Broker}.Put(s.t.Context(), api.KindLink, name, spec, broker.PutOptions{})
	kafkatest.Must(s.t, err)
	for _, topic := range topics {
		replicatest.Await(s.t, topic+" is linked", func() bool { _, err := s.Topic(s.t.Context(), topic); return err == nil })
	}
}

func (s *linkSite) pause(name string, paused bool) {
	s.t.Helper()
	_, err := s.AlterDerivation(s.t.Context(), name, api.DerivationChange{Paused: &paused}, nil)
	kafkatest.Must(s.t, err)
}

// put writes the value {"v":v} under the key "k", once for each time.
func (s *linkSite) put(topic string, partition int32, v int, times ...int64) {
	s.t.Helper()
	for _, at := range times {
		s.writes++
		r := record.Record{Key: []byte("k"), Value: fmt.Appendf(nil, `{"v":%d}`, v), Timestamp: linkEpoch + at}
		var err error
		replicatest.Await(s.t, "the partition takes the record", func() bool {
			_, err = s.ProduceOnce(s.t.Context(), topic, fmt.Sprint(s.writes), []broker.InputRecord{{Record: r, Partition: partition}})
			return err == nil || !errcode.From(err).Retriable()
		})
		kafkatest.Must(s.t, err)
	}
}

func (s *linkSite) values(topic string) []string {
	resp, err := s.Fetch(s.t.Context(), broker.FetchRequest{Partitions: []broker.FetchPartition{{Topic: topic, MaxBytes: 1 << 20}}})
	if err != nil {
		return nil
	}
	defer resp.Release()
	return recordtest.ValuesOf(s.t, resp.Partitions[0].Batches)
}

// want waits for as many values as there are parts, each of which one value must contain.
func (s *linkSite) want(topic string, parts ...string) {
	s.t.Helper()
	replicatest.Await(s.t, fmt.Sprint(topic, " has ", parts), func() bool { return len(s.values(topic)) >= len(parts) })
	if got := s.values(topic); !slices.EqualFunc(got, parts, strings.Contains) {
		s.t.Fatalf("%s has %q, want %q", topic, got, parts)
	}
}

// awaitReport waits for a text in the progress of a derivation, which must have no output meanwhile.
func (s *linkSite) awaitReport(name, text string) {
	s.t.Helper()
	replicatest.Await(s.t, name+" reports "+text, func() bool {
		if got := s.values(name); len(got) > 0 {
			s.t.Fatalf("%s did not wait: %q", name, got)
		}
		d, err := s.Derivation(s.t.Context(), name)
		return err == nil && strings.Contains(fmt.Sprint(d.Progress), text)
	})
}

func TestAJoinWaitsForFillersBehindTwoLinks(t *testing.T) {
	t.Parallel()
	a, b, c := startSite(t, 3), startSite(t, 1), startSite(t, 1)
	a.topic("raw", 3, "delete")
	a.topic("rows", 3, "compact")
	a.copy("raw", "rows")
	b.link("a", a, "rows")
	c.link("b", b, "rows")
	a.pause("rows", true)
	a.put("raw", 2, 7, 0)
	for _, s := range []*linkSite{b, c} {
		s.topic("orders", 1, "delete")
		s.join("orders", "joined", "rows")
		s.put("orders", 0, 1, 0)
		s.awaitReport("joined", "(a filler in its source is paused)")
	}
	a.pause("rows", false)
	b.want("joined", `"row":{"v":7}`)
	c.want("joined", `"row":{"v":7}`)
}

func TestJoinsThatFillEachOthersTablesThroughLinksDoNotDeadlock(t *testing.T) {
	t.Parallel()
	sites, tables := []*linkSite{startSite(t, 1), startSite(t, 1)}, []string{"of-a", "of-b"}
	for i, s := range sites {
		s.topic("in", 1, "delete")
		s.topic(tables[i], 1, "compact")
	}
	for i, s := range sites {
		s.link("other", sites[1-i], tables[1-i])
		s.join("in", tables[i], tables[1-i])
		s.pause(tables[i], true)
		s.put("in", 0, i, 0)
	}
	for i, s := range sites {
		s.pause(tables[i], false)
	}
	for i, s := range sites {
		s.want(tables[i], fmt.Sprintf(`"v":%d`, i))
	}
}

func TestEventTimeCrossesTwoLinks(t *testing.T) {
	t.Parallel()
	a, b, c := startSite(t, 1), startSite(t, 1), startSite(t, 1)
	a.topic("in", 2, "delete")
	a.copy("in", "merged")
	b.link("a", a, "merged")
	c.link("b", b, "merged")
	a.put("in", 0, 1, 0, linkMinute, 2*linkMinute)
	for _, s := range []*linkSite{b, c} {
		s.copy("merged", "local")
		s.want("local", "", "", "")
		s.derive("local", "counts", "aggregate", `{"size":"1m","grace":"0s"}`, api.IdleTimeoutOff)
		s.awaitReport("counts", "writers in the link's source")
	}
	a.put("in", 1, 1, 0, linkMinute, 2*linkMinute)
	b.want("counts", `"count":2`, `"count":2`)
	c.want("counts", `"count":2`, `"count":2`)

	c.derive("merged", "direct", "aggregate", `{"size":"1m","grace":"0s"}`, api.IdleTimeoutOff)
	c.want("direct", `"count":2`, `"count":2`)
}

// The window has state before the source gets the derivation that fills the topic, and keeps it.
func TestAWindowOnALinkedTopicFollowsNewWritersInTheSource(t *testing.T) {
	t.Parallel()
	a, b := startSite(t, 1), startSite(t, 1)
	a.topic("in", 2, "delete")
	a.topic("merged", 1, "delete")
	b.link("a", a, "merged")
	b.derive("merged", "direct", "aggregate", `{"size":"1m","grace":"0s","emit":"updates"}`, api.IdleTimeoutOff)
	a.put("merged", 0, 1, 0)
	b.want("direct", `"count":1`)
	a.copy("in", "merged")
	a.put("in", 0, 1, 0, linkMinute)
	b.want("direct", `"count":1`, `"count":2`, `"count":1`)
	a.put("in", 1, 1, 0)
	b.want("direct", `"count":1`, `"count":2`, `"count":1`, `"count":3`)
}

// Neither window can ask the source whether derivations have merged the records.
func TestAWindowCountsMergedRecordsWithoutTheSource(t *testing.T) {
	t.Parallel()
	a, b := startSite(t, 1), startSite(t, 1)
	a.topic("in", 2, "delete")
	a.copy("in", "merged")
	a.put("in", 0, 1, 0, linkMinute, 2*linkMinute)
	a.want("merged", "", "", "")
	a.put("in", 1, 1, 0, linkMinute, 2*linkMinute)
	b.link("a", a, "merged")
	b.want("merged", "", "", "", "", "", "")

	_, err := broker.Connectors{Broker: b.Broker}.Alter(t.Context(), api.KindLink, "a", api.ConnectorChange{Paused: new(true)}, nil)
	kafkatest.Must(t, err)
	b.derive("merged", "paused", "aggregate", `{"size":"1m","grace":"0s"}`, api.IdleTimeoutOff)
	b.awaitReport("paused", "link")
	_, err = b.Broker.PromoteLink(t.Context(), "a", api.LinkPromotion{Force: true})
	kafkatest.Must(t, err)
	b.derive("merged", "promoted", "aggregate", `{"size":"1m","grace":"0s"}`, api.IdleTimeoutOff)
	b.want("paused", `"count":2`, `"count":2`)
	b.want("promoted", `"count":2`, `"count":2`)
}

// route lets the two partitions of the topic in route their records into the topic merged.
func (s *linkSite) route() {
	s.t.Helper()
	s.topic("in", 2, "delete")
	s.topic("merged", 1, "delete")
	s.push("route")
	route := api.Stage{Module: "route", Config: []byte(`{"routes":[{"when":"value.v exists","to":"merged"}]}`)}
	_, _, err := s.SetPipeline(s.t.Context(), "in", api.PipelineSpec{Stages: []api.Stage{route}}, nil)
	kafkatest.Must(s.t, err)
}

// routeUnordered routes three minutes from each partition.
func (s *linkSite) routeUnordered() {
	s.t.Helper()
	s.route()
	s.put("in", 0, 1, 0, linkMinute, 2*linkMinute)
	s.put("in", 1, 1, 0, linkMinute, 2*linkMinute)
}

func TestAWindowCountsRoutedRecords(t *testing.T) {
	t.Parallel()
	count := func(s *linkSite) {
		s.derive("merged", "counts", "aggregate", `{"size":"1m","grace":"0s"}`, api.IdleTimeoutOff)
		s.want("counts", `"count":2`, `"count":2`)
	}
	t.Run("behind a link", func(t *testing.T) {
		t.Parallel()
		a, b := startSite(t, 1), startSite(t, 1)
		a.routeUnordered()
		b.link("a", a, "merged")
		count(b)
	})
	t.Run("after the route is deleted", func(t *testing.T) {
		t.Parallel()
		s := startSite(t, 1)
		s.routeUnordered()
		kafkatest.Must(t, s.DeleteTopic(t.Context(), "in"))
		count(s)
	})
}

// The key moves between two of the old partitions, and the older record has the greater timestamp.
func TestALinkCopiesTheBoundaryOfAddedPartitions(t *testing.T) {
	t.Parallel()
	a, before, after := startSite(t, 1), startSite(t, 1), startSite(t, 1)
	a.topic("rows", 2, "delete")
	before.link("a", a, "rows")
	a.put("rows", 0, 1, 5)
	for v, partition := range []int32{1, 0, 1} {
		_, err := a.AlterTopic(t.Context(), "rows", api.TopicChange{Partitions: int32(3 + v)})
		kafkatest.Must(t, err)
		a.put("rows", partition, 2+v, int64(4-v))
	}
	after.link("a", a, "rows")
	for _, s := range []*linkSite{before, after} {
		s.copy("rows", "ordered")
		s.want("ordered", `"v":1`, `"v":2`, `"v":3`, `"v":4`)
	}
}

func TestRowsWithNewKeysKeepTheirOrderWithoutTheRekey(t *testing.T) {
	t.Parallel()
	a, b := startSite(t, 1), startSite(t, 1)
	a.topic("in", 2, "delete")
	a.derive("in", "merged", "rekey", `{"fields":["v"]}`, 0)
	a.put("in", 0, 1, 20)
	a.want("merged", "")
	a.put("in", 1, 1, 10) // overtaken
	a.put("in", 1, 2, 30)
	a.want("merged", "", "", "")
	b.link("a", a, "merged")
	b.want("merged", "", "", "")
	kafkatest.Must(t, a.DeleteDerivation(t.Context(), "merged", nil))
	for _, s := range []*linkSite{a, b} {
		s.topic("table", 1, "compact")
		s.copy("merged", "table")
		s.want("table", `"v":1`, `"v":2`)
	}
}
