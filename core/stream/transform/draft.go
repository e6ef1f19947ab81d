package transform

import (
	"encoding/hex"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/wasm/engine"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// WithDraft returns a loader for which a compiled module is the newest version of name. The metadata does not change.
// The caller checks the module's signature, and must not release the module until its pipelines are compiled.
func (l *Loader) WithDraft(name string, draft *engine.Module, size int) (*Loader, error) {
	info := draft.Info()
	hash := hex.EncodeToString(info.SHA256[:])
	image, _, err := metadata.Apply(l.Image(), metadata.Entry{At: time.Now(), Command: metadata.AddModule{
		Name: name, SHA256: hash, Size: int64(size), ABI: info.ABI, Fields: info.Fields.Names(),
	}})
	if err != nil {
		return nil, err
	}
	trial := l.WithImage(image)
	trial.TrustedKeys = nil
	trial.builtins.Store(hash, "") // a draft has no file in which Builtin could look for a signed plugin
	return trial, nil
}

// WithImage returns a loader that checks stages against metadata that is not committed.
func (l *Loader) WithImage(image *metadata.Image) *Loader {
	o := l.LoaderOptions
	o.Image = func() *metadata.Image { return image }
	return &Loader{LoaderOptions: o, comparisons: l.comparisons, schemas: l.schemas, tables: l.tables}
}

// Detach makes a trial ignore the schemas that its own topic requires, because a later stage gets its output. Call it
// before the first run.
func (p *Pipeline) Detach() { p.output = "" }

// StageTraits is pipeline.Pipeline.StageTraits for a trial.
func (p *Pipeline) StageTraits(i int) (readsValue, plainOutputs bool) { return p.run.StageTraits(i) }

// DeclaredFields is pipeline.Pipeline.DeclaredFields for a trial.
func (p *Pipeline) DeclaredFields(i int) [][]pipeline.Key { return p.run.DeclaredFields(i) }
