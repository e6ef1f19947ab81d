package iceberg

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/storage/objectstore"
)

func TestAccessSettingsAreChecked(t *testing.T) {
	const glue, role = `"sigv4":{"service":"glue","region":"eu-west-1"}`, `"storage":{"broker_identity":true}`
	for _, tt := range []struct{ settings, problem string }{
		{`"keep_snapshots":1`, ""},
		{`"snapshot_retention_ms":1000`, ""},
		{role, ""},
		{glue + "," + role, ""},
		{`"headers":{"secrets":{"Authorization":"s"}}`, ""},
		{glue, "needs AWS credentials"},
		{glue + `,"token_secret":"s"`, "replaces"},
		{`"sigv4":{"service":"glue","region":"EU West"},` + role, "must be names"},
		{`"storage":{"broker_identity":true,"access_key_id":"a","secret_key_secret":"s"}`, "either"},
		{`"storage":{"encryption":"s3","kms_key_id":"k"}`, "kms_key_id"},
		{`"headers":{"values":{"X-Api-Key":"k"}}`, "headers.secrets"},
		{`"headers":{"values":{"X-Amz-Date":"k"}}`, "reserved"},
		{`"headers":{"values":{"a b":"k"}}`, "invalid"},
		{`"headers":{"secrets":{"Authorization":"s"}},"token_secret":"s"`, "already set"},
	} {
		var spec api.SinkSpec
		check(t, json.Unmarshal([]byte(`{"iceberg":{"catalog":"http://127.0.0.1","table":"a.b",`+tt.settings+`}}`), &spec))
		if err := (Driver{}).Prepare(&spec); (err == nil) != (tt.problem == "") || err != nil && !strings.Contains(err.Error(), tt.problem) {
			t.Errorf("%+v: %v", tt, err)
		}
	}
}

func TestEncryptionFromTheCatalog(t *testing.T) {
	for _, tt := range []struct{ own, catalog, kind, key string }{
		{"", "", "", ""}, {"", "none", "", ""}, {"", "s3", "s3", ""}, {"", "KMS", "kms", "key"}, {"s3", "kms", "s3", ""},
	} {
		s := storage{settings: api.IcebergStorage{Encryption: tt.own}}
		got := s.encryptionFor(map[string]string{"s3.sse.type": tt.catalog, "s3.sse.key": "key"})
		if got != (objectstore.Encryption{Kind: tt.kind, KMSKeyID: tt.key}) {
			t.Errorf("%+v: got %+v", tt, got)
		}
	}
}
