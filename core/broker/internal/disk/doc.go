// Package disk guards the free space of the data directory and gives storage failures their error codes.
package disk
