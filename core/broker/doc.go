// Package broker puts the parts together: it owns the local partitions, runs write pipelines before
// the append and views at the read, routes records between topics and keeps derivations going.
// Servers (HTTP, later Kafka) call it and translate; they hold no logic of their own.
package broker
