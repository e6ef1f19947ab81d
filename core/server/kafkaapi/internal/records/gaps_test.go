package records_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
)

func (f *fixture) putView() {
	_, _, err := f.node.PutView(f.Admin(), "seen", api.ViewSpec{Topic: "orders", Stages: f.commands("", "")}, nil)
	must(f.t, err)
}

func fetchV4(topic string, offset int64) *kmsg.FetchRequest {
	q := fetchRequest(topic, offset)
	q.Version = 4
	return q
}

// fetchAsKafkaGo is the request of kafka-go's Conn and Reader.
func fetchAsKafkaGo(topic string, offset int64) *kmsg.FetchRequest {
	q := fetchRequest(topic, offset)
	q.Version, q.SessionEpoch, q.MaxBytes = 10, -1, 1<<20
	q.Topics[0].Partitions[0].LogStartOffset = 0
	return q
}

// gapSources make partition 0 of a topic or view have the record k0 at offset 0 and a gap up to the returned offset.
var gapSources = map[string]func(f *fixture) (name string, end int64){
	"view": func(f *fixture) (string, int64) {
		f.putView()
		f.write(batch("k0", "d"), 0)
		f.write(batch("d", "d"), 2)
		return "seen", 4
	},
	"pipeline": func(f *fixture) (string, int64) {
		f.setPipeline("", "")
		f.write(batch("k0", "d"), 0)
		f.write(batch("d", "d"), 2)
		return "orders", 4
	},
	"transaction": func(f *fixture) (string, int64) {
		txn, err := f.node.InitTransactions(f.Admin(), "app", api.TransactionInit{})
		must(f.t, err)
		_, err = f.node.ProduceBatchesIn(f.Admin(), txn, "orders", 0, batch("k0"))
		must(f.t, err)
		_, err = f.node.CommitTransaction(f.Admin(), "app", txn, "", nil)
		must(f.t, err)
		return "orders", 2
	},
}

func TestClientsThatDeliverMarkersGetNone(t *testing.T) {
	t.Parallel()
	clients := map[string]func(string, int64) *kmsg.FetchRequest{"kafka-go": fetchAsKafkaGo, "kafka-python": fetchV4}
	for client, request := range clients {
		for source, fill := range gapSources {
			t.Run(client+"/"+source, func(t *testing.T) {
				f := start(t)
				name, end := fill(f)
				got := f.fetch(request(name, 0))[0]
				b := record.Batch(got.RecordBatches)
				if show(t, got) != "0:k0" || b.NextOffset() != end || got.HighWatermark != end {
					t.Errorf("fetched %q up to offset %d of %d, want k0 up to %d", show(t, got), b.NextOffset(), got.HighWatermark, end)
				}
				must(t, b.Validate(record.StoredLimits()))

				inGap := request(name, 1)
				got = f.fetch(inGap)[0]
				if show(t, got) != "" || client == "kafka-go" != (got.HighWatermark == 1) {
					t.Errorf("in the gap, fetched %q with the high watermark %d", show(t, got), got.HighWatermark)
				}

				// The connection remembers the end of the gap, so the fetch can wait there.
				_, err := f.node.DeleteRecords(f.Admin(), "orders", 0, end)
				must(t, err)
				inGap.MaxWaitMillis = 300_000
				f.conn.Send(inGap)
				kafkatest.Ask[*kmsg.ProduceResponse](f.node.Dial(), produceRequest("orders", 0, batch("k1")))
				resp, err := f.conn.Receive(inGap)
				must(t, err)
				got = resp.(*kmsg.FetchResponse).Topics[0].Partitions[0]
				if want := fmt.Sprintf("%d:k1", end); show(t, got) != want {
					t.Errorf("after the gap, fetched %q, want %q", show(t, got), want)
				}
			})
		}
	}
}

