package step

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

const originPrefix = "derivation/"

// Origin is the name under which the task of a derivation on a partition of its source keeps its positions.
func Origin(id uint64, partition int32) string {
	return fmt.Sprintf("%s%d/%d", originPrefix, id, partition)
}

// BackfillOrigin replaces Origin while the task reads the stand-in of its source, which has other offsets.
func BackfillOrigin(id uint64, partition int32) string {
	return fmt.Sprintf("%s%d/backfill/%d", originPrefix, id, partition)
}

// TimeOrigin is the name under which that task saves its streamtime.Lane in the source.
func TimeOrigin(id uint64, partition int32) string {
	return fmt.Sprintf("%s%d/time/%d", originPrefix, id, partition)
}

// AnswerLogOrigin is the name under which a task counts the entries of its answer log. It has no partition number, because
// a recovery would take the count for a source offset.
func AnswerLogOrigin(id uint64) string { return fmt.Sprintf("%s%d/answers", originPrefix, id) }

// HandoverOrigin is the name of the mark with which a head leaves a partition of its changelog to the tail.
func HandoverOrigin(id uint64) string { return fmt.Sprintf("%s%d/handover", originPrefix, id) }

// FirstTickOrigin is the name under which a tail saves the offset of its first tick.
func FirstTickOrigin(id uint64) string { return fmt.Sprintf("%s%d/first-tick", originPrefix, id) }

// DerivationsOf returns the distinct derivations of origins.
func DerivationsOf(origins []string) (ids []uint64) {
	for _, origin := range origins {
		if id, ok := DerivationOf(origin); ok && !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// DerivationOf is the id of the derivation whose position is kept under an origin; false if it is another's.
func DerivationOf(origin string) (id uint64, ok bool) {
	rest, ok := strings.CutPrefix(origin, originPrefix)
	number, _, slash := strings.Cut(rest, "/")
	if !ok || !slash {
		return 0, false
	}
	id, err := strconv.ParseUint(number, 10, 64)
	return id, err == nil
}

// RebuildOrigin is the name under which a rebuild counts its appends to an output.
func RebuildOrigin(id uint64) string { return fmt.Sprintf("%s%d/rebuild", originPrefix, id) }

// RebuildFence is the name under which an output keeps the latest attempt of a rebuild.
func RebuildFence(id uint64) string { return fmt.Sprintf("%s%d/rebuild-attempt", originPrefix, id) }
