// Package rows tests derivations on rows in real brokers: once the input stops, each result must equal its query over the current
// rows.
package rows

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/plugins"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

func TestMain(m *testing.M) {
	os.Exit(harness.Main(m, os.Stderr)) //nolint:forbidigo // this is the test binary's main
}

// site is a cluster whose brokers may be killed between two calls.
type site struct {
	t          *testing.T
	cluster    *harness.Cluster
	c          *client.Client
	partitions map[string]int32
}

func newSite(t *testing.T, brokers int, modules ...string) *site {
	t.Helper()
	s := &site{t: t, cluster: harness.StartCluster(t, brokers, harness.Options{}, harness.FixedPorts(t)), partitions: map[string]int32{}}
	s.c = s.cluster.Brokers[0].Client(t)
	for _, name := range modules {
		s.retry(func(ctx context.Context) error {
			_, err := s.c.PutModule(ctx, name, harness.Must(plugins.Module(name))(t))
			return err
		})
	}
	return s
}

func (s *site) retry(attempt func(context.Context) error) {
	s.t.Helper()
	harness.Eventually(s.t, harness.Patience, attempt)
}

func (s *site) crash(broker int) {
	s.t.Helper()
	s.cluster.Kill(s.t, broker)
	s.cluster.Restart(s.t, broker)
}

// table creates a compacted topic whose records stay, so that a test can read all of them.
func (s *site) table(name string, partitions int32) {
	s.t.Helper()
	config := map[string]string{"cleanup.policy": "compact", "min.compaction.lag.ms": "86400000"}
	harness.CreateTopic(s.t, s.c, client.TopicSpec{Name: name, Partitions: partitions, Config: config})
	s.partitions[name] = partitions
}

func stage(module, config string) client.Stage {
	return client.Stage{Module: module, Config: json.RawMessage(config)}
}

// derive creates a derivation with default settings, and the table of its name.
func (s *site) derive(name string, spec client.DerivationSpec, partitions int32) {
	s.t.Helper()
	s.table(name, partitions)
	spec.Output = name
	s.retry(func(ctx context.Context) error {
		d, err := s.c.PutDerivation(ctx, name, spec)
		if client.IsCode(err, client.CodeInvalidPipeline) || err == nil && d.Reads != "rows" {
			s.t.Fatalf("derivation %s: %+v, %v", name, d, err)
		}
		return err
	})
}

// write sends records to the partitions of their keys. A record may be stored twice, so tests read their input back.
func (s *site) write(topic string, records ...record.Record) {
	s.t.Helper()
	byPartition := map[int32][]record.Record{}
	for _, r := range records {
		number := record.PartitionForKey(r.Key, s.partitions[topic])
		byPartition[number] = append(byPartition[number], r)
	}
	for number, list := range byPartition {
		s.writeTo(topic, number, list...)
	}
}

func (s *site) writeTo(topic string, partition int32, records ...record.Record) {
	s.t.Helper()
	for i := range records {
		records[i].OffsetDelta = int32(i)
	}
	batch := recordtest.Build(s.t, record.BuilderOptions{}, records...)
	s.retry(func(ctx context.Context) error {
		res, err := s.c.ProduceBatches(ctx, topic, partition, batch)
		if err != nil {
			return err
		}
		return res.Err()
	})
}

// row returns a record; an empty value makes a tombstone.
func row(key, value string) record.Record {
	r := record.Record{Timestamp: recordtest.Time, Key: []byte(key)}
	if value != "" {
		r.Value = []byte(value)
	}
	return r
}

// log returns the records of each partition of a topic.
func (s *site) log(ctx context.Context, topic string) ([][]record.Record, error) {
	logs := make([][]record.Record, s.partitions[topic])
	for number := range logs {
		for next, end := int64(0), int64(1); next < end; {
			from := client.FetchFrom{Topic: topic, Partition: int32(number), Offset: next, MaxBytes: 4 << 20}
			res, err := s.c.Fetch(ctx, client.FetchRequest{Partitions: []client.FetchFrom{from}})
			if err != nil {
				return nil, err
			}
			p := res.Partitions[0]
			if p.Error != nil {
				return nil, p.Error
			}
			for _, r := range recordtest.Read(s.t, slices.Clone(p.Batches)) {
				logs[number] = append(logs[number], r.Record)
			}
			next, end = p.NextOffset, p.HighWatermark
			res.Release()
		}
	}
	return logs, nil
}

// current returns the rows of a topic. The records of a key in a later partition replace those in an earlier one.
func (s *site) current(ctx context.Context, topic string) (map[string]record.Record, error) {
	logs, err := s.log(ctx, topic)
	rows := map[string]record.Record{}
	for _, r := range slices.Concat(logs...) {
		if rows[string(r.Key)] = r; r.Value == nil {
			delete(rows, string(r.Key))
		}
	}
	return rows, err
}

// history returns the values that each key of an output has had, with "" for a tombstone. It fails the test if a record changes
// nothing, which a repeated write would do, or if a key is in several partitions.
func (s *site) history(topic string) map[string][]string {
	s.t.Helper()
	var logs [][]record.Record
	s.retry(func(ctx context.Context) (err error) {
		logs, err = s.log(ctx, topic)
		return err
	})
	values, places := map[string][]string{}, map[string]int{}
	for number, records := range logs {
		for _, r := range records {
			key, last := string(r.Key), ""
			if n := len(values[key]); n > 0 {
				last = values[key][n-1]
			}
			if place, found := places[key]; found && place != number || last == string(r.Value) {
				s.t.Errorf("%s: key %q gets %q in partition %d, after %q in partition %d", topic, key, r.Value, number, values[key], place)
			}
			values[key], places[key] = append(values[key], string(r.Value)), number
		}
	}
	return values
}

// differences compares rows with the wanted JSON values.
func differences(got map[string]record.Record, want map[string]any) (found []string) {
	normal := func(text []byte) string {
		var v any
		if json.Unmarshal(text, &v) != nil {
			return string(text)
		}
		text, _ = json.Marshal(v)
		return string(text)
	}
	for key, r := range got {
		if _, wanted := want[key]; !wanted {
			found = append(found, fmt.Sprintf("%q has %s, want no row", key, r.Value))
		}
	}
	for key, v := range want {
		if text, _ := json.Marshal(v); normal(text) != normal(got[key].Value) {
			found = append(found, fmt.Sprintf("%q has %q, want %s", key, got[key].Value, text))
		}
	}
	slices.Sort(found)
	return found[:min(len(found), 5)]
}

// expect waits until a topic has exactly some rows.
func (s *site) expect(topic string, want map[string]any) {
	s.t.Helper()
	s.retry(func(ctx context.Context) error {
		got, err := s.current(ctx, topic)
		if found := differences(got, want); err == nil && len(found) > 0 {
			d, _ := s.c.Derivation(ctx, topic)
			report, _ := json.Marshal(d)
			return fmt.Errorf("%s: %q; the derivation is %s", topic, found, report)
		}
		return err
	})
}

// settle waits until no derivation has lag.
func (s *site) settle() {
	s.t.Helper()
	s.retry(func(ctx context.Context) error {
		all, err := s.c.Derivations(ctx)
		for _, d := range all {
			if slices.ContainsFunc(d.Progress, func(p client.DerivationProgress) bool { return p.Lag > 0 || p.Error != "" }) {
				return fmt.Errorf("derivation %s: %+v", d.Name, d.Progress)
			}
		}
		return err
	})
}
