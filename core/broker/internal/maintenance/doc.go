// Package maintenance runs the background work on local replicas: retention, snapshots, compaction and repair.
package maintenance
