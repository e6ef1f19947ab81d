package metadata

import "github.com/wasmill/wasmill/wasm/abi"

// OnError is the error policy of a stage.
//
// Deprecated: Use abi.OnError.
type OnError = abi.OnError

// Constants that moved to package abi.
//
// Deprecated: Use the constants in package abi.
const (
	MaxNameLength       = abi.MaxNameBytes
	MaxStageConfigBytes = abi.MaxWrittenConfigBytes
	MaxStages           = abi.MaxStages
	OnErrorReject       = abi.OnErrorReject
	OnErrorSkip         = abi.OnErrorSkip
	OnErrorDrop         = abi.OnErrorDrop
	OnErrorDeadLetter   = abi.OnErrorDeadLetter
)
