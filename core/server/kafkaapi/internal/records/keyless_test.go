package records_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/record"
)

func TestKeylessRecordsAreNamedBehindAPipeline(t *testing.T) {
	f := start(t)
	_, err := f.node.CreateTopic(f.Admin(), api.TopicSpec{Name: "table", Config: map[string]string{"cleanup.policy": "compact"}})
	must(t, err)
	_, _, err = f.node.SetPipeline(f.Admin(), "table", api.PipelineSpec{Stages: f.commands("", "")}, nil)
	must(t, err)
	id, err := f.node.AllocateProducerID(f.Admin())
	must(t, err)
	// Each letter is a record and its command. The records at odd indexes have no key.
	for commands, want := range map[string][]int32{"kkkk": {1, 3}, "ddkk": {3}, "fFexfk": {1, 5}, "kkrk": {1, 2, 3}, "kdkx": nil} {
		for _, producer := range []*record.Producer{nil, {ID: id}} {
			var b record.Builder
			b.Reset(record.BuilderOptions{Producer: producer})
			for i, command := range []byte(commands) {
				key := [][]byte{[]byte("key"), nil}[i%2]
				b.Append(record.Record{Timestamp: time.Now().UnixMilli(), Key: key, Value: []byte{command, '.'}})
			}
			data, err := b.Build(nil)
			must(t, err)
			got := f.produce("table", data)
			var named []int32
			for _, e := range got.ErrorRecords {
				named = append(named, e.RelativeOffset)
			}
			if !slices.Equal(named, want) || (got.ErrorCode == kerr.InvalidRecord.Code) != (want != nil) {
				t.Errorf("%s: code %d names the records %v, want %v", commands, got.ErrorCode, named, want)
			}
		}
		id, err = f.node.AllocateProducerID(f.Admin())
		must(t, err)
	}
}
