// Package tier keeps the older records of partitions in an object store. docs/formats/tier.md has the formats.
//
// A partition's remote records form a tree of extents. The leaves are blocks of log entries. Each object has an index
// of its blocks, and index objects group older objects, so the top of the tree stays small. That top is the Manifest,
// which is replicated partition state. Objects never change: the leader writes new ones and commits a Change.
//
// A Task uploads, expires and collects the objects of one replica. A Remote reads them through the Store's cache.
package tier
