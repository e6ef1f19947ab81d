package objectstore

import (
	"context"
	"errors"
	"hash/crc32"
	"log/slog"
	"net/http"
	"sync/atomic"

	"github.com/minio/minio-go/v7"
)

// probeBytes is the size of the parts that test a store. SeaweedFS responds to a small damaged part with status 500.
const probeBytes = 1 << 20

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// checksumChoice selects the checksum of the parts of uploads. MD5 takes more CPU time than the rest of an upload, but
// some stores refuse a CRC-32C, and others ignore it. The first upload therefore tests the store, with a wrong and a right one.
// Safe for concurrent use.
type checksumChoice struct {
	tried, useCRC atomic.Bool
	logger        *slog.Logger
}

// LogTo makes an S3 store log when its uploads fall back to MD5. It must precede the first upload.
func (s *Store) LogTo(logger *slog.Logger) {
	if bucket, ok := s.Backend.(*S3); ok {
		bucket.checksums.logger = logger
	}
}

// begin selects the checksum of an upload, and begins it. sample has at least probeBytes.
func (c *checksumChoice) begin(ctx context.Context, u *multipartUpload, sample []byte) error {
	tests := !c.tried.Swap(true)
	if tests {
		c.useCRC.Store(verifiesCRC(ctx, *u, sample[:probeBytes]))
	}
	u.crc = c.useCRC.Load()
	err := u.begin(ctx)
	if err != nil && tests { // the store is unavailable or refuses access, so the test means nothing
		c.tried.Store(false)
	} else if tests && !u.crc {
		c.logger.Info("S3 uploads use MD5 until a restart, because the store has not passed the test of CRC-32C checksums")
	}
	return err
}

// verifiesCRC begins an upload, and aborts it.
func verifiesCRC(ctx context.Context, u multipartUpload, part []byte) bool {
	if u.crc = true; u.begin(ctx) != nil {
		return false
	}
	defer u.abort(ctx)
	right := crc32.Checksum(part, castagnoli)
	return statusOf(u.add(ctx, uploadPart{part, ^right})) == http.StatusBadRequest && u.add(ctx, uploadPart{part, right}) == nil
}

// complete ends an upload. The test does not cover that request, so later uploads use MD5 if the store refuses it,
// unless the store is only overloaded.
func (c *checksumChoice) complete(ctx context.Context, u *multipartUpload) error {
	err := u.complete(ctx)
	if status := statusOf(err); u.crc && status != 0 && status != http.StatusServiceUnavailable && status != http.StatusTooManyRequests {
		if c.useCRC.Swap(false) {
			c.logger.Warn("S3 uploads use MD5 until a restart, because the store refused to complete one with CRC-32C checksums", "error", err)
		}
	}
	return err
}

// statusOf returns 0 unless err is a response of the store.
func statusOf(err error) int {
	response, _ := errors.AsType[minio.ErrorResponse](err)
	return response.StatusCode
}
