// Package search selects the records of a fetch response that match a condition. It runs the built-in filter from the
// broker's own binary, so a search stores no module and needs no permission on one.
package search

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/serde"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/plugins"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/engine"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

const (
	plugin = builtin.Matcher
	// label differs in metrics from a stored module of that name.
	label = "built-in filter"
	// maxConditionBytes leaves room for percent-encoding in the head of a request.
	maxConditionBytes = 4096
)

// Compiler compiles conditions. It is safe for concurrent use.
type Compiler struct {
	Engine  *engine.Engine
	Schemas *serde.Cache
}

// embedded is a pipeline.ModuleSource that has only the plugin.
type embedded struct{}

func (embedded) Get(context.Context, string) ([]byte, error) { return plugins.Module(plugin) }

var pluginHash = sync.OnceValues(func() (string, error) {
	wasm, err := plugins.Module(plugin)
	return fmt.Sprintf("%x", sha256.Sum256(wasm)), err
})

// IsPlugin reports whether searches run the module with a SHA-256.
func IsPlugin(hash string) bool {
	own, err := pluginHash()
	return err == nil && hash == own
}

// Compile returns the filter for one request, which the caller closes. All conditions share the compiled module. The
// filter's instance is private, so nothing remains of a condition after Close.
func (c Compiler) Compile(ctx context.Context, condition string) (*Filter, error) {
	if len(condition) > maxConditionBytes {
		return nil, errcode.New(errcode.InvalidRequest, "the condition has %d bytes; shorten it to %d", len(condition), maxConditionBytes)
	}
	if condition == "true" { // each plain read of the CLI sends it, to learn of open transactions
		return new(Filter), nil
	}
	hash, err := pluginHash()
	if err != nil {
		return nil, err
	}
	config, err := json.Marshal(map[string]string{"keep": condition, "tombstones": "evaluate"})
	if err != nil {
		return nil, err
	}
	members := builtin.Members(hash, config)
	codecs := c.Schemas.Codecs(serde.Stage{Members: members})
	var decodeKeys func(context.Context, string, []record.Record) ([]record.Record, error)
	if builtin.Describe(plugin, config).ReadsKey {
		decodeKeys = c.Schemas.KeyDecoder(func(topic string) string { return topic + "-key" })
	}
	run, err := pipeline.Compile(metered(ctx), c.Engine, embedded{}, pipeline.Spec{
		Name: "search", Place: abi.PlaceView,
		NoLog: true, // an invalid condition concerns only its caller
		Stages: []pipeline.StageSpec{{
			Module: label, Hash: hash, Config: config, OnError: abi.OnErrorDrop,
			NewCodec: func(ctx context.Context) pipeline.Codec { return lenientCodec{codecs(ctx, "")} }, DecodeKeys: decodeKeys,
		}},
	})
	if refusal, ok := errors.AsType[*engine.GuestError](err); ok && ctx.Err() == nil {
		reason := refusal.Reason()
		if _, rest, found := strings.Cut(reason, `"keep": `); found {
			reason = rest
		}
		return nil, errcode.New(errcode.InvalidRequest, "the condition is invalid: %s", reason)
	}
	if err != nil {
		return nil, transform.ModuleError(plugin, err)
	}
	return &Filter{run: run}, nil
}

// metered charges the engine's work to the fuel quota of the caller.
func metered(ctx context.Context) context.Context {
	if m := auth.MeterOf(ctx); m != nil {
		return engine.WithAccount(ctx, m)
	}
	return ctx
}

// lenientCodec passes on the values that it cannot decode. A condition on the key or on headers then still applies, and the
// plugin rejects such a value only if the condition names a field.
type lenientCodec struct{ pipeline.Codec }

func (c lenientCodec) Decode(dst, value []byte) ([]byte, error) {
	if id, err := schema.ID(value); err == nil && id > 0 {
		text, err := c.Codec.Decode(dst, value)
		if err == nil || pipeline.Aborts(err) {
			return text, err
		}
	}
	if dst == nil {
		dst = []byte{} // an empty value must not become a tombstone
	}
	return append(dst, value...), nil
}
