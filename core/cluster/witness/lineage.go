package witness

import (
	"crypto/rand"
	"fmt"
	"strconv"
	"strings"
)

// A cluster that was recovered without some of its brokers has the id ORIGIN.GENERATION.RANDOM. By that, the lost
// brokers recognize that their data is obsolete.

// SuccessorID returns an id for the cluster that replaces another. The generation must rise with each recovery.
func SuccessorID(cluster string, generation uint64) string {
	origin, _ := lineage(cluster)
	return fmt.Sprintf("%s.%d.%s", origin, generation, rand.Text()[:8])
}

// Supersedes reports whether a cluster has replaced another.
func Supersedes(cluster, other string) bool {
	origin, generation := lineage(cluster)
	otherOrigin, otherGeneration := lineage(other)
	return origin == otherOrigin && generation > otherGeneration
}

// Origin returns the part of a cluster id that recoveries from lost brokers keep. A copy of a cluster has its own.
func Origin(cluster string) string {
	origin, _ := lineage(cluster)
	return origin
}

// Generation returns the generation in a cluster id, or 0 for a cluster that was never recovered.
func Generation(cluster string) uint64 {
	_, generation := lineage(cluster)
	return generation
}

func lineage(cluster string) (origin string, generation uint64) {
	if parts := strings.Split(cluster, "."); len(parts) == 3 {
		if generation, err := strconv.ParseUint(parts[1], 10, 64); err == nil {
			return parts[0], generation
		}
	}
	return cluster, 0
}
