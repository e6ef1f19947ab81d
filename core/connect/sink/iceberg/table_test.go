package iceberg

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/connect/sink/iceberg/catalog"
	"github.com/wasmill/wasmill/core/guard/outbound"
)

// SeaweedFS cleans keys, so this test has a store that keeps them exactly, as Amazon S3 does.
func TestLocationsAreExactKeys(t *testing.T) {
	var objects sync.Map
	store := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		location := "s3:/" + r.URL.Path
		if r.Method == http.MethodPut {
			data, _ := io.ReadAll(r.Body)
			objects.Store(location, data)
		} else if data, ok := objects.Load(location); ok {
			http.ServeContent(w, r, "", time.Now(), bytes.NewReader(data.([]byte)))
		} else {
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	defer store.Close()
	dialer, err := outbound.NewDialer([]string{"127.0.0.1"})
	check(t, err)
	for _, root := range []string{"s3://lake/db//t", "s3://lake//t/", "s3://lake/./a/../t", "s3://lake/a b+%2F#?"} {
		for _, ownKey := range []string{"", "writer"} {
			settings := &api.IcebergStorage{Endpoint: store.URL, Region: "us-east-1", AccessKeyID: ownKey, SecretKeySecret: "key"}
			spec := api.SinkSpec{TimeoutMS: 60_000, Iceberg: &api.IcebergDestination{Catalog: store.URL, Table: "db.t", Storage: settings}}
			table, err := NewTable(spec, sink.Env{Secrets: outbound.Secrets{"key": "secret"}, Dialer: dialer})
			check(t, err)
			table.state = &catalog.Table{
				Metadata: catalog.Metadata{Location: root}, Config: map[string]string{"s3.access-key-id": "vended", "s3.secret-access-key": "secret"},
			}
			objects.Clear()
			location := table.locate("metadata", "list")
			check(t, table.storage.put(t.Context(), table.state, location, []byte("data")))
			if _, ok := objects.Load(location); !ok || ownKey == "" && !strings.HasPrefix(location, root) {
				t.Errorf("%s with key %q: %s has no object, or is outside the vended prefix", root, ownKey, location)
			}
			// Other writers store this key. Earlier releases committed it, but stored the cleaned one.
			_, err = table.storage.getMetadata(t.Context(), table.state, table.state.Path("metadata", "list"))
			check(t, err)
		}
	}
}
