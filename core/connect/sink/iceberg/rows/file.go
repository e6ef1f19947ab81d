package rows

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"sync/atomic"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress/zstd"
	"golang.org/x/sync/errgroup"
)

// pageBytes is the size of a column's values at which they are compressed.
const pageBytes = 128 << 10

// writers is the number of goroutines that compress a full batch.
const writers = 2

var codec = &zstd.Codec{Level: zstd.SpeedFastest}

// File is a Parquet file in memory, with one row group. Its writer has large buffers, so it is opened by the first Take or
// by Finish. Until then, the file holds its rows uncompressed. Not safe for concurrent use.
type File struct {
	layout *Layout
	held   *Batch          // nil once the writer is open
	writer *parquet.Writer //nolint:staticcheck // GenericWriter adds only the conversion of Go values, which is not used
	data   bytes.Buffer
}

// NewFile returns an empty file.
func (l *Layout) NewFile() *File {
	return &File{layout: l, held: &Batch{layout: l, columns: make([][]cell, len(l.leaves))}}
}

// Writing reports whether the writer is open.
func (f *File) Writing() bool { return f.held == nil }

// Small reports whether the file holds too few rows to need a writer.
func (f *File) Small() bool { return f.held != nil && !f.held.Full() }

// Hold is Take for a file that is not Writing, and does not open the writer.
func (f *File) Hold(b *Batch) {
	to := f.held
	for leaf, cells := range b.columns {
		for _, c := range cells {
			if c.size > 0 {
				c.number += int64(len(to.arena))
			}
			to.columns[leaf] = append(to.columns[leaf], c)
		}
		b.columns[leaf] = cells[:0]
	}
	to.arena, to.rows = append(to.arena, b.arena...), to.rows+b.rows
	b.arena, b.rows = b.arena[:0], 0
}

// open uses the page version and the encoding that all readers support.
func (f *File) open() error {
	held := f.held
	if held == nil {
		return nil
	}
	f.held = nil
	f.writer = parquet.NewWriter(&f.data, f.layout.parquet, parquet.Compression(codec), parquet.PageBufferSize(pageBytes),
		parquet.DataPageVersion(1), parquet.DataPageStatistics(false), parquet.DefaultEncodingFor(parquet.ByteArray, &parquet.Plain))
	return f.Take(held)
}

// Take moves the rows of a batch of the same layout into the file. Several goroutines share the columns of a full batch.
func (f *File) Take(b *Batch) error {
	if err := f.open(); err != nil {
		return err
	}
	var next atomic.Int32
	write := func(values *[]parquet.Value) error {
		for columns := f.writer.ColumnWriters(); ; {
			leaf := int(next.Add(1)) - 1
			if leaf >= len(columns) {
				return nil
			}
			if *values = b.valuesOf(*values, leaf); len(*values) > 0 {
				if _, err := columns[leaf].WriteRowValues(*values); err != nil {
					return err
				}
			}
			b.columns[leaf] = b.columns[leaf][:0]
		}
	}
	var helpers errgroup.Group
	for i := 1; i < writers && b.Full(); i++ {
		helpers.Go(func() error { return write(&b.values[i]) })
	}
	err := cmp.Or(write(&b.values[0]), helpers.Wait())
	b.arena, b.rows = b.arena[:0], 0
	return err
}

// valuesOf returns the cells of a leaf column, in the memory of values.
func (b *Batch) valuesOf(values []parquet.Value, leaf int) []parquet.Value {
	cells, column := b.columns[leaf], b.layout.leaves[leaf]
	values = slices.Grow(values[:0], len(cells))[:len(cells)]
	first := 0 // of a run of equal cells, such as nulls, which are cheaper to copy than to build
	for i := range cells {
		c := &cells[i]
		if i > 0 && *c == cells[first] {
			values[i] = values[first]
			continue
		}
		first = i
		switch repeated, defined := int(c.repeated), int(c.defined); {
		case defined != column.defined:
			values[i] = parquet.Value{}.Level(repeated, defined, leaf)
		case column.kind == parquet.ByteArray:
			values[i] = parquet.ByteArrayValue(b.arena[c.number:][:c.size]).Level(repeated, defined, leaf)
		case column.kind == parquet.FixedLenByteArray:
			values[i] = parquet.FixedLenByteArrayValue(b.arena[c.number:][:c.size]).Level(repeated, defined, leaf)
		case column.kind == parquet.Boolean:
			values[i] = parquet.BooleanValue(c.number != 0).Level(repeated, defined, leaf)
		case column.kind == parquet.Int32:
			values[i] = parquet.Int32Value(int32(c.number)).Level(repeated, defined, leaf)
		case column.kind == parquet.Float:
			values[i] = parquet.FloatValue(float32(math.Float64frombits(uint64(c.number)))).Level(repeated, defined, leaf)
		case column.kind == parquet.Double:
			values[i] = parquet.DoubleValue(math.Float64frombits(uint64(c.number))).Level(repeated, defined, leaf)
		default:
			values[i] = parquet.Int64Value(c.number).Level(repeated, defined, leaf)
		}
	}
	return values
}

// Size estimates the file's size in memory.
func (f *File) Size() int64 {
	if f.held != nil {
		return f.held.size()
	}
	return f.writer.Size()
}

// Finished is a complete file, with the statistics of its manifest entry by column id.
type Finished struct {
	Data                 []byte
	Rows                 int64
	Sizes, Values, Nulls map[int]int64
	Lower, Upper         map[int][]byte
}

// Finish completes the file.
func (f *File) Finish() (Finished, error) {
	err := f.open()
	if err == nil {
		err = f.writer.Close()
	}
	if err != nil {
		return Finished{}, err
	}
	metadata := f.writer.File().Metadata()
	done := Finished{
		Data: f.data.Bytes(), Rows: metadata.NumRows,
		Sizes: map[int]int64{}, Values: map[int]int64{}, Nulls: map[int]int64{}, Lower: map[int][]byte{}, Upper: map[int][]byte{},
	}
	if len(metadata.RowGroups) != 1 {
		return done, nil
	}
	for i, chunk := range metadata.RowGroups[0].Columns {
		leaf, stats := f.layout.leaves[i], &chunk.MetaData.Statistics
		if done.Sizes[leaf.id] = chunk.MetaData.TotalCompressedSize; !slices.Contains(f.layout.root.fields, leaf) {
			continue
		}
		done.Values[leaf.id], done.Nulls[leaf.id] = chunk.MetaData.NumValues, stats.NullCount
		if stats.NullCount == chunk.MetaData.NumValues || leaf == f.layout.fixed[contentColumn] {
			continue
		}
		if lower, upper := boundsOf(leaf, stats.MinValue, stats.MaxValue); upper != nil {
			done.Lower[leaf.id], done.Upper[leaf.id] = lower, upper
		}
	}
	return done, nil
}
