package backup

import (
	"crypto/sha256"
	"encoding/hex"
	"regexp"

	"github.com/zeebo/blake3"
)

// Blob is an immutable object, named by its checksum. Exactly one of the checksums is set.
type Blob struct {
	SHA256 string `json:"sha256,omitempty"`
	BLAKE3 string `json:"blake3,omitempty"`
	Size   int64  `json:"size"`
}

var checksumPattern = regexp.MustCompile(`^[0-9a-f]{64}$`)

// blobOf uses SHA-256, by which the metadata refers to modules.
func blobOf(data []byte) Blob {
	sum := sha256.Sum256(data)
	return Blob{SHA256: hex.EncodeToString(sum[:]), Size: int64(len(data))}
}

// chunkBlobOf uses BLAKE3, because SHA-256 limits the rate of backups and restores on CPUs without SHA instructions.
func chunkBlobOf(data []byte) Blob {
	sum := blake3.Sum256(data)
	return Blob{BLAKE3: hex.EncodeToString(sum[:]), Size: int64(len(data))}
}

// checksum does not match checksumPattern if both checksums are set.
func (b Blob) checksum() string { return b.SHA256 + b.BLAKE3 }

func (b Blob) name() string { return chunksDir + "/" + b.checksum()[:1] + "/" + b.checksum() }

func (b Blob) matches(data []byte) bool {
	if b.BLAKE3 != "" {
		return chunkBlobOf(data) == b
	}
	return blobOf(data) == b
}
