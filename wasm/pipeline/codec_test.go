package pipeline

import (
	"context"
	"errors"
	"testing"

	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/engine"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// inflatingCodec encodes every value as 1 MiB, as a schema with a large default value does.
type inflatingCodec struct{ encoded int }

func (*inflatingCodec) Decode(dst, value []byte) ([]byte, error) { return append(dst, value...), nil }
func (*inflatingCodec) Close()                                   {}

func (c *inflatingCodec) Encode(_, _ []byte) ([]byte, error) {
	c.encoded++
	return make([]byte, 1<<20), nil
}

func TestEncodedValuesCountDuringACall(t *testing.T) {
	const totalMiB = 48
	f := newFixture(t, nil)
	var err error
	if f.engine, err = engine.New(engine.Options{MaxMemoryBytes: 32 << 20, TotalMemoryBytes: totalMiB << 20}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.engine.Close(context.Background()) })
	codec := new(inflatingCodec)
	p := f.compile(t, abi.PlaceWrite, StageSpec{
		Module: "commands", Version: 1, Hash: f.shelf.put(wasmtest.Commands(0)), OnError: abi.OnErrorDrop,
		NewCodec: func(context.Context) Codec { return codec },
	})
	values := make([]string, 4*totalMiB)
	for i := range values {
		values[i] = "ex"
	}
	if err := p.Run(t.Context(), input(values...), new(Result)); !errors.Is(err, engine.ErrFull) || codec.encoded > totalMiB {
		t.Errorf("%d values were encoded: %v", codec.encoded, err)
	}
}
