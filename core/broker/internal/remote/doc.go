// Package remote finds and calls other brokers, and retries a call while the leader of a partition changes.
package remote
