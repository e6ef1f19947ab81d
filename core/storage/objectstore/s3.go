package objectstore

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"net"
	"net/http"
	"net/url"
	"path"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/encrypt"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/wasmill/wasmill/core/guard/awsauth"
)

// S3Options say how to reach a bucket.
type S3Options struct {
	Location string // s3://BUCKET/PREFIX
	Endpoint string // "" for AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL or AWS
	Getenv   func(string) string
	// Credentials, if set, replace the identity that Getenv describes.
	Credentials awsauth.Provider

	// Dial, if set, makes all connections. No proxy from the environment is then used.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	TLS  *tls.Config // nil for the system's roots
	// ExactNames keeps repeated slashes and dot segments in the names of objects. Otherwise names are cleaned like paths.
	ExactNames bool
}

// S3 is a Backend in an S3-compatible bucket. It needs read-after-write consistency, also for listings.
type S3 struct {
	client         *regionalClient
	bucket, prefix string
	exactNames     bool
	encryption     encrypt.ServerSide // nil for the bucket's default
	useCRC         bool               // see Store.SetChecksum
}

// NewS3 checks the options. It does not connect.
func NewS3(o S3Options) (*S3, error) {
	bucket, prefix, _ := strings.Cut(strings.TrimPrefix(o.Location, "s3://"), "/")
	// In s3://ID:SECRET@BUCKET, a slash in the secret would end a valid bucket name.
	if s3utils.CheckValidBucketName(bucket) != nil || strings.Contains(bucket, ":") && strings.Contains(prefix, "@") {
		return nil, errors.New("the bucket name is invalid; use s3://BUCKET/PREFIX, without credentials or a port")
	}
	address := cmp.Or(o.Endpoint, o.Getenv("AWS_ENDPOINT_URL_S3"), o.Getenv("AWS_ENDPOINT_URL"), "s3.amazonaws.com")
	if !strings.Contains(address, "://") {
		address = "https://" + address
	}
	endpoint, err := url.Parse(address)
	if err != nil || endpoint.Scheme != "http" && endpoint.Scheme != "https" || endpoint.User != nil ||
		strings.Trim(endpoint.Path, "/") != "" {
		return nil, errors.New("the S3 endpoint is invalid; use https://HOST[:PORT] or http://HOST[:PORT]")
	}
	if o.Credentials == nil {
		if o.Credentials, err = awsauth.FromEnvironment(o.Getenv, s3utils.IsAmazonEndpoint(*endpoint)); err != nil {
			return nil, err
		}
	}
	secure := endpoint.Scheme == "https"
	transport, err := newTransport(secure, o)
	if err != nil {
		return nil, err
	}
	client, err := newRegionalClient(endpoint.Host, minio.Options{
		Creds: credentials.New(libraryCredentials{o.Credentials}), Secure: secure, Transport: &throttledTransport{inner: transport},
		Region: cmp.Or(o.Getenv("AWS_REGION"), o.Getenv("AWS_DEFAULT_REGION")),
	})
	if err != nil {
		return nil, fmt.Errorf("S3 endpoint %s: %w", endpoint.Host, err)
	}
	return &S3{client: client, bucket: bucket, prefix: strings.Trim(path.Clean("/"+prefix), "/"), exactNames: o.ExactNames}, nil
}

func (s *S3) key(name string) string {
	if s.exactNames && name != "" {
		return strings.TrimPrefix(s.prefix+"/"+name, "/")
	}
	return path.Join(s.prefix, name)
}

// Put implements Backend. The server checks the data against its MD5 digest.
func (s *S3) Put(ctx context.Context, name string, data []byte) error {
	return s.client.do(func(c *minio.Core) error {
		body := lend(data)
		defer body.revoke()
		_, err := c.Client.PutObject(ctx, s.bucket, s.key(name), body, int64(len(data)),
			minio.PutObjectOptions{DisableMultipart: true, SendContentMd5: true, DisableContentSha256: true, ServerSideEncryption: s.encryption})
		return err
	})
}

