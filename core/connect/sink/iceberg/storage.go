package iceberg

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"
	"sync/atomic"
	"time"

	icebergo "github.com/apache/iceberg-go"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/connect/sink/iceberg/catalog"
	"github.com/wasmill/wasmill/core/guard/awsauth"
	"github.com/wasmill/wasmill/core/guard/outbound"
	"github.com/wasmill/wasmill/core/storage/objectstore"
)

// maxManifestListBytes bounds the manifest list that a commit reads, at about a million manifests.
const maxManifestListBytes = 64 << 20

// storage reads and writes a table's files. It never uses the broker's file system or environment, because whoever
// defines a sink also chooses its catalog, and so its locations. Not safe for concurrent use.
type storage struct {
	settings api.IcebergStorage
	identity awsauth.Provider // nil if the catalog must vend credentials
	sigV4    *api.IcebergSigV4
	dialer   *outbound.Dialer
	tls      *tls.Config
	timeout  time.Duration

	// Of the last location:
	bucket      bucketConfig
	store       *objectstore.Store
	credentials *latestCredentials
}

type bucketConfig struct {
	location, endpoint, region string
	encryption                 objectstore.Encryption
}

// latestCredentials lets a store keep its connections and its Retry-After pause when the catalog vends new credentials.
type latestCredentials struct {
	atomic.Pointer[awsauth.Provider]
}

func (l *latestCredentials) Retrieve(ctx context.Context) (awsauth.Credentials, error) {
	return (*l.Load()).Retrieve(ctx)
}

func (s *storage) vending() catalog.Vending {
	switch {
	case s.identity == nil:
		return catalog.VendingRequired
	case s.sigV4 != nil || s.settings.Endpoint == "": // a catalog may name the endpoint only together with credentials
		return catalog.VendingOptional
	}
	return catalog.VendingOff
}

// cleanLocation removes repeated slashes and dot segments from the key of a location.
func cleanLocation(location string) string {
	scheme, rest, ok := strings.Cut(location, "://")
	if !ok {
		return location
	}
	bucket, name, _ := strings.Cut(rest, "/")
	return scheme + "://" + bucket + path.Clean("/"+name)
}

// open returns the store of a location, and the location's name in it.
func (s *storage) open(t *catalog.Table, location string) (*objectstore.Store, string, error) {
	scheme, rest, _ := strings.Cut(location, "://")
	bucket, name, _ := strings.Cut(rest, "/")
	if scheme != "s3" && scheme != "s3a" && scheme != "s3n" {
		return nil, "", sink.Haltf("the table's files are at %.200q, and only s3:// locations are supported", location)
	}
	config := t.StorageConfig(location)
	credentials := s.credentialsFor(config)
	if credentials == nil {
		return nil, "", sink.Haltf("the catalog provides no credentials for the table's files; " +
			"set storage.access_key_id and storage.secret_key_secret, or storage.broker_identity")
	}
	err := s.switchTo(bucketConfig{
		location: "s3://" + bucket, endpoint: cmp.Or(s.settings.Endpoint, config["s3.endpoint"]), encryption: s.encryptionFor(config),
		region: cmp.Or(s.settings.Region, config["s3.region"], config["client.region"], cmp.Or(s.sigV4, new(api.IcebergSigV4)).Region),
	})
	if err != nil {
		return nil, "", sink.Haltf("the table's files at %.200q: %v", location, err)
	}
	s.credentials.Store(&credentials)
	return s.store, name, nil
}

// credentialsFor prefers vended credentials under SigV4, where the sink's own may be valid only for the catalog.
func (s *storage) credentialsFor(config map[string]string) awsauth.Provider {
	vended := awsauth.Credentials{
		AccessKeyID: config["s3.access-key-id"], SecretAccessKey: config["s3.secret-access-key"], SessionToken: config["s3.session-token"],
	}
	if vended.AccessKeyID == "" || vended.SecretAccessKey == "" || s.identity != nil && s.sigV4 == nil {
		return s.identity
	}
	return vended
}

func (s *storage) encryptionFor(config map[string]string) objectstore.Encryption {
	switch kind := strings.ToLower(config["s3.sse.type"]); {
	case s.settings.Encryption != "" || kind == "none":
		return objectstore.Encryption{Kind: s.settings.Encryption, KMSKeyID: s.settings.KMSKeyID}
	case strings.HasSuffix(kind, "kms"):
		return objectstore.Encryption{Kind: kind, KMSKeyID: config["s3.sse.key"]}
	default:
		return objectstore.Encryption{Kind: kind}
	}
}

func (s *storage) switchTo(b bucketConfig) error {
	if b == s.bucket {
		return nil
	}
	credentials, environment := new(latestCredentials), map[string]string{"AWS_REGION": b.region}
	backend, err := objectstore.NewS3(objectstore.S3Options{
		Location: b.location, Endpoint: b.endpoint, Getenv: func(name string) string { return environment[name] },
		Credentials: credentials, Dial: s.dialer.DialContext, TLS: s.tls, ExactNames: true,
	})
	if err != nil {
		return err
	}
	store := &objectstore.Store{Backend: backend, Location: b.location, Timeout: s.timeout}
	if err := store.Encrypt(b.encryption.Kind, b.encryption.KMSKeyID); err != nil {
		return fmt.Errorf("the catalog's s3.sse settings: %w; set storage.encryption", err)
	}
	s.bucket, s.store, s.credentials = b, store, credentials
	return nil
}

func (s *storage) put(ctx context.Context, t *catalog.Table, location string, data []byte) error {
	store, name, err := s.open(t, location)
	if err != nil {
		return err
	}
	return store.Put(ctx, name, data)
}

// getMetadata reads a manifest list or a manifest.
func (s *storage) getMetadata(ctx context.Context, t *catalog.Table, location string) ([]byte, error) {
	store, name, err := s.open(t, location)
	if err != nil {
		return nil, err
	}
	data, err := store.Get(ctx, nil, name, maxManifestListBytes+1)
	if clean := cleanLocation(location); errors.Is(err, fs.ErrNotExist) && clean != location {
		return s.getMetadata(ctx, t, clean) // earlier releases cleaned the key, but not the location that they committed
	}
	if len(data) > maxManifestListBytes {
		return nil, fmt.Errorf("the table's manifest list exceeds %d MiB; rewrite its manifests", maxManifestListBytes>>20)
	}
	return data, err
}

func (s *storage) getManifestList(ctx context.Context, t *catalog.Table, location string) ([]icebergo.ManifestFile, error) {
	data, err := s.getMetadata(ctx, t, location)
	if err != nil {
		return nil, err
	}
	manifests, err := icebergo.ReadManifestList(bytes.NewReader(data))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", location, err)
	}
	return manifests, nil
}

func (s *storage) delete(ctx context.Context, t *catalog.Table, location string) error {
	store, name, err := s.open(t, location)
	if err != nil {
		return err
	}
	return store.Delete(ctx, name)
}

// discard deletes files that no commit can refer to. Those that it cannot delete soon are left as orphans.
func (s *storage) discard(ctx context.Context, t *catalog.Table, locations ...string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
	defer cancel()
	for _, location := range locations {
		if s.delete(ctx, t, location) != nil {
			return
		}
	}
}
