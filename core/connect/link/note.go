package link

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
)

// keptRanges is how many skipped ranges a note lists.
const keptRanges = 4

// note is stored with each entry of a linked partition. It is evidence about the source, not a position. See
// docs/formats/links.md.
type note struct {
	// Epoch is the source's leader epoch of the offset before the end of the log, or noEpoch.
	Epoch int32 `json:"epoch"`
	// Last is the offset of the last copied record, or -1. Sum is its fingerprint.
	Last int64  `json:"last"`
	Sum  uint32 `json:"sum"`
	// Begin is where the copy began.
	Begin   int64             `json:"begin,omitempty"`
	Skipped int64             `json:"skipped,omitempty"`
	Ranges  []api.OffsetRange `json:"ranges,omitempty"`
	// At is when the entry was appended, in ms since 1970.
	At int64 `json:"at,omitempty"`
	// Stale means that the source compacted offsets while the link rested for longer than it keeps tombstones.
	Stale bool `json:"stale,omitempty"`
	// SkippedAt is when the last range was skipped.
	SkippedAt time.Time `json:"skipped_at,omitzero"`
	// UnstoredFed means that the topic lacked Topic.Fed, because release 0.5.0 was held below format version 15.
	UnstoredFed bool `json:"unstored_fed,omitempty"`
	// Failback identifies the failback after which the entry was copied, by its PromotedAt in ms since 1970.
	Failback int64 `json:"failback,omitempty"`
}

func parseNote(text string) (note, error) {
	n := note{Epoch: noEpoch, Last: -1}
	if text == "" || text == partition.RestoreNote {
		return n, nil
	}
	if err := json.Unmarshal([]byte(text), &n); err != nil {
		return n, fmt.Errorf("the link's note in the partition is unreadable: %w", err)
	}
	return n, nil
}

func (n note) String() string {
	text, _ := json.Marshal(n) // no field can fail
	return string(text)
}

// skip records that the source deleted some offsets before they were copied.
func (n note) skip(from, to int64) note {
	n.Epoch, n.Last, n.Skipped = noEpoch, -1, n.Skipped+to-from
	n.Ranges, n.SkippedAt = slices.Clone(n.Ranges), time.Now().UTC().Truncate(time.Second)
	if last := len(n.Ranges) - 1; last >= 0 && n.Ranges[last].To == from {
		n.Ranges[last].To = to
		return n
	}
	n.Ranges = append(n.Ranges[max(0, len(n.Ranges)+1-keptRanges):], api.OffsetRange{From: from, To: to})
	return n
}

// fingerprint does not depend on the batch, which compaction may rewrite.
func fingerprint(r *record.Record) uint32 {
	sum := crc32.ChecksumIEEE(binary.BigEndian.AppendUint64(nil, uint64(r.Timestamp)))
	return crc32.Update(crc32.Update(sum, crc32.IEEETable, r.Key), crc32.IEEETable, r.Value)
}
