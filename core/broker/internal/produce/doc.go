// Package produce is the write path. It validates records, runs the write pipeline, routes its output, and appends to
// the local replica or forwards to the leader.
package produce
