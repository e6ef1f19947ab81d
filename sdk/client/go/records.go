package client

import "github.com/wasmill/wasmill/core/record"

// Records and their compression under the client's own name; core/record describes them.
type (
	Record       = record.Record
	RecordHeader = record.RecordHeader
	Codec        = record.Codec
)

// The ways to compress batches.
const (
	CodecNone   = record.CodecNone
	CodecGzip   = record.CodecGzip
	CodecSnappy = record.CodecSnappy
	CodecLZ4    = record.CodecLZ4
	CodecZstd   = record.CodecZstd
)

// ErrTooLarge is returned by Send for a record that no batch may hold.
var ErrTooLarge = record.ErrTooLarge
