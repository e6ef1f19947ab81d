package iceberg

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"slices"
	"time"

	icebergo "github.com/apache/iceberg-go"

	"github.com/wasmill/wasmill/core/connect/sink/iceberg/rows"
)

const (
	// maxWriters bounds the files that are compressed while they grow. The files of further partitions hold their rows.
	maxWriters = 32
	// maxNewlyHeld bounds the growth of the held rows between two calls of shrink.
	maxNewlyHeld = 1 << 20
	maxFileBytes = 256 << 20
)

// files are the data files of one commit. Not safe for concurrent use.
type files struct {
	shape *shape
	batch *rows.Batch
	// A goroutine compresses the previous batch while the next one is filled. Until its result is received from writing, it
	// owns spare and the contents of the open files.
	spare   *rows.Batch
	writing chan error         // nil without such a goroutine
	open    map[any]*rows.File // by partition value
	// writers counts the open files that are rows.File.Writing, and newlyHeld is the growth of the others.
	writers   int
	newlyHeld int64
	// upload stores a file under a name, and returns its location.
	upload func(ctx context.Context, name string, data []byte) (string, error)

	// The batch's rows belong to this partition. They are of one hour, or have no time.
	partition any
	hour      int64
	filled    bool

	written []icebergo.DataFile
}

// errWriter marks an error of the Parquet writer, as opposed to a row that does not fit.
var errWriter = errors.New("write a Parquet file")

// reshape completes the open files, and writes further rows in another shape.
func (f *files) reshape(ctx context.Context, s *shape) error {
	err := f.shrink(ctx, -1)
	f.shape, f.batch, f.spare, f.open = s, s.NewBatch(), s.NewBatch(), map[any]*rows.File{}
	return err
}

// add returns why a row does not fit, or errWriter.
func (f *files) add(r rows.Row) error {
	if err := f.makeRoom(r); err != nil {
		return err
	}
	err := f.batch.Add(r)
	f.filled = f.filled || err == nil
	return err
}

// addAvro is add by rows.Batch.AddAvro. Its only error is errWriter.
func (f *files) addAvro(r rows.Row) (added bool, _ error) {
	if err := f.makeRoom(r); err != nil {
		return false, err
	}
	added = f.batch.AddAvro(r)
	f.filled = f.filled || added
	return added, nil
}

// makeRoom flushes the batch if it is full, or if a row belongs to another partition.
func (f *files) makeRoom(r rows.Row) error {
	micros, valid := r.Time()
	hour := int64(-1)
	if valid {
		hour = micros / time.Hour.Microseconds()
	}
	if !f.filled || hour != f.hour || f.batch.Full() {
		partition := f.shape.partitionOf(micros, valid)
		if partition != f.partition || f.batch.Full() {
			if err := f.flush(); err != nil {
				return err
			}
		}
		f.partition, f.hour = partition, hour
	}
	return nil
}

// flush moves the batch into its file. A full batch is moved in the background, and settle waits for that.
func (f *files) flush() error {
	if err := f.settle(); err != nil || !f.filled {
		return err
	}
	file, batch, had := f.open[f.partition], f.batch, int64(0)
	if f.filled = false; file == nil {
		file = f.shape.NewFile()
		f.open[f.partition] = file
	} else if !file.Writing() {
		had = file.Size()
	}
	if !file.Writing() {
		if f.writers == maxWriters || file.Small() && !batch.Full() {
			file.Hold(batch)
			f.newlyHeld += file.Size() - had
			return nil
		}
		f.writers++
	}
	if !batch.Full() {
		return writerError(file.Take(batch))
	}
	result := make(chan error, 1)
	f.batch, f.spare, f.writing = f.spare, batch, result
	go func() { result <- file.Take(batch) }()
	return nil
}

func (f *files) settle() error {
	if f.writing == nil {
		return nil
	}
	err := <-f.writing
	f.writing = nil
	return writerError(err)
}

func writerError(err error) error {
	if err != nil {
		return errors.Join(errWriter, err)
	}
	return nil
}

// crowded reports whether shrink must be called before further rows are added.
func (f *files) crowded() bool { return f.newlyHeld > maxNewlyHeld }

// size must follow shrink.
func (f *files) size() (bytes int64) {
	for _, file := range f.open {
		bytes += file.Size()
	}
	return bytes
}

// shrink completes the largest files until the others fit into so many bytes; all files for a negative limit.
func (f *files) shrink(ctx context.Context, limit int64) error {
	if err := cmp.Or(f.flush(), f.settle()); err != nil {
		return err
	}
	f.newlyHeld = 0
	excess := f.size() - min(limit, maxFileBytes)
	if excess <= 0 {
		return nil
	}
	sizes := make(map[any]int64, len(f.open))
	for partition, file := range f.open {
		sizes[partition] = file.Size()
	}
	for _, partition := range slices.SortedFunc(maps.Keys(sizes), func(a, b any) int { return cmp.Compare(sizes[b], sizes[a]) }) {
		if err := f.finish(ctx, partition); err != nil {
			return err
		}
		if excess -= sizes[partition]; excess <= 0 {
			break
		}
	}
	return nil
}

func (f *files) finish(ctx context.Context, partition any) error {
	if f.open[partition].Writing() {
		f.writers--
	}
	done, err := f.open[partition].Finish()
	if delete(f.open, partition); err != nil {
		return writerError(err)
	}
	name, values := rand.Text()+".parquet", map[int]any{}
	for _, field := range f.shape.spec.Fields() {
		values[field.FieldID] = nil
	}
	if field := f.shape.field; field != nil {
		name, values[field.FieldID] = field.Transform.ToHumanStrType(icebergo.PrimitiveTypes.Int32, partition)+"/"+name, partition
	}
	location, err := f.upload(ctx, name, done.Data)
	if err != nil {
		return err
	}
	entry, err := icebergo.NewDataFileBuilder(
		f.shape.spec, icebergo.EntryContentData, location, icebergo.ParquetFile, values, nil, nil, done.Rows, int64(len(done.Data)))
	if err != nil {
		return err
	}
	for _, id := range f.shape.unbounded {
		delete(done.Lower, id)
		delete(done.Upper, id)
	}
	entry.ColumnSizes(done.Sizes).ValueCounts(done.Values).NullValueCounts(done.Nulls).LowerBoundValues(done.Lower).UpperBoundValues(done.Upper)
	f.written = append(f.written, entry.Build())
	return nil
}

func (f *files) locations() (all []string) {
	for _, file := range f.written {
		all = append(all, file.FilePath())
	}
	return all
}
