package statelog

import (
	"context"
	"fmt"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
)

const (
	// readBytes is what is read of the log at a time.
	readBytes = 1 << 20
	// maxBatchBytes is about the size up to which records share a batch.
	maxBatchBytes = 256 << 10
	// KeptRecords is how many records a log may have that say nothing any more, besides as many as it has others.
	KeptRecords = 50_000
	// recordsAnew is how many records are written at a time when all are.
	recordsAnew = 10_000
	// bytesAnew is about the size at which such a write ends earlier.
	bytesAnew = 2 << 20
)

// replay is a Replay. All records are committed, as every entry of earlier leaderships is applied.
func (l *Log[C]) replay(restore func(Record) error) error {
	decoder := record.NewDecoder(record.StoredLimits())
	var buf []byte
	var records []record.Record
	b := l.partition.Bounds()
	for at := b.LogStart; at < b.HighWatermark; {
		f, err := l.partition.Fetch(buf[:0], at, readBytes)
		if err != nil {
			return err
		}
		for batch, err := range record.All(f.Batches) {
			if err == nil {
				records, err = decoder.Decode(batch, records[:0])
			}
			if err != nil {
				return l.unreadable(at, err)
			}
			for _, r := range records {
				if batch.BaseOffset()+int64(r.OffsetDelta) < at {
					continue
				}
				if err := restore(Record{Key: r.Key, Value: r.Value}); err != nil {
					return l.unreadable(batch.BaseOffset()+int64(r.OffsetDelta), err)
				}
			}
		}
		buf, at = f.Batches, f.Next
	}
	return nil
}

func (l *Log[C]) unreadable(offset int64, err error) error {
	return errcode.New(errcode.CorruptMessage, "the log of the %s cannot be read at offset %d: %w", l.what, offset, err).
		InStorage()
}

// write appends records, as one entry, under the leadership under which the state was read. The caller has the turn.
func (l *Log[C]) write(records []Record, essential bool) error {
	if len(records) == 0 {
		return nil
	}
	data, err := encode(records, time.Now())
	if err != nil {
		return errcode.New(errcode.Unknown, "write %d records of %s: %w", len(records), l.what, err)
	}
	_, err = l.partition.Append(context.Background(), partition.Append{Data: data, Leadership: l.leadership, Essential: essential})
	return err
}

// encode makes batches of records.
func encode(records []Record, at time.Time) (data []byte, err error) {
	var w record.Builder
	for len(records) > 0 {
		w.Reset(record.BuilderOptions{})
		size := 0
		for size < maxBatchBytes && len(records) > 0 {
			r := records[0]
			w.Append(record.Record{Timestamp: at.UnixMilli(), Key: r.Key, Value: r.Value})
			size += len(r.Key) + len(r.Value)
			records = records[1:]
		}
		if data, err = w.Build(data); err != nil {
			return nil, fmt.Errorf("encode: %w", err)
		}
	}
	return data, nil
}

// Shorten writes the whole state anew, and deletes what was before, when most of the log says nothing any more. A crash in the
// middle leaves some records twice, of which the last counts.
func (l *Log[C]) Shorten() error {
	l.turn <- struct{}{}
	defer func() { <-l.turn }()
	b := l.partition.Bounds() // before the state is read: that has all records which are deleted
	if err := l.load(); err != nil {
		return err
	}
	if b.HighWatermark-b.LogStart <= 2*int64(l.machine.Count())+KeptRecords {
		return nil
	}
	for records := l.machine.Records(); len(records) > 0; {
		n := 0
		for size := 0; n < min(len(records), recordsAnew) && size < bytesAnew; n++ {
			size += len(records[n].Key) + len(records[n].Value)
		}
		if err := l.write(records[:n], false); err != nil {
			return err
		}
		records = records[n:]
	}
	_, err := l.partition.DeleteRecords(context.Background(), b.HighWatermark)
	return err
}
