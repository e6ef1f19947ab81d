package sinks

import (
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/metadata"
)

func TestOnlyAResumeAcknowledgesSkippedRecords(t *testing.T) {
	image, skipped := metadata.NewImage(), time.Now().Add(-time.Hour)
	var part api.SinkPartition
	part.Skipped, part.SkippedAt = 1, skipped
	reported := func(at time.Time, c metadata.Command) bool {
		var err error
		if image, _, err = metadata.Apply(image, metadata.Entry{At: at, Command: c}); err != nil {
			t.Fatal(err)
		}
		sink := metadata.Connectors{Image: image}.Get("sink", "s")
		return sink != nil && sum(sink, []api.SinkPartition{part}).RecentlySkipped
	}
	put := func(spec string) metadata.Command {
		return metadata.PutConnector{Kind: "sink", Name: "s", Spec: []byte(spec)}
	}
	before, after := skipped.Add(-time.Minute), skipped.Add(time.Minute)
	reported(before, metadata.AgreeVersion{Version: metadata.FloorVersion})
	if !reported(before, put(`{}`)) || !reported(after, put(`{"a":1}`)) || !reported(after, put(`{"a":2}`)) {
		t.Error("a new version has ended the problem")
	}
	if reported(after, metadata.AlterConnector{Kind: "sink", Name: "s"}) || reported(after, put(`{"a":3}`)) {
		t.Error("the problem outlasts a resume")
	}
}
