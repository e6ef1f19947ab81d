// Package catalog is the table of the topics, views and partitions that a broker serves, and of their locations.
// Requests read it without a lock; package reconcile replaces it.
package catalog