func TestAGapMarkerOverlapsNoBatch(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]func(*fixture){
		"seen": (*fixture).putView, "orders": func(f *fixture) { f.setPipeline("", "") },
	} {
		t.Run(name, func(t *testing.T) {
			f := start(t)
			prepare(f)
			f.write(batch("k0", "d", "d"), 0)
			var spans [][2]int64
			for b, err := range record.All(f.fetch(fetchRequest(name, 0))[0].RecordBatches) {
				must(t, err)
				if spans = append(spans, [2]int64{b.BaseOffset(), b.NextOffset()}); !b.IsControl() {
					must(t, b.Validate(record.StoredLimits()))
				}
			}
			if len(spans) != 2 || spans[0][1] > 2 || spans[1] != [2]int64{2, 3} {
				t.Errorf("the batches of %s span %v", name, spans)
			}
		})
	}
}

func TestKafkaGoWaitsForARecord(t *testing.T) {
	f := start(t)
	f.putView()
	f.write(batch("d"), 0)
	waiting, q := f.node.Dial(), fetchAsKafkaGo("seen", 0)
	q.MaxWaitMillis = 300_000
	waiting.Send(q)
	f.write(batch("d"), 1)
	f.write(batch("k"), 2)
	for shown := ""; shown != "2:k"; { // a scan that a write overtakes ends the wait
		resp, err := waiting.Receive(q)
		must(t, err)
		got := resp.(*kmsg.FetchResponse).Topics[0].Partitions[0]
		if shown = show(t, got); shown == "" && got.HighWatermark == 0 {
			waiting.Send(q)
		} else if shown != "2:k" {
			t.Fatalf("fetched %q with the high watermark %d", shown, got.HighWatermark)
		}
	}
}

func TestOtherClientsOfOldVersionsGetMarkers(t *testing.T) {
	f := start(t)
	f.putView()
	f.write(batch("k0", "d", "d"), 0)
	committed, twoLimits := fetchV4("seen", 1), fetchAsKafkaGo("seen", 1)
	committed.IsolationLevel, twoLimits.MaxBytes = 1, 100<<20
	f.expect(committed, "2:#")
	f.expect(twoLimits, "2:#")
	kafkatest.Ask[*kmsg.ApiVersionsResponse](f.conn, kmsg.NewPtrApiVersionsRequest())
	f.expect(fetchV4("seen", 0), "0:k0 2:#")
	f.expect(fetchV4("seen", 1), "2:#")
}

func TestListOffsetsNamesOnlyVisibleRecords(t *testing.T) {
	f := start(t)
	f.putView()
	var next int64
	write := func(ms int64, values ...string) {
		var b record.Builder
		for _, value := range values {
			b.Append(record.Record{Timestamp: ms, Value: []byte(value)})
		}
		data, err := b.Build(nil)
		must(t, err)
		f.write(data, next)
		next += int64(len(values))
	}
	expect := func(want map[int64][2]int64) {
		t.Helper()
		for asked, want := range want {
			if got := f.listOffset("seen", asked, 0); got.ErrorCode != 0 || [2]int64{got.Offset, got.Timestamp} != want {
				t.Errorf("timestamp %d: got %+v, want %v", asked, got, want)
			}
		}
	}
	hidden := slices.Repeat([]string{"d"}, 5000)
	write(100, "d")
	expect(map[int64][2]int64{0: {-1, -1}, -3: {-1, -1}})
	write(200, "d", "k")
	write(500, "d", "k", "k")
	write(600, hidden...)
	write(300, "k")
	write(900, hidden...)
	expect(map[int64][2]int64{0: {2, 200}, 200: {2, 200}, 201: {4, 500}, 501: {-1, -1}, -3: {4, 500}})
	write(700, "d", "k")
	expect(map[int64][2]int64{501: {next - 1, 700}, -3: {next - 1, 700}})
}

func TestAGapMarkerHasTheLeaderEpochOfTheLog(t *testing.T) {
	for source, fill := range gapSources {
		t.Run(source, func(t *testing.T) {
			f := start(t)
			name, end := fill(f)
			var epochs []int32
			var last record.Batch
			for b, err := range record.All(f.fetch(fetchRequest(name, 0))[0].RecordBatches) {
				must(t, err)
				epochs, last = append(epochs, b.LeaderEpoch()), b
			}
			if len(epochs) != 2 || epochs[0] <= 0 || epochs[1] != epochs[0] || last.NextOffset() != end {
				t.Errorf("the batches have the leader epochs %v", epochs)
			}
		})
	}
}
