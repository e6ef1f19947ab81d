package config

import (
	"os"
	"time"

	"github.com/spf13/pflag"

	"github.com/wasmill/wasmill/core/storage/objectstore"
)

func (c *Config) tierFlags(f *pflag.FlagSet) {
	f.StringVar(&c.TierStore, "tier-store", c.TierStore,
		"directory or s3://BUCKET/PREFIX for the older records of tiered topics; all brokers must share it (default: none)")
	f.StringVar(&c.TierEndpoint, "tier-endpoint", c.TierEndpoint,
		"URL of the S3-compatible store of --tier-store (default: AWS_ENDPOINT_URL, or AWS)")
	f.StringVar(&c.TierEncryption, "tier-encryption", c.TierEncryption,
		"server-side encryption of new objects in --tier-store: s3, kms or dsse-kms (default: the bucket's)")
	f.StringVar(&c.TierKMSKeyID, "tier-kms-key-id", c.TierKMSKeyID, "KMS key for --tier-encryption (default: the store's)")
	f.StringVar(&c.TierChecksum, "tier-checksum", c.TierChecksum,
		"checksum of uploads to S3: md5, or crc32c, which takes less CPU time but needs a store that verifies it (default: md5)")
	f.DurationVar(&c.TierTimeout, "tier-timeout", c.TierTimeout, "maximum time without progress in an operation on the tier store")
	f.Var(&c.TierCacheBytes, "tier-cache", "memory for caching records from the tier store; uploads use up to 80MiB more")
	f.Var(&c.TierUploadRate, "tier-upload-rate", "bytes per second that this broker uploads to the tier store; 0 for no limit")
}

// validateTier never repeats the location or the endpoint, which may hold credentials by mistake.
func (c Config) validateTier(fault func(name, format string, args ...any)) {
	if c.TierTimeout < time.Second || c.TierTimeout > time.Hour {
		fault("tier-timeout", "%v is not between 1s and 1h", c.TierTimeout)
	}
	if c.TierUploadRate > 0 && c.TierUploadRate < 64<<10 {
		fault("tier-upload-rate", "%s is less than %s; 0 sets no limit", c.TierUploadRate, Bytes(64<<10))
	}
	if c.TierStore == "" {
		if c.TierEndpoint != "" {
			fault("tier-endpoint", "needs --tier-store")
		}
		if c.TierKMSKeyID != "" {
			fault("tier-kms-key-id", "needs --tier-store")
		}
		if c.TierEncryption != "" {
			fault("tier-encryption", "needs --tier-store")
		}
		if c.TierChecksum != "" {
			fault("tier-checksum", "needs --tier-store")
		}
		return
	}
	if store, err := objectstore.Open(c.TierStore, c.TierEndpoint, os.Getenv, c.TierTimeout); err != nil {
		fault("tier-store", "%v", err)
	} else if err := store.Encrypt(c.TierEncryption, c.TierKMSKeyID); err != nil {
		fault("tier-encryption", "%v", err)
	} else if err := store.SetChecksum(c.TierChecksum); err != nil {
		fault("tier-checksum", "%v", err)
	} else if objectstore.Within(c.TierStore, c.Data) {
		fault("tier-store", "is inside the data directory; choose a directory that survives the loss of this broker")
	}
}
