package records_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

func TestLogAppendTime(t *testing.T) {
	f := start(t)
	for _, topic := range []string{"orders", wasmtest.CommandTopic} {
		config := map[string]*string{"message.timestamp.type": new("LogAppendTime")}
		must(t, broker.NewTopicAdmin(f.node.Broker).Configure(f.Admin(), topic, config, false))
	}
	f.setPipeline(api.OnErrorDeadLetter, wasmtest.CommandTopic)
	id := kafkatest.Ask[*kmsg.InitProducerIDResponse](f.conn, kmsg.NewPtrInitProducerIDRequest()).ProducerID
	var b record.Builder
	b.Reset(record.BuilderOptions{Codec: record.CodecGzip, Producer: &record.Producer{ID: id}})
	b.Append(record.Record{Timestamp: 5, Value: []byte("keep")})
	b.Append(record.Record{Timestamp: 1 << 50, Value: []byte("reject")})
	sent, err := b.Build(nil)
	must(t, err)

	began := time.Now().UnixMilli()
	stamp := f.produce("orders", sent).LogAppendTime
	if again := f.produce("orders", sent); stamp < began || again.LogAppendTime != stamp || again.BaseOffset != 0 {
		t.Fatalf("the time is %d, want at least %d; the retry got %+v", stamp, began, again)
	}
	for _, topic := range []string{"orders", wasmtest.CommandTopic} {
		stored, _, err := record.Split(f.fetch(fetchRequest(topic, 0))[0].RecordBatches)
		must(t, err)
		must(t, stored.Validate(record.DefaultLimits()))
		if at := stored.MaxTimestamp(); !stored.IsLogAppendTime() || at < began || at > stamp {
			t.Errorf("%s has the attributes %#x and the time %d, want %d to %d", topic, stored.Attributes(), at, began, stamp)
		}
	}
	if got := f.listOffset("orders", began, 0); got.Offset != 0 || got.Timestamp != stamp {
		t.Errorf("lookup by time: %+v", got)
	}
}

// An older broker would refuse the command that the others apply.
func TestLogAppendTimeNeedsAgreement(t *testing.T) {
	const key, value = "message.timestamp.type", "LogAppendTime"
	for _, c := range []metadata.Command{
		metadata.CreateTopic{Config: map[string]string{key: value}},
		metadata.AlterTopic{Config: map[string]*string{key: new(value)}},
	} {
		if needs := metadata.Needs(metadata.Extend(c)); needs != metadata.OperationsVersion {
			t.Errorf("%T needs version %d", c, needs)
		}
	}
}
