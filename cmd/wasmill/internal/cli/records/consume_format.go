package records

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/text"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/recordtext"
	"github.com/wasmill/wasmill/core/record"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// recordWriter writes records in one of the formats. flush writes what a format holds back.
type recordWriter interface {
	record(*client.ConsumedRecord) error
	flush() error
	close() error
}

// formats are the names of those that are not templates.
var formats = []string{"value", "kv", "json", "pretty", "raw", "batches"}

func newRecordWriter(w *bufio.Writer, format string, colors bool) (recordWriter, error) {
	if strings.Contains(format, "%") {
		t, err := parseTemplate(format)
		return each(func(r *client.ConsumedRecord) error { return t.write(w, r) }), err
	}
	switch format {
	case "value":
		return each(func(r *client.ConsumedRecord) error { return writeParts(w, r.Value, newline) }), nil
	case "kv":
		return each(func(r *client.ConsumedRecord) error { return writeParts(w, r.Key, tab, r.Value, newline) }), nil
	case "raw":
		return each(func(r *client.ConsumedRecord) error { return writeParts(w, r.Value) }), nil
	case "json":
		return each(func(r *client.ConsumedRecord) error { return writeJSONRecord(w, r) }), nil
	case "pretty":
		return each(func(r *client.ConsumedRecord) error { return writePretty(w, r, colors) }), nil
	case "batches":
		return &batchWriter{w: w}, nil
	}
	return nil, fmt.Errorf("unknown --format %q: one of %s, or a template with %%s", format, strings.Join(formats, ", "))
}

var newline, tab = []byte{'\n'}, []byte{'\t'}

// each is a format that holds nothing back.
type each func(*client.ConsumedRecord) error

func (e each) record(r *client.ConsumedRecord) error { return e(r) }
func (e each) flush() error                          { return nil }
func (e each) close() error                          { return nil }

func writeParts(w *bufio.Writer, parts ...[]byte) error {
	for _, p := range parts {
		if _, err := w.Write(p); err != nil {
			return err
		}
	}
	return nil
}

func writeJSONRecord(w *bufio.Writer, r *client.ConsumedRecord) error {
	line := recordtext.ToJSON(r)
	return writeParts(w, line.AppendLine(w.AvailableBuffer()))
}

// writePretty shows one record to a person; control characters cannot reach the terminal.
func writePretty(w *bufio.Writer, r *client.ConsumedRecord, colors bool) error {
	paint := func(c text.Color, s string) string {
		if !colors {
			return s
		}
		return c.Sprint(s)
	}
	head := fmt.Sprintf("%s/%d @%d  %s", r.Topic, r.Partition, r.Offset, time.UnixMilli(r.Timestamp).UTC().Format(display.TimeMillis))
	if r.Key != nil {
		head += "  key " + display.Visible(r.Key)
	}
	fmt.Fprintln(w, paint(text.FgCyan, head))
	for _, h := range r.Headers {
		fmt.Fprintln(w, paint(text.FgHiBlack, "  "+display.Visible(h.Key)+": "+display.Visible(h.Value)))
	}
	var buf bytes.Buffer
	switch {
	case r.Value == nil:
		buf.WriteString("(null)")
	case json.Valid(r.Value) && json.Indent(&buf, r.Value, "  ", "  ") == nil:
	default:
		buf.Reset()
		buf.WriteString(display.Visible(r.Value))
	}
	_, err := fmt.Fprintf(w, "  %s\n", buf.Bytes())
	return err
}

// batchWriter writes record batches of about outBatchBytes; a batch has records of one partition.
type batchWriter struct {
	w         *bufio.Writer
	b         record.Builder
	partition int32
	buf       []byte
}

const outBatchBytes = 64 << 10

func (bw *batchWriter) record(r *client.ConsumedRecord) error {
	if bw.b.Len() > 0 && (bw.partition != r.Partition || bw.b.Bytes() >= outBatchBytes) {
		if err := bw.flush(); err != nil {
			return err
		}
	}
	bw.partition = r.Partition
	bw.b.Append(record.Record{Timestamp: r.Timestamp, Key: r.Key, Value: r.Value, Headers: r.Headers})
	return nil
}

func (bw *batchWriter) flush() (err error) {
	if bw.b.Len() == 0 {
		return nil
	}
	if bw.buf, err = bw.b.Build(bw.buf[:0]); err != nil {
		return err
	}
	bw.b.Reset(record.BuilderOptions{})
	_, err = bw.w.Write(bw.buf)
	return err
}

func (bw *batchWriter) close() error { return bw.flush() }
