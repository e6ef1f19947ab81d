package serde

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// PlainCodecs returns the source of codecs for a stage that does not decode. They follow renamed fields in plain JSON.
// The source returns nil while no field of the stage has another name upstream. With Stage.Tombstones, a schema upstream
// suffices, because the keys may still have theirs.
func (c *Cache) PlainCodecs(stage Stage) func(ctx context.Context) pipeline.Codec {
	stage.Target, stage.Members = Target{}, nil
	codecs := c.Codecs(stage)
	return func(ctx context.Context) pipeline.Codec {
		if !stage.Encoder.Prunes && (stage.Tombstones == nil || !stage.Tombstones.Always) { // the usual case needs no session
			if origins, err := stage.Upstream(ctx, stage.Paths); origins == nil && err == nil {
				return nil
			}
		}
		codec := plainCodec{stage: codecs(ctx, "").(*stageCodec)}
		if codec.err = codec.stage.findAliases(); codec.err == nil && codec.stage.aliases == nil && stage.Tombstones == nil {
			codec.Close()
			return nil
		}
		return codec
	}
}

type plainCodec struct {
	stage *stageCodec
	err   error // ends the run at its first value
}

func (c plainCodec) Decode(dst, value []byte) ([]byte, error) {
	if c.err != nil {
		return nil, c.err
	}
	return c.stage.decodePlain(dst, value)
}

func (c plainCodec) Encode(made, _ []byte) ([]byte, error) {
	return c.stage.encode(func(dst []byte) ([]byte, error) {
		text, err := c.stage.aliases.Restore(&c.stage.scratch, made)
		if err == nil {
			err = c.stage.meter.Charge(len(text))
		}
		return append(slices.Grow(dst, 1), text...), err
	})
}

func (c plainCodec) DecodeTombstoneKey(dst, key []byte) (_ []byte, decoded bool, err error) {
	return c.stage.DecodeTombstoneKey(dst, key)
}

func (c plainCodec) Close() { c.stage.Close() }

// decodePlain appends a value without a schema.
func (c *stageCodec) decodePlain(dst, value []byte) ([]byte, error) {
	if err := c.findAliases(); err != nil {
		return nil, err
	}
	text, err := c.decodeRenamed(c.aliases, func(aliases *schema.Renames) ([]byte, error) {
		if aliases != nil {
			return aliases.AppendPlain(&c.scratch, dst, value)
		}
		if err := c.meter.Charge(len(value)); err != nil {
			return nil, err
		}
		return append(slices.Grow(dst, 1), value...), nil // an empty value must not become nil
	})
	if unclear, ok := errors.AsType[*schema.RenameError](err); ok {
		return nil, c.unclear(fmt.Errorf("cannot follow a field from its schema upstream: %w", unclear))
	}
	return text, err
}

func (c *stageCodec) aliasesAreCurrent() bool {
	return c.knowsAliases || c.Upstream == nil || c.cache == nil
}

// findAliases sets c.aliases so that they reflect every registration before the session. An error ends the run.
func (c *stageCodec) findAliases() (err error) {
	if c.aliasesAreCurrent() {
		return nil
	}
	if err := c.resolve(); err != nil {
		return err
	}
	c.aliases, err = c.followed.get(c.Session, c.Upstream, c.plan.plainPaths, func(origins []Origin, versions [][]schema.Version) *schema.Renames {
		aliases := schema.Aliases{Paths: c.plan.plainPaths}
		for i, o := range origins {
			if o.Known != nil {
				aliases.AddKnown(o.Known, o.Route, !o.Retyped)
			} else {
				aliases.Add(versions[i], o.Route, !o.Retyped)
			}
		}
		return aliases.Renames()
	})
	c.knowsAliases = err == nil
	return err
}

// findGuard sets c.guard, as findAliases does, for a stage that encodes with target.
func (c *stageCodec) findGuard(target *schema.Schema) (err error) {
	if c.knowsGuard || c.OutputUpstream == nil {
		return nil
	}
	c.typedPaths.once.Do(func() { c.typedPaths.paths = target.NewPlainGuard().Paths() })
	c.guard, err = c.guarded.get(c.Session, c.OutputUpstream, c.typedPaths.paths, func(origins []Origin, versions [][]schema.Version) *schema.PlainGuard {
		guard := target.NewPlainGuard()
		for i, o := range origins {
			guard.Add(versions[i], o.Route, c.Since)
		}
		return guard
	})
	c.knowsGuard = err == nil
	return err
}
