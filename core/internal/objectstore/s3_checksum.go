package objectstore

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"net/http"
	"sync/atomic"

	"github.com/minio/minio-go/v7"
)

// probeBytes is the size of the parts that test a store. SeaweedFS responds to a small damaged part with status 500.
const probeBytes = 1 << 20

// checksumChoice selects the checksum of the parts of uploads. MD5 takes more CPU time than the rest of an upload, but
// some stores refuse a CRC-32C, and others ignore it. The first upload therefore tests the store, with a wrong and a right one.
// Safe for concurrent use.
type checksumChoice struct {
	tried, useCRC atomic.Bool
}

// prepare selects the checksum of an upload that has not begun. sample has at least probeBytes.
func (c *checksumChoice) prepare(ctx context.Context, u *multipartUpload, sample []byte) error {
	if u.crc = c.useCRC.Load(); c.tried.Swap(true) {
		return nil
	}
	probe := *u
	probe.crc = true
	if err := probe.begin(ctx); err != nil {
		if status := statusOf(err); status == http.StatusBadRequest || status == http.StatusNotImplemented {
			return nil
		}
		c.tried.Store(false) // the store is unavailable, or refuses access
		return err
	}
	defer probe.abort(ctx)
	sample = sample[:probeBytes]
	wrong, right := checksumOf(sample[1:], true), checksumOf(sample, true)
	u.crc = statusOf(probe.send(ctx, sample, wrong)) == http.StatusBadRequest && probe.send(ctx, sample, right) == nil
	c.useCRC.Store(u.crc)
	return nil
}

// complete ends an upload. The test does not cover that request, so later uploads use MD5 if the store refuses it.
func (c *checksumChoice) complete(ctx context.Context, u *multipartUpload) error {
	err := u.complete(ctx)
	if u.crc && statusOf(err) != 0 {
		c.useCRC.Store(false)
	}
	return err
}

// statusOf returns 0 unless err is a response of the store.
func statusOf(err error) int {
	response, _ := errors.AsType[minio.ErrorResponse](err)
	return response.StatusCode
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// checksumOf returns a CRC-32C or an MD5 digest in base64.
func checksumOf(data []byte, crc bool) string {
	if crc {
		return base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint32(nil, crc32.Checksum(data, castagnoli)))
	}
	digest := md5.Sum(data)
	return base64.StdEncoding.EncodeToString(digest[:])
}
