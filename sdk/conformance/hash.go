package conformance

import (
	"crypto/sha256"
	"fmt"
	"hash/maphash"
	"sync"
)

var (
	hashSeed = maphash.MakeSeed()
	hashes   sync.Map // the results of Hash, by the maphash of the module
)

// Hash returns the SHA-256 of a module, for pipeline.StageSpec. It remembers its results, because random tests load one module
// thousands of times.
func Hash(wasm []byte) string {
	key := maphash.Bytes(hashSeed, wasm)
	hash, known := hashes.Load(key)
	if !known {
		hash = fmt.Sprintf("%x", sha256.Sum256(wasm))
		hashes.Store(key, hash)
	}
	return hash.(string)
}
