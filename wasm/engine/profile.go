package engine

import (
	"context"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"

	"github.com/google/pprof/profile"
	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/experimental"

	"github.com/wasmill/wasmill/wasm/meter"
)

const (
	// sampleFuel is the mean distance between samples.
	sampleFuel = 20_000
	// maxProfileBytes bounds the stacks of a profile. Samples with further stacks count for otherStacks.
	maxProfileBytes = 4 << 20
	otherStacks     = "(other)"
)

// Profile collects where modules use their fuel. It takes a sample whenever one asks for more. The zero value is ready to
// use, and is safe for concurrent use.
type Profile struct {
	mu    sync.Mutex       // guards the fields below
	fuel  map[string]int64 // by stack: one function per line, from the innermost
	bytes int
}

type profileKey struct{}

// WithProfile returns a context under which new instances add their batches to p. They are slower, so their pool must be
// private.
func WithProfile(ctx context.Context, p *Profile) context.Context {
	return context.WithValue(ctx, profileKey{}, p)
}

// sampleSlice has an exponential distribution, so that every unit of fuel is equally likely to be sampled, also in short calls.
func sampleSlice() int64 { return min(int64(rand.ExpFloat64()*sampleFuel), meter.Slice) }

func (p *Profile) add(frames []string, fuel int64) {
	for i, name := range frames {
		frames[i] = strings.ReplaceAll(shownName(name), "\n", " ")
	}
	stack := strings.Join(frames, "\n")
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.fuel == nil {
		p.fuel = map[string]int64{}
	}
	if _, known := p.fuel[stack]; !known {
		if p.bytes += len(stack); p.bytes > maxProfileBytes {
			stack = otherStacks
		}
	}
	p.fuel[stack] += fuel
}

// Write writes the profile in the format of pprof.
func (p *Profile) Write(w io.Writer) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	unit := &profile.ValueType{Type: "fuel", Unit: "count"}
	out := &profile.Profile{SampleType: []*profile.ValueType{unit}, PeriodType: unit, Period: sampleFuel}
	locations := map[string]*profile.Location{}
	for _, stack := range slices.Sorted(maps.Keys(p.fuel)) {
		sample := &profile.Sample{Value: []int64{p.fuel[stack]}}
		for name := range strings.SplitSeq(stack, "\n") {
			if locations[name] == nil {
				f := &profile.Function{ID: uint64(len(locations) + 1), Name: name}
				locations[name] = &profile.Location{ID: f.ID, Line: []profile.Line{{Function: f}}}
				out.Function, out.Location = append(out.Function, f), append(out.Location, locations[name])
			}
			sample.Location = append(sample.Location, locations[name])
		}
		out.Sample = append(out.Sample, sample)
	}
	return out.Write(w)
}

// linkSampler returns a copy of the meter's host module that takes samples. Only a listener can see the stack, and wazero
// unwinds it for each call of one, so other instances do without.
func linkSampler(rt wazero.Runtime) (api.Module, error) {
	listen := func(api.FunctionDefinition) experimental.FunctionListener {
		return experimental.FunctionListenerFunc(takeSample)
	}
	ctx := experimental.WithFunctionListenerFactory(context.Background(), experimental.FunctionListenerFactoryFunc(listen))
	compiled, err := meterModule(rt).Compile(ctx)
	if err != nil {
		return nil, err
	}
	return rt.InstantiateModule(ctx, compiled, wazero.NewModuleConfig().WithName(""))
}

// sampled prepares an instance for the profile of ctx, if there is one. It returns the context to instantiate it with.
func (c *code) sampled(ctx context.Context, in *instance) (context.Context, error) {
	if in.profile, _ = ctx.Value(profileKey{}).(*Profile); in.profile == nil {
		return in.ctx, nil
	}
	sampler, err := c.sampler()
	if err != nil {
		return nil, fmt.Errorf("%s: link the profiler: %w", in.sandbox.label, err)
	}
	return experimental.WithImportResolver(in.ctx, func(name string) api.Module {
		if name == meter.ImportModule {
			return sampler
		}
		return nil
	}), nil
}

// takeSample runs before tank.more.
func takeSample(ctx context.Context, _ api.Module, _ api.FunctionDefinition, params []uint64, stack experimental.StackIterator) {
	in := callOf(ctx).tank.sampled
	if in.call.in == nil || in.call.tank.inspecting {
		return
	}
	frames := in.scriptFrames()
	if len(frames) == 0 {
		frames = in.wasmFrames(stack)
	}
	in.profile.add(frames, sampleFuel-int64(params[0])) // with the debt
}

func (in *instance) wasmFrames(stack experimental.StackIterator) (frames []string) {
	for len(frames) < maxFrames && stack.Next() {
		switch f := stack.Function().Definition(); {
		case f.GoFunction() != nil:
		case in.names[f.Index()] != "":
			frames = append(frames, in.names[f.Index()])
		case len(in.names) == 0: // otherwise it is one that the meter has added, and counts for its caller
			frames = append(frames, fmt.Sprintf("wasm-function[%d]", f.Index()-1)) // before the meter added its import
		}
	}
	return frames
}
