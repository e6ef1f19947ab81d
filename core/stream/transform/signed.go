package transform

import (
	"context"
	"crypto/ed25519"
	"fmt"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/module/signature"
)

// checkSigned refuses new uses of modules that were stored before signatures were required, or whose key is no longer
// trusted. spec has resolved stages. A topic may keep its active stages, so that a signed candidate can replace them.
func (l *Loader) checkSigned(ctx context.Context, image *metadata.Image, spec Spec) error {
	if len(l.TrustedKeys) == 0 {
		return nil
	}
	active := image.Pipeline(spec.Topic)
	if spec.Place == abi.PlaceWrite && !spec.Trial && active != nil && metadata.SameStages(active.Stages, spec.Stages) {
		return nil
	}
	for i, s := range spec.Stages {
		hash := image.Module(s.Module, s.Version).SHA256
		verdict, known := l.verified.Load(hash)
		if !known {
			wasm, err := l.Modules.Get(ctx, hash)
			if err != nil {
				return moduleFault(err, "stage %d: %w", i, err)
			}
			verdict = signature.Verify(wasm, l.TrustedKeys)
			l.verified.Store(hash, verdict)
		}
		if err, refused := verdict.(error); refused {
			return errcode.New(errcode.InvalidPipeline, "stage %d: %w", i,
				signatureError(fmt.Sprintf("%s@%d", s.Module, s.Version), err)).With("stage", i)
		}
	}
	return nil
}

// CheckUpload refuses an upload without a trusted signature, if there are trusted keys. The error is INVALID_MODULE.
func CheckUpload(name string, wasm []byte, trusted []ed25519.PublicKey) error {
	if len(trusted) == 0 {
		return nil
	}
	if err := signature.Verify(wasm, trusted); err != nil {
		return errcode.New(errcode.InvalidModule, "%w", signatureError(name, err))
	}
	return nil
}

func signatureError(module string, err error) error {
	return fmt.Errorf("module %q: %w; this broker requires signed modules: "+
		"sign it with a trusted key and upload the signed WebAssembly file", module, err)
}
