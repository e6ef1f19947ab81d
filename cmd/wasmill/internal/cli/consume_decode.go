package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/core/schema"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// decodingWriter shows keys and values in the schema registry's wire format as JSON.
type decodingWriter struct {
	recordWriter
	app     *app
	ctx     context.Context
	strict  bool // fail on a value that cannot be decoded, instead of printing its bytes
	schemas map[int]compiled
	misses  int
}

type compiled struct {
	*schema.Schema
	err error
}

// newConsumeWriter is newRecordWriter with --decode. By default, the formats that can be produced again keep the bytes.
func newConsumeWriter(a *app, cmd *cobra.Command, out *bufio.Writer, format string) (recordWriter, error) {
	w, err := newRecordWriter(out, format, a.colored(a.Out))
	strict, _ := cmd.Flags().GetBool("decode")
	automatic := !cmd.Flags().Changed("decode") && format != "json" && format != "raw" && format != "batches"
	if err != nil || !strict && !automatic {
		return w, err
	}
	return &decodingWriter{recordWriter: w, app: a, ctx: cmd.Context(), strict: strict, schemas: map[int]compiled{}}, nil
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

// decode returns data itself after an error.
func (w *decodingWriter) decode(data []byte) ([]byte, error) {
	const maxMisses = 100 // binary data can begin with any number
	id, err := schema.ID(data)
	if err != nil || id <= 0 {
		return data, schema.ErrUnframed
	}
	s, known := w.schemas[id]
	if !known && w.misses >= maxMisses && !w.strict {
		return data, errNotInRegistry
	}
	if !known {
		if s.Schema, s.err = w.fetch(id); s.err != nil {
			w.misses++
		}
		w.schemas[id] = s
	}
	if s.err != nil {
		return data, s.err
	}
	text, err := s.AppendJSON(nil, data)
	if err != nil {
		return data, err
	}
	return text, nil
}

func (w *decodingWriter) fetch(id int) (*schema.Schema, error) {
	registry, err := newRegistryClient(w.app)
	if err != nil {
		return nil, err
	}
	defer registry.close()
	s, err := registry.compile(w.ctx, id)
	if err != nil && !errors.Is(err, errNotInRegistry) && !w.strict && w.ctx.Err() == nil {
		w.app.warn("cannot get schema %d, so its records are printed undecoded: %v", id, err)
	}
	return s, err
}
