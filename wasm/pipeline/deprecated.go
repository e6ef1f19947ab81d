package pipeline

import (
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/engine"
)

// Types that moved to other packages.
//
// Deprecated: Use engine.Limits and abi.OnError.
type (
	Limits  = engine.Limits
	OnError = abi.OnError
)

// Error policies of a stage.
//
// Deprecated: Use the constants in package abi.
const (
	Reject     = abi.OnErrorReject
	Skip       = abi.OnErrorSkip
	Drop       = abi.OnErrorDrop
	DeadLetter = abi.OnErrorDeadLetter
)
