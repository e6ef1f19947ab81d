package record

import (
	"cmp"
	"fmt"
)

// Limits bound what a batch may hold. A field that is zero or less takes its value of DefaultLimits.
type Limits struct {
	Timestamps TimeRange // of produced records

	MaxBatchBytes        int // whole batch as it stands, compressed or not
	MaxRecordBytes       int // one record as encoded, its length prefix not counted
	MaxDecompressedBytes int // all records of a batch once decompressed
	MaxRecords           int // records in a batch
	MaxHeaders           int // headers of one record
	MaxBatchHeaders      int // headers of all records of a batch
}

// DefaultLimits are the limits of what is let in, at every entrance. A topic may take smaller batches only.
func DefaultLimits() Limits {
	return Limits{
		MaxBatchBytes:        16 << 20,
		MaxRecordBytes:       16 << 20,
		MaxDecompressedBytes: 64 << 20,
		MaxRecords:           1 << 18,
		MaxHeaders:           1 << 10,
		MaxBatchHeaders:      1 << 20,
	}
}

// StoredLimits are the limits of who reads what is stored. None is below what any version of the broker has let in:
// a record that nobody can read would hide all that come after it.
func StoredLimits() Limits {
	return Limits{
		MaxBatchBytes:        64 << 20,
		MaxRecordBytes:       64 << 20,
		MaxDecompressedBytes: 64 << 20,
		MaxRecords:           1 << 22,
		MaxHeaders:           1 << 22,
		MaxBatchHeaders:      1 << 22,
	}
}

// withDefaults fills the fields that are not set.
func (l Limits) withDefaults() Limits {
	d := DefaultLimits()
	return Limits{
		Timestamps:           l.Timestamps,
		MaxBatchBytes:        cmp.Or(max(l.MaxBatchBytes, 0), d.MaxBatchBytes),
		MaxRecordBytes:       cmp.Or(max(l.MaxRecordBytes, 0), d.MaxRecordBytes),
		MaxDecompressedBytes: cmp.Or(max(l.MaxDecompressedBytes, 0), d.MaxDecompressedBytes),
		MaxRecords:           cmp.Or(max(l.MaxRecords, 0), d.MaxRecords),
		MaxHeaders:           cmp.Or(max(l.MaxHeaders, 0), d.MaxHeaders),
		MaxBatchHeaders:      cmp.Or(max(l.MaxBatchHeaders, 0), d.MaxBatchHeaders),
	}
}

// Check refuses a record that no batch may hold, with ErrTooLarge, before it is put into one.
func (l Limits) Check(r *Record) error {
	const maxOverhead = 14 // of a record without headers
	if len(r.Headers) == 0 && len(r.Key)+len(r.Value)+maxOverhead <= l.MaxRecordBytes {
		return nil
	}
	l = l.withDefaults()
	if n := len(r.Headers); n > l.MaxHeaders {
		return fmt.Errorf("%w: %d headers, the limit is %d", ErrTooLarge, n, l.MaxHeaders)
	}
	if n := recordBodySize(r, 0, 0); n > l.MaxRecordBytes {
		return fmt.Errorf("%w: %d bytes, the limit is %d", ErrTooLarge, n, l.MaxRecordBytes)
	}
	return nil
}
