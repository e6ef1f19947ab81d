// Package reconcile proposes metadata changes and applies them to this broker: it opens and removes partitions, loads
// pipelines and starts derivations. It also lets a request wait for newer metadata.
package reconcile
