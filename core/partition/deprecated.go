package partition

import "github.com/wasmill/wasmill/core/replica"

// ErrLogShort moved to package replica.
//
// Deprecated: Use replica.ErrLogShort.
var ErrLogShort = replica.ErrLogShort
