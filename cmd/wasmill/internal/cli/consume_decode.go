package cli

import (
	"bufio"
	"fmt"

	"github.com/spf13/cobra"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// decodingWriter shows keys and values in the schema registry's wire format as JSON.
type decodingWriter struct {
	recordWriter
	*schemaDecoder
}

// newConsumeWriter is newRecordWriter with --decode. By default, the formats that can be produced again keep the bytes.
func newConsumeWriter(a *app, cmd *cobra.Command, out *bufio.Writer, format string) (recordWriter, error) {
	w, err := newRecordWriter(out, format, a.colored(a.Out))
	strict, _ := cmd.Flags().GetBool("decode")
	automatic := !cmd.Flags().Changed("decode") && format != "json" && format != "raw" && format != "batches"
	if err != nil || !strict && !automatic {
		return w, err
	}
	d := newSchemaDecoder(cmd.Context(), a)
	d.strict = strict
	return &decodingWriter{recordWriter: w, schemaDecoder: d}, nil
}

func (w *decodingWriter) record(r *client.ConsumedRecord) error {
	key, value := r.Key, r.Value
	defer func() { r.Key, r.Value = key, value }()
	var err error
	r.Key, _ = w.decode(key) // many topics have plain keys
	if r.Value, err = w.decode(value); err != nil && value != nil && w.strict {
		return fmt.Errorf("cannot decode the value at partition %d, offset %d: %w", r.Partition, r.Offset, err)
	}
	return w.recordWriter.record(r)
}
