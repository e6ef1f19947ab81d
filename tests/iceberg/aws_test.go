//go:build unix

package iceberg

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/tests/launch"
)

// startWithIdentity starts a broker whose only AWS identity is in some variables, and lets the sink use it.
func (f *fixture) startWithIdentity(variables ...string) {
	f.t.Helper()
	env := []string{"AWS_EC2_METADATA_DISABLED=true", "AWS_SHARED_CREDENTIALS_FILE=" + os.DevNull}
	for _, name := range []string{"ACCESS_KEY_ID", "SECRET_ACCESS_KEY", "PROFILE", "WEB_IDENTITY_TOKEN_FILE", "CONTAINER_CREDENTIALS_RELATIVE_URI"} {
		env = append(env, "AWS_"+name+"=")
	}
	f.start(harness.Options{Env: append(env, variables...), Args: []string{"--allow-aws-identity", "sink:" + sink}})
	s := f.spec.Iceberg.Storage
	s.AccessKeyID, s.SecretKeySecret, s.BrokerIdentity = "", "", true
}

// respondWith returns the URL of a server that has one response.
func (f *fixture) respondWith(body string) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, body) }))
	f.t.Cleanup(server.Close)
	return server.URL
}

func testBrokerIdentity(f *fixture) {
	keys, store := launch.IcebergStorage(""), f.proxyStore()
	store.intercept(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && r.Header.Get("X-Amz-Server-Side-Encryption") != "AES256" {
			http.Error(w, "<Error><Code>AccessDenied</Code><Message>explicit deny</Message></Error>", http.StatusForbidden)
			return
		}
		store.forward.ServeHTTP(w, r)
	})
	f.startWithIdentity("AWS_CONTAINER_CREDENTIALS_FULL_URI=" +
		f.respondWith(fmt.Sprintf(`{"AccessKeyId": %q, "SecretAccessKey": %q}`, keys["s3.access-key-id"], keys["s3.secret-access-key"])))
	if _, err := f.sinks().CreatePaused(deadline(f.t), "other", f.spec); err == nil || !strings.Contains(err.Error(), "--allow-aws-identity") {
		f.t.Errorf("a sink that is not listed: %v", err)
	}
	f.expectRefusal("explicit deny")
	f.spec.Iceberg.Storage.Encryption = "s3"
	f.put()
	f.awaitEnd(1)
	f.expectRaw("a")
}

// The catalog has an ARN in its paths, as S3 Tables does, and needs the location of a new table, as Glue does. botocore
// computes the expected signatures.
func testSigV4(f *fixture) {
	const warehouse, session = "arn:aws:s3tables:eu-west-1:111122223333:bucket/lake", "the/session+token"
	var revoked atomic.Bool
	p, prefix := f.proxyCatalog(), url.QueryEscape(warehouse)
	p.vend(f.store.Address(), launch.IcebergStorage("")["s3.secret-access-key"])
	vending := *p.handler.Load()
	p.intercept(func(w http.ResponseWriter, r *http.Request) {
		var signature string
		err := f.script.Call(&signature, "sigv4", r.Method, p.URL+r.RequestURI, r.Header, string(peek(r)), []string{"role-key", "glue", "eu-west-1"})
		switch token := r.Header.Get("X-Amz-Security-Token"); {
		case err != nil || !strings.HasSuffix(r.Header.Get("Authorization"), "Signature="+signature) || token != session || revoked.Load():
			http.Error(w, fmt.Sprintf(`{"message": %q}`, fmt.Sprint("wrong signature for x-amz-security-token:", token, err)), http.StatusForbidden)
		case r.Header.Get("X-Tenant") != "a  b" || r.Header.Get("X-Api-Key") != "gateway-key":
			http.Error(w, `{"message": "a header is missing"}`, http.StatusForbidden)
		case r.URL.Query().Get("warehouse") == warehouse:
			fmt.Fprintf(w, `{"overrides": {"prefix": %q}}`, prefix)
		case strings.HasSuffix(r.URL.Path, "/tables") && !bytes.Contains(peek(r), []byte(`"location"`)):
			http.Error(w, `{"error": {"message": "Location information cannot be null"}}`, http.StatusBadRequest)
		default:
			r.URL.Path, r.URL.RawPath = strings.Replace(r.URL.EscapedPath(), "/"+prefix, "", 1), ""
			vending.ServeHTTP(w, r)
		}
	})
	token := filepath.Join(f.t.TempDir(), "token")
	check(f.t, os.WriteFile(token, []byte("jwt"), 0o600))
	f.startWithIdentity("AWS_WEB_IDENTITY_TOKEN_FILE="+token, "AWS_ENDPOINT_URL_STS="+f.respondWith(`
		<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult>
		<Credentials><AccessKeyId>role</AccessKeyId><SecretAccessKey>role-key</SecretAccessKey><SessionToken>`+session+`</SessionToken>
		</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`))
	f.secret("gateway", "gateway-key\n")
	d := f.spec.Iceberg
	d.Warehouse, d.SigV4 = warehouse, &api.IcebergSigV4{Service: "glue", Region: "eu-west-1"}
	d.Headers = &api.IcebergHeaders{Values: map[string]string{"X-Tenant": "a  b"}, Secrets: map[string]string{"X-Api-Key": "gateway"}}
	f.expectRefusal("create the namespace with a location")
	call(f.t, "POST", f.catalog.URL+"/v1/namespaces",
		fmt.Sprintf(`{"namespace": [%q], "properties": {"location": "s3://%s/warehouse/%[1]s/"}}`, f.namespace, launch.Bucket), nil)
	f.awaitEnd(1)
	revoked.Store(true)
	f.write("b")
	f.expectHidden(f.awaitError("wrong signature"), session)
	revoked.Store(false)
	f.awaitEnd(2)
	f.expectRaw("a", "b")
}
