package metadata

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// Gaps that Successor leaves after the ids and versions in use. The lost part of the metadata may have issued further
// ones. Surviving partitions may still hold state under them, and users may have pinned them.
const (
	successorIDGap       = 1000
	successorVersionGap  = 1000
	successorProducerGap = 1 << 40
)

// Successor returns the first image of a cluster that continues another one under a new id. The brokers and topics
// replace those of the image.
func Successor(image *Image, clusterID string, brokers []*Broker, topics []*Topic) (*Image, error) {
	data, err := image.Encode()
	if err != nil {
		return nil, err
	}
	var b body
	if err := strict(data[snapshotHeader:], &b); err != nil {
		return nil, err
	}
	b.Version++
	b.ClusterID, b.Brokers, b.Topics = clusterID, brokers, topics
	next, err := b.image()
	if err != nil {
		return nil, fmt.Errorf("derive the metadata of cluster %s: %w", clusterID, err)
	}
	Lineage{next}.skipIssued()
	return next, nil
}

// skipIssued leaves the gaps in the image, which must belong to the caller.
func (l Lineage) skipIssued() {
	i := l.Image
	i.nextTopic += successorIDGap
	i.nextDerived += successorIDGap
	for key, last := range i.counters.All() {
		if countsVersions(key) {
			i.counters = i.counters.With(key, last+successorVersionGap)
		}
	}
	if i.agreed >= ConnectorVersion {
		i.lastConnector += successorIDGap
	}
	if i.producerIDs.next > 0 {
		i.producerIDs.next += successorProducerGap
	}
	access := *i.access
	access.producers = slices.Clone(access.producers)
	for n, r := range access.producers {
		access.producers[n].Next = r.First + ownedRange
	}
	i.access = &access
}

// countsVersions reports whether a key of Image.counters holds the last version of a name.
func countsVersions(key string) bool {
	kind, _, _ := strings.Cut(key, "/")
	return slices.Contains([]string{countModule, countPipeline, countView, countDerivation}, kind) ||
		slices.Contains(connectorKinds, kind)
}

// recoveriesCounter is a key of Image.counters. Every release preserves counters that it does not know.
var recoveriesCounter = counterKey("cluster", "recoveries")

// Lineage counts the times that a cluster has continued from survivors, file copies or a backup. Each time, an internal
// topic may have lost changes that other partitions or clients still reflect, so its coordinator must skip the ids
// that it may have issued.
type Lineage struct{ Image *Image }

// Recoveries is the count.
func (l Lineage) Recoveries() int { return int(l.Image.counters.Get(recoveriesCounter)) }

// SkippedVersions is the highest version that a lost change may have given to a name that the image does not know.
// It is 0 below CustodyVersion, because older brokers would apply the same commands with other versions.
func (l Lineage) SkippedVersions() uint64 { return l.skipped(successorVersionGap) }

// lastVersion is the highest version that a name may have had, including versions that a recovery has lost.
func (l Lineage) lastVersion(kind, name string) uint64 {
	return max(l.Image.counters.Get(counterKey(kind, name)), l.SkippedVersions())
}

// skipped returns the sum of a gap over all recoveries, or 0 below CustodyVersion.
func (l Lineage) skipped(gap uint64) uint64 {
	if l.Image.AgreedVersion() < CustodyVersion {
		return 0
	}
	return uint64(l.Recoveries()) * gap
}

// copyCounter is a key of Image.counters.
var copyCounter = counterKey("cluster", "copy")

// Copy tells a cluster from an ancestor whose id it has kept. It is 0 for an original.
func (l Lineage) Copy() uint64 { return l.Image.counters.Get(copyCounter) }

// Copied returns an image whose Copy is a new, random number.
func (l Lineage) Copied() Lineage {
	next := *l.Image
	next.counters = next.counters.With(copyCounter, 1+rand.Uint64N(1<<52))
	return Lineage{&next}
}

// Name identifies the cluster among all copies, restores and recoveries of its original.
func (l Lineage) Name() string { return fmt.Sprintf("%s/%d", l.Image.ClusterID(), l.Copy()) }

// Includes reports whether name is the Name of this cluster or of one that it continues. Only among those clusters does
// a leader epoch identify records: two restores of one backup use the same epochs for different records.
func (l Lineage) Includes(name string) bool {
	return name == l.Name() || l.Image.counters.Get(ancestorCounter(name)) != 0
}

func ancestorCounter(name string) string { return counterKey("ancestor", name) }

// Recovered returns an image with one more recovery, which continues the cluster of parent. Its connectors are halted,
// because the request that paused or changed one may be among the lost changes, and the original of a copy may still run.
func (l Lineage) Recovered(parent *Image) *Image {
	next := *Connectors(l).halted(haltedByRecovery + " and may have lost recent changes; check its definition, then resume it")
	Lineage{&next}.continueFrom(Lineage{parent}.Name())
	return &next
}

// continueFrom counts a recovery from the cluster with a Lineage.Name. The image must belong to the caller.
func (l Lineage) continueFrom(parent string) {
	i := l.Image
	i.counters = i.counters.With(recoveriesCounter, uint64(l.Recoveries())+1).With(ancestorCounter(parent), 1)
}
