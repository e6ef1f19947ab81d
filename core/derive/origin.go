package derive

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

const originPrefix = "derivation/"

// originOf is the name under which the task of a derivation on a partition of its source keeps its positions.
func originOf(id uint64, partition int32) string {
	return fmt.Sprintf("%s%d/%d", originPrefix, id, partition)
}

// laneOriginOf is the name under which that task saves its streamtime.Lane in the source.
func laneOriginOf(id uint64, partition int32) string {
	return fmt.Sprintf("%s%d/time/%d", originPrefix, id, partition)
}

// answerLogOriginOf is the name under which a task counts the entries of its answer log. It has no partition number, because
// a recovery would take the count for a source offset.
func answerLogOriginOf(id uint64) string { return fmt.Sprintf("%s%d/answers", originPrefix, id) }

// handoverOriginOf is the name of the mark with which a head leaves a partition of its changelog to the tail.
func handoverOriginOf(id uint64) string { return fmt.Sprintf("%s%d/handover", originPrefix, id) }

// firstTickOriginOf is the name under which a tail saves the offset of its first tick; see overtakeCheck.
func firstTickOriginOf(id uint64) string { return fmt.Sprintf("%s%d/first-tick", originPrefix, id) }

// derivationsOf returns the distinct derivations of origins.
func derivationsOf(origins []string) (ids []uint64) {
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
