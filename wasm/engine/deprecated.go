package engine

import (
	"github.com/wasmill/wasmill/wasm/module"
	"github.com/wasmill/wasmill/wasm/validate"
)

// ErrInvalidModule matches every validation error of a module.
//
// Deprecated: Use module.ErrInvalid.
var ErrInvalidModule = module.ErrInvalid

// Info describes a module.
//
// Deprecated: Use module.Info.
type Info = module.Info

// Inspect validates a module against the default limits and describes it.
//
// Deprecated: Use validate.Check.
func Inspect(wasm []byte) (Info, error) {
	_, info, err := validate.Check(wasm, validate.DefaultLimits())
	return info, err
}
