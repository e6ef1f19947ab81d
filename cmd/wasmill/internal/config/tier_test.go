package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/guard/admission"
)

func TestTierStoreFaults(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "hunter2")
	data, link := t.TempDir(), filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(data, link); err != nil {
		t.Skip(err)
	}
	for _, tc := range []struct{ store, endpoint, want string }{
		{data + "-tier", "", ""},
		{"s3://bucket/prefix", "http://127.0.0.1:1", ""},
		{data, "", "inside the data directory"},
		{data + "/new/tier", "", "inside the data directory"},
		{link + "/tier", "", "inside the data directory"},
		{"https://id:hunter2@127.0.0.1:1/bucket", "", "must be a directory or s3://"},
		{"s3://id:hunter2@bucket", "http://127.0.0.1:1", "without credentials"},
		{"s3://id:hunter2/more@bucket", "http://127.0.0.1:1", "without credentials"},
		{"s3://bucket", "http://id:hunter2@127.0.0.1:1", "endpoint is invalid"},
		{data + "-tier", "http://127.0.0.1:1", "endpoint needs a location"},
	} {
		_, err := load(t, "", "--data", data, "--tier-store", tc.store, "--tier-endpoint", tc.endpoint)
		if (err == nil) != (tc.want == "") || err != nil && (!strings.Contains(err.Error(), tc.want) || strings.Contains(err.Error(), "hunter2")) {
			t.Errorf("store %q, endpoint %q: got %v, want %q", tc.store, tc.endpoint, err, tc.want)
		}
	}
}

func TestTieredStorageFitsTheMemoryLimit(t *testing.T) {
	store := t.TempDir()
	for limit := Bytes(512 << 20); limit < 1<<36; limit += limit / 7 {
		c := loadWithin(t, limit, "--tier-store", store)
		if c.Budgeted() > limit || c.MemoryPlan().Size(admission.TierUploads) == 0 || c.TierCacheBytes == 0 {
			t.Errorf("limit %s: the budgets total %s, with a tier cache of %s", limit, c.Budgeted(), c.TierCacheBytes)
		}
	}
}
