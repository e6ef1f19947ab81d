package module

import "github.com/wasmill/wasmill/wasm/abi"

// PageSize is the size of a WebAssembly memory page in bytes.
//
// Deprecated: Use abi.PageSize.
const PageSize = abi.PageSize
