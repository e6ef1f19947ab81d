package admin_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
)

func plugin(name, config string) api.Stage {
	return api.Stage{Module: name, Config: json.RawMessage(config)}
}

var (
	consenting = plugin("filter", `{"keep":"value.consent == true"}`)
	maskedMail = plugin("redact", `{"mask":["mail"]}`)
)

// newTables has compacted topics with one partition.
func newTables(t *testing.T, tables ...string) sandbox {
	s := newSandbox(t, brokertest.Start(t, broker.Options{}))
	for _, name := range tables {
		_, err := s.CreateTopic(t.Context(), api.TopicSpec{Name: name, Partitions: 1, Config: map[string]string{"cleanup.policy": "compact"}})
		s.check(err)
	}
	return s
}

// putRows writes KEY=VALUE to partition 0. Each record has a header, an empty key is null, and an empty value is a tombstone.
func (s sandbox) putRows(topic string, rows ...string) {
	s.t.Helper()
	orNull := func(text string) []byte { return append([]byte(nil), text...) }
	records := recordtest.Values(rows...)
	for i, row := range rows {
		key, value, _ := strings.Cut(row, "=")
		records[i].Key, records[i].Value = orNull(key), orNull(value)
		records[i].Headers = []record.RecordHeader{{Key: []byte("h"), Value: []byte("secret")}}
	}
	_, err := s.ProduceBatches(s.t.Context(), topic, 0, recordtest.Build(s.t, record.BuilderOptions{}, records...))
	s.check(err)
}

func TestViewThatFiltersATableMustChoose(t *testing.T) {
	s := newTables(t, "users")
	brokertest.MakeTopic(t, s.Broker, "events", 1)
	dropping := maskedMail
	dropping.OnError = api.OnErrorDrop
	put := func(name, topic, hidden string, stages ...api.Stage) error {
		_, _, err := s.PutView(t.Context(), name, api.ViewSpec{Topic: topic, Stages: stages, HiddenRows: hidden}, nil)
		return err
	}
	s.check(put("masked", "users", "", maskedMail))
	s.check(put("joined", "users", "", plugin("lookup", `{"table":"users","into":"row"}`)))
	s.check(put("some-events", "events", "", consenting))
	for _, stage := range []api.Stage{consenting, dropping, s.probe, plugin("lookup", `{"table":"users","missing":"drop"}`)} {
		brokertest.WantError(t, put("new", "users", "", stage), errcode.InvalidPipeline)
		brokertest.WantError(t, put("masked", "users", "", maskedMail, stage), errcode.InvalidPipeline)
	}
	brokertest.WantError(t, put("new", "users", api.HiddenRowsTombstone, consenting, plugin("pii", `{}`)), errcode.InvalidPipeline)
	brokertest.WantError(t, put("new", "users", "keep", consenting), errcode.InvalidRequest)

	// As an older broker would create it:
	stored := []metadata.Stage{{Module: "filter", Config: consenting.Config}}
	_, err := s.Parts.Changes.Serve(t.Context(), metadata.PutView{Name: "stored", Topic: "users", Stages: stored}, "")
	s.check(err)
	s.check(put("stored", "users", "", consenting, maskedMail))
}

func TestHiddenRowsBecomeTombstones(t *testing.T) {
	s := newTables(t, "users")
	const yes, no = `{"consent":true}`, `{"consent":false}`
	s.putRows("users", "ann="+yes, "bob="+no, "="+no, "ann="+no, "cy="+yes, "cy=")
	s.putRows("users", "dan="+no)
	all := []string{"0 ann=" + yes + " 1", "1 bob= 0", "3 ann= 0", "4 cy=" + yes + " 1", "5 cy= 1", "6 dan= 0"}
	for _, tt := range []struct {
		hidden string
		stages []api.Stage
		want   []string
	}{
		{api.HiddenRowsOmit, []api.Stage{consenting}, []string{all[0], all[3], all[4]}},
		{api.HiddenRowsTombstone, []api.Stage{consenting}, all},
		{"", []api.Stage{plugin("project", `{"fields":{"consent":"consent"}}`), consenting}, all},
	} {
		_, _, err := s.PutView(t.Context(), "v", api.ViewSpec{Topic: "users", Stages: tt.stages, HiddenRows: tt.hidden}, nil)
		s.check(err)
		for range 3 { // the last read comes from the cache
			resp, err := s.Fetch(t.Context(), brokertest.FetchOf("v", 0, 0))
			s.check(err)
			var got []string
			for _, r := range recordtest.Read(t, resp.Partitions[0].Batches) {
				got = append(got, fmt.Sprintf("%d %s=%s %d", r.Offset, r.Key, r.Value, len(r.Headers)))
			}
			resp.Release()
			brokertest.WantValues(t, got, tt.want...)
		}
	}
}
