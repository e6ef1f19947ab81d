// Package cluster manages membership: joining, leaving, broker status and the succession of lost leaders.
package cluster
