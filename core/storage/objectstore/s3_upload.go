package objectstore

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/encrypt"
)

const (
	// partBytes is the size of the parts of an upload. S3 requires at least 5 MiB and allows 10,000 parts.
	partBytes = 8 << 20
	maxParts  = 10_000
	// abortWait bounds the removal of the parts of a failed upload.
	abortWait = 30 * time.Second
)

// SetChecksum selects how a store that is not in use yet verifies the parts of an upload: md5, which "" also selects, or
// crc32c. CRC-32C takes less CPU time, but some stores refuse or ignore it.
func (s *Store) SetChecksum(name string) error {
	switch bucket, isS3 := s.Backend.(*S3); {
	case name == "":
	case name != "md5" && name != "crc32c":
		return fmt.Errorf("the checksum must be md5 or crc32c, not %.20q", name)
	case !isS3:
		return errors.New("a checksum needs a location of the form s3://BUCKET/PREFIX")
	default:
		bucket.useCRC = name == "crc32c"
	}
	return nil
}

// Upload implements Backend. It sends one part at a time, so that a failed request can be retried from memory. The
// library's own streamed upload is not used, because it ignores an io.ErrUnexpectedEOF from the source.
func (s *S3) Upload(ctx context.Context, name string, data io.Reader) error {
	buffer := partBuffers.Get().(*[partBytes]byte)
	defer partBuffers.Put(buffer)
	part, err := readPart(data, buffer[:])
	if err != nil {
		return err
	}
	if len(part) < partBytes {
		return s.Put(ctx, name, part)
	}
	u := multipartUpload{client: s.client, bucket: s.bucket, key: s.key(name), encryption: s.encryption, crc: s.useCRC}
	if err := u.begin(ctx); err != nil {
		return err
	}
	for err == nil && len(part) > 0 {
		if err = u.add(ctx, part); err == nil {
			part, err = readPart(data, buffer[:])
		}
	}
	if err == nil {
		err = u.complete(ctx)
	}
	if err != nil {
		u.abort(ctx)
	}
	return err
}

var partBuffers = sync.Pool{New: func() any { return new([partBytes]byte) }}

// readPart fills less than the buffer only at the end of data. io.ReadFull would report that as io.ErrUnexpectedEOF,
// which data may also return.
func readPart(data io.Reader, buffer []byte) ([]byte, error) {
	size := 0
	for size < len(buffer) {
		n, err := data.Read(buffer[size:])
		size += n
		if err == io.EOF { // a wrapped EOF is a failure of the source
			break
		} else if err != nil {
			return nil, err
		}
	}
	return buffer[:size], nil
}

// multipartUpload is an object that is invisible until it is complete.
type multipartUpload struct {
	client          *regionalClient
	bucket, key, id string
	encryption      encrypt.ServerSide
	crc             bool // the parts have a CRC-32C instead of an MD5 digest
	parts           []minio.CompletePart
}

// begin sets the encryption of all parts. S3 refuses those headers in the later requests.
func (u *multipartUpload) begin(ctx context.Context) error {
	o := minio.PutObjectOptions{ServerSideEncryption: u.encryption}
	if u.crc {
		o.UserMetadata = map[string]string{"X-Amz-Checksum-Algorithm": minio.ChecksumCRC32C.String()} // sent as a header of this name
	}
	return u.client.do(func(c *minio.Core) (err error) {
		u.id, err = c.NewMultipartUpload(ctx, u.bucket, u.key, o)
		return err
	})
}

// add sends the next part. The server checks it against its checksum.
func (u *multipartUpload) add(ctx context.Context, data []byte) error {
	if len(u.parts) == maxParts {
		return fmt.Errorf("the object exceeds the limit of %d MiB; split it", maxParts*(partBytes>>20))
	}
	done := minio.CompletePart{PartNumber: len(u.parts) + 1}
	o := minio.PutObjectPartOptions{
		DisableContentSha256: true,
		// Without a type, SeaweedFS compresses a part that begins with text, and decompresses all of it for each range read.
		CustomHeader: http.Header{"Content-Type": {"application/octet-stream"}},
	}
	if u.crc {
		done.ChecksumCRC32C = minio.ChecksumCRC32C.ChecksumBytes(data).Encoded()
		o.Trailer = http.Header{minio.ChecksumCRC32C.Key(): {done.ChecksumCRC32C}} // SeaweedFS ignores it in a header
	} else {
		digest := md5.Sum(data)
		o.Md5Base64 = base64.StdEncoding.EncodeToString(digest[:])
	}
	return u.client.do(func(c *minio.Core) error {
		body := lend(data)
		defer body.revoke()
		part, err := c.PutObjectPart(ctx, u.bucket, u.key, u.id, done.PartNumber, body, int64(len(data)), o)
		if done.ETag = part.ETag; err == nil {
			u.parts = append(u.parts, done)
		}
		return err
	})
}

func (u *multipartUpload) complete(ctx context.Context) error {
	return u.client.do(func(c *minio.Core) error {
		_, err := c.CompleteMultipartUpload(ctx, u.bucket, u.key, u.id, u.parts, minio.PutObjectOptions{})
		return err
	})
}

// abort removes the parts, also if ctx has ended. If that fails, List shows them.
func (u *multipartUpload) abort(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortWait)
	defer cancel()
	_ = u.client.do(func(c *minio.Core) error { return c.AbortMultipartUpload(ctx, u.bucket, u.key, u.id) })
}
