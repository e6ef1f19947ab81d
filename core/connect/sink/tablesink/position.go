// Package tablesink has what the drivers share that commit rows together with their positions: the position, the types
// of plain JSON values, and the reading of times and strings.
package tablesink

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/connect/sink"
)

// Stream identifies the sink's topic or one of its views. A restored cluster has another id, but the same topics. The
// time tells the topics of other clusters apart.
func Stream(env sink.Env, name string) string {
	digest := sha256.Sum256(fmt.Appendf(nil, "%d\n%d\n%s", env.TopicID, env.TopicCreatedAt.UnixMilli(), name))
	return fmt.Sprintf("%x", digest[:8])
}

// Position is the progress in one partition, as the table stores it. docs/formats/sink-position.md describes it.
type Position struct {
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
	// Topic is the Stream of the topic itself, without a view.
	Topic string `json:"topic,omitempty"`
}

const positionVersion = 1

// DecodePosition returns a *sink.Halt for an unknown form. place names where the text is stored.
func DecodePosition(place, text string) (p Position, _ error) {
	if err := json.Unmarshal([]byte(text), &p); err != nil || p.Version != positionVersion || p.Next < 0 {
		return p, sink.Haltf("%s is not a position of this version of Wasmill; restore it, or upgrade the brokers", place)
	}
	return p, nil
}

// Encode returns the stored form.
func (p Position) Encode() string {
	p.Version = positionVersion
	text, _ := json.Marshal(p) // it has only numbers and strings
	return string(text)
}

// Progress returns the position's offset and counts.
func (p Position) Progress() api.SinkPartition {
	return api.SinkPartition{
		NextOffset: p.Next, RefusedInRow: p.RefusedInRow, SkippedAt: time.UnixMilli(p.SkippedAt),
		SinkCounts: api.SinkCounts{Delivered: p.Delivered, Filtered: p.Filtered, DeadLettered: p.DeadLettered, Skipped: p.Skipped},
	}
}

// ErrOtherCopy means that the offsets of a position name other records than they do in this cluster.
var ErrOtherCopy = errors.New("was written by another copy of this cluster, whose offsets name other records, " +
	"so rows could be lost or written twice")

// Continuation returns the position in terms of this cluster's log. After a restore or a recovery, other records may have
// taken offsets that the table has passed. seen is the next offset that this cluster last found in the table.
func (p Position) Continuation(ctx context.Context, source sink.Partition, lineage sink.Lineage, seen int64) (Position, error) {
	if p.Cluster != "" && !lineage.Includes(p.Cluster) {
		return p, ErrOtherCopy
	}
	valid, err := source.Validate(p.LeaderEpoch, p.Next)
	switch {
	case err != nil:
		return p, err
	case p.Cluster != lineage.Name():
		p.Next, p.Last, p.Fingerprint = valid, 0, 0
	case valid != p.Next: // only durable records are delivered, so this log has never had the missing ones
		return p, ErrOtherCopy
	case p.Next != seen && p.Fingerprint != 0:
		var fingerprint uint64
		var known bool
		if fingerprint, known, err = source.Fingerprint(ctx, p.Last); err == nil && known && fingerprint != p.Fingerprint {
			err = ErrOtherCopy
		}
	}
	return p, err
}
