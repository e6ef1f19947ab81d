// Package fetch is the read path. It reads from local replicas or remote leaders, runs views and resolves offsets.
package fetch
