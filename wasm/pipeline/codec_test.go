package pipeline

import (
	"context"
	"errors"
	"slices"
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

// quotingCodec passes the values that begin with "e", and the outputs made from them. It counts its conversions.
type quotingCodec struct{ decoded, encoded int }

func (*quotingCodec) PassesInput(value []byte) bool     { return value[0] == 'e' }
func (*quotingCodec) PassesOutput(original []byte) bool { return original[0] == 'e' }
func (*quotingCodec) Close()                            {}

func (c *quotingCodec) Decode(dst, value []byte) ([]byte, error) {
	c.decoded++
	return append(dst, value[1:]...), nil
}

func (c *quotingCodec) Encode(made, original []byte) ([]byte, error) {
	if c.encoded++; c.PassesOutput(original) {
		return made, nil
	}
	return append([]byte("'"), made...), nil
}

func TestACodecConvertsOnlyTheValuesThatItDoesNotPass(t *testing.T) {
	f, codec := newFixture(t, nil), new(quotingCodec)
	p := f.compile(t, abi.PlaceWrite, StageSpec{
		Module: "commands", Version: 1, Hash: f.shelf.put(wasmtest.Commands(0)), NewCodec: func(context.Context) Codec { return codec },
	})
	var out Result
	if err := p.Run(t.Context(), input("ex", "ey"), &out); err != nil || len(out.Own) != 2 || *codec != (quotingCodec{}) {
		t.Fatalf("%d values after %+v: %v", len(out.Own), *codec, err)
	}
	// The outputs of a call with a decoded value are all copied, because the next call reuses its memory.
	if err := p.Run(t.Context(), input("ex", "'ey", "ez"), &out); err != nil {
		t.Fatal(err)
	}
	var values []string
	for _, e := range out.Own {
		values = append(values, string(e.Value))
	}
	if !slices.Equal(values, []string{"e", "'e", "e"}) || *codec != (quotingCodec{1, 3}) {
		t.Errorf("the values are %q after %+v", values, *codec)
	}
}
