package objectstore

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"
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

// Upload implements Backend. It sends one part at a time, so that a failed request can be retried from memory. The
// library's own streamed upload is not used, because it ignores an io.ErrUnexpectedEOF from the source.
func (s *S3) Upload(ctx context.Context, name string, data io.Reader) error {
	buffer := partBuffers.Get().(*[partBytes]byte)
	defer partBuffers.Put(buffer)
	part, err := readPart(data, buffer[:])
	if err != nil {
		return err
	}
	if len(part.data) < partBytes {
		return s.Put(ctx, name, part.data)
	}
	u := multipartUpload{client: s.client, bucket: s.bucket, key: s.key(name), encryption: s.encryption}
	if err := s.checksums.begin(ctx, &u, part.data); err != nil {
		return err
	}
	for err == nil && len(part.data) > 0 {
		if err = u.add(ctx, part); err == nil {
			part, err = readPart(data, buffer[:])
		}
	}
	if err == nil {
		err = s.checksums.complete(ctx, &u)
	}
	if err != nil {
		u.abort(ctx)
	}
	return err
}

var partBuffers = sync.Pool{New: func() any { return new([partBytes]byte) }}

// uploadPart is the content of one request.
type uploadPart struct {
	data []byte
	crc  uint32 // CRC-32C
}

// readPart fills less than the buffer only at the end of data. io.ReadFull would report that as io.ErrUnexpectedEOF,
// which data may also return.
func readPart(data io.Reader, buffer []byte) (p uploadPart, _ error) {
	const cachedBytes = 128 << 10 // the checksum of so many bytes reads them from the processor's cache
	for size := 0; size < len(buffer); size = len(p.data) {
		n, err := data.Read(buffer[size:min(size+cachedBytes, len(buffer))])
		p = uploadPart{buffer[:size+n], crc32.Update(p.crc, castagnoli, buffer[size:size+n])}
		if err == io.EOF { // a wrapped EOF is a failure of the source
			break
		} else if err != nil {
			return uploadPart{}, err
		}
	}
	return p, nil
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
func (u *multipartUpload) add(ctx context.Context, p uploadPart) error {
	if len(u.parts) == maxParts {
		return fmt.Errorf("the object exceeds the limit of %d MiB; split it", maxParts*(partBytes>>20))
	}
	done := minio.CompletePart{PartNumber: len(u.parts) + 1}
	o := minio.PutObjectPartOptions{
		DisableContentSha256: true,
		// Without a type, SeaweedFS compresses a part that begins with text, and decompresses all of it for each range read.
		CustomHeader: http.Header{"Content-Type": {"application/octet-stream"}},
	}
	pieces := [][]byte{p.data}
	if u.crc { // SeaweedFS ignores it in a header
		done.ChecksumCRC32C = base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint32(nil, p.crc))
		pieces = withTrailer(&o, p.data, minio.ChecksumCRC32C.Key(), done.ChecksumCRC32C)
	} else {
		digest := md5.Sum(p.data)
		o.Md5Base64 = base64.StdEncoding.EncodeToString(digest[:])
	}
	return u.client.do(func(c *minio.Core) error {
		body := lend(pieces...)
		defer body.revoke()
		part, err := c.PutObjectPart(ctx, u.bucket, u.key, u.id, done.PartNumber, body, body.size, o)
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
