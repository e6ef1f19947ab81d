package iceberg

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/connect/sink"
)

// position is the value of a table property. docs/formats/sink-position.md describes it.
type position struct {
	Version      int    `json:"version"`
	Cluster      string `json:"cluster,omitempty"` // the Lineage.Name of the writer
	Next         int64  `json:"next_offset"`
	LeaderEpoch  int32  `json:"leader_epoch"`
	Delivered    int64  `json:"delivered"`
	Filtered     int64  `json:"filtered,omitempty"`
	DeadLettered int64  `json:"dead_lettered,omitempty"`
	RefusedInRow int64  `json:"refused_in_row,omitempty"`
	Skipped      int64  `json:"skipped,omitempty"`
	SkippedAt    int64  `json:"skipped_at,omitempty"` // Unix milliseconds
	// Last is the offset of the last record that was read, if Fingerprint is not 0.
	Last        int64  `json:"last_offset,omitempty"`
	Fingerprint uint64 `json:"fingerprint,omitempty,string"`
	// Topic is the Runner.TopicStream of the writer.
	Topic string `json:"topic,omitempty"`
}

const positionVersion = 1

const positionPrefix = "wasmill.position."

func propertyPrefix(stream string) string { return positionPrefix + stream + "." }

func propertyOf(stream string, partition int32) string {
	return fmt.Sprint(propertyPrefix(stream), partition)
}

func hasPosition(properties map[string]string, stream string) bool {
	for name := range properties {
		if strings.HasPrefix(name, propertyPrefix(stream)) {
			return true
		}
	}
	return false
}

func hasOtherPosition(properties map[string]string, stream string) bool {
	for name := range properties {
		if strings.HasPrefix(name, positionPrefix) && !strings.HasPrefix(name, propertyPrefix(stream)) {
			return true
		}
	}
	return false
}

func decodePosition(property, text string) (p position, _ error) {
	if err := json.Unmarshal([]byte(text), &p); err != nil || p.Version != positionVersion || p.Next < 0 {
		return p, sink.Haltf("the table property %s is not a position of this version of Wasmill; restore it, or upgrade the brokers", property)
	}
	return p, nil
}

func (p position) encode() string {
	p.Version = positionVersion
	text, _ := json.Marshal(p) // it has only numbers and strings
	return string(text)
}

func (p position) progress() api.SinkPartition {
	return api.SinkPartition{
		NextOffset: p.Next, RefusedInRow: p.RefusedInRow, SkippedAt: time.UnixMilli(p.SkippedAt),
		SinkCounts: api.SinkCounts{Delivered: p.Delivered, Filtered: p.Filtered, DeadLettered: p.DeadLettered, Skipped: p.Skipped},
	}
}