// Get implements Backend.
func (s *S3) Get(ctx context.Context, dst []byte, name string, r Range) ([]byte, error) {
	const attempts = 3 // the library retries a request, but not the transfer of its body
	for attempt := 1; ; attempt++ {
		body, size, err := s.open(ctx, name, r)
		if err != nil {
			return nil, err
		}
		data, err := readBody(dst, body, size, r.Length)
		_ = body.Close() // only read
		if err == nil || attempt == attempts {
			return data, err
		}
	}
}

// open requests a range. The body starts at r.Offset and may be longer than the range. Its size is -1 if unknown.
func (s *S3) open(ctx context.Context, name string, r Range) (body io.ReadCloser, size int64, err error) {
	var o minio.GetObjectOptions
	if err := o.SetRange(r.Offset, r.Offset+r.Length-1); err != nil {
		return nil, 0, err
	}
	err = s.client.do(func(c *minio.Core) error {
		response, info, header, err := c.GetObject(ctx, s.bucket, s.key(name), o)
		if minio.ToErrorResponse(err).StatusCode == http.StatusRequestedRangeNotSatisfiable {
			body = http.NoBody // the object ends at or before the offset
			return nil
		}
		if err != nil {
			return err
		}
		// The library also accepts a response with the whole object.
		got := cmp.Or(header.Get("Content-Range"), "bytes 0-")
		if info.Size != 0 && !strings.HasPrefix(got, fmt.Sprintf("bytes %d-", r.Offset)) {
			_ = response.Close() // not read
			return errors.New("the store did not return the requested range; check that no proxy removes the Range header")
		}
		body, size = response, info.Size
		return nil
	})
	return body, size, err
}

func readBody(dst []byte, body io.Reader, size, limit int64) ([]byte, error) {
	if size >= 0 {
		return appendN(dst, body, min(size, limit))
	}
	data, err := io.ReadAll(io.LimitReader(body, limit)) // a proxy has removed the length
	return append(dst, data...), err
}

// List implements Backend.
func (s *S3) List(ctx context.Context, dir string) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		o := minio.ListObjectsOptions{Prefix: strings.TrimPrefix(s.key(dir)+"/", "/"), Recursive: true}
		more := true
		err := s.client.do(func(c *minio.Core) error {
			for info := range c.ListObjectsIter(ctx, s.bucket, o) {
				if info.Err != nil {
					return info.Err
				}
				o.StartAfter = info.Key               // a retry in another region must not repeat objects
				if strings.HasSuffix(info.Key, "/") { // a folder that a console created
					continue
				}
				name := strings.TrimPrefix(info.Key, s.prefix+"/")
				if more = yield(Object{name, info.Size, info.LastModified}, nil); !more {
					return nil
				}
			}
			return ctx.Err() // the library ends a canceled listing silently
		})
		if err == nil && more {
			err = s.listUnfinished(ctx, o.Prefix, yield)
		}
		if err != nil {
			yield(Object{}, err)
		}
	}
}

// Delete implements Backend.
func (s *S3) Delete(ctx context.Context, name string) (err error) {
	if object, id, ok := parseUnfinished(name); ok {
		err = s.abortUpload(ctx, s.key(object), id)
	} else {
		err = s.client.do(func(c *minio.Core) error {
			return c.RemoveObject(ctx, s.bucket, s.key(name), minio.RemoveObjectOptions{})
		})
	}
	if errors.Is(err, fs.ErrNotExist) { // Google Cloud Storage responds with 404 where Amazon S3 responds with 204
		return nil
	}
	return err
}

// Flush implements Backend. Acknowledged changes are already durable.
func (*S3) Flush(context.Context, string) error { return nil }

func explain(err error) error {
	switch code := minio.ToErrorResponse(err).Code; code {
	case "":
		return err
	case "NoSuchKey":
		return fs.ErrNotExist
	case "NoSuchBucket":
		return errors.New("the bucket does not exist; create it first")
	case "AccessDenied":
		return fmt.Errorf("the store refused access (%s); check the S3 credentials and the bucket policy, "+
			"which may require an encryption setting; the store's reason: %.400s", code, err.Error())
	case "InvalidAccessKeyId", "SignatureDoesNotMatch", "ExpiredToken":
		return fmt.Errorf("the store refused access (%s); check the S3 credentials and the bucket policy", code)
	default:
		return fmt.Errorf("%s: %w", code, err)
	}
}
