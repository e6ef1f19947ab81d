package awsauth

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// environment replaces the AWS variables of the process, because the library reads those.
func environment(t *testing.T, variables map[string]string) func(string) string {
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	variables["HOME"], variables["AWS_EC2_METADATA_DISABLED"] = t.TempDir(), "true"
	for name, value := range variables {
		t.Setenv(name, value)
	}
	return os.Getenv
}

// issue serves STS and a container's agent. Its credentials have expired, so each call fetches new ones.
func issue(w http.ResponseWriter, r *http.Request) {
	token, granted, refused := r.Header.Get("Authorization"),
		`{"AccessKeyId":"id","SecretAccessKey":"key","Token":"for %s","Expiration":"2020-01-01T00:00:00Z"}`,
		`{"code":"AccessDenied","message":"%s is invalid"}`
	if r.PostFormValue("Action") == "AssumeRoleWithWebIdentity" && r.PostFormValue("RoleArn") == "role" {
		token = r.PostFormValue("WebIdentityToken")
		granted = `<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><AssumeRoleWithWebIdentityResult>
			<Credentials><AccessKeyId>id</AccessKeyId><SecretAccessKey>key</SecretAccessKey><SessionToken>for %s</SessionToken>
			<Expiration>2020-01-01T00:00:00Z</Expiration></Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`
		if token == "rotated" { // as some token services do
			granted = strings.Replace(granted, stsNamespace, "", 1)
		}
		refused = `<ErrorResponse><Error><Code>AccessDenied</Code><Message>%s is invalid</Message></Error></ErrorResponse>`
	}
	if token == "revoked" {
		http.Error(w, fmt.Sprintf(refused, token), http.StatusForbidden)
		return
	}
	fmt.Fprintf(w, granted, token)
}

func TestWorkloadIdentityFollowsItsTokenFile(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(issue))
	defer server.Close()
	for endpoint, fileVariable := range map[string]string{
		"AWS_ENDPOINT_URL_STS": "AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_CREDENTIALS_FULL_URI": "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE",
	} {
		file := filepath.Join(t.TempDir(), "token")
		getenv := environment(t, map[string]string{endpoint: server.URL, fileVariable: file, "AWS_ROLE_ARN": "role"})
		p, err := FromEnvironment(getenv, false)
		check(t, err)
		if _, err := p.Retrieve(t.Context()); err == nil || errors.Is(err, fs.ErrNotExist) || !strings.Contains(err.Error(), fileVariable) {
			t.Errorf("without %s: %v", fileVariable, err)
		}
		p, err = FromEnvironment(getenv, false)
		check(t, err)
		for _, token := range []string{"first", "rotated"} {
			check(t, os.WriteFile(file, []byte(token+"\n"), 0o600))
			want := Credentials{"id", "key", "for " + token, time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)}
			if got, err := p.Retrieve(t.Context()); got != want {
				t.Errorf("%s: %v, %v", endpoint, got, err)
			}
		}
		check(t, os.WriteFile(file, []byte("revoked"), 0o600))
		want := map[bool]string{true: "[redacted] is invalid", false: "403 Forbidden"}[endpoint == "AWS_ENDPOINT_URL_STS"]
		if _, err := p.Retrieve(t.Context()); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "revoked") {
			t.Errorf("%s: %v", endpoint, err)
		}
	}
}

func TestContainerRoleUsesOnlyItsEndpoint(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(issue))
	defer server.Close()
	file := filepath.Join(t.TempDir(), "token")
	check(t, os.WriteFile(file, []byte("in the file"), 0o600))
	// The library appends a relative URI to the address of ECS. This one would make that URL invalid, so no request can reach it.
	p, err := FromEnvironment(environment(t, map[string]string{
		"AWS_CONTAINER_CREDENTIALS_FULL_URI": server.URL, "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI": "/%zz",
		"AWS_CONTAINER_AUTHORIZATION_TOKEN": "in the variable", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": file,
	}), false)
	check(t, err)
	if got, err := p.Retrieve(t.Context()); got.SessionToken != "for in the file" {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestInstanceRole(t *testing.T) {
	routes := http.NewServeMux()
	for pattern, body := range map[string]string{
		"PUT /latest/api/token": "session", "GET /latest/meta-data/iam/security-credentials/{$}": "role",
		"GET /latest/meta-data/iam/security-credentials/role": `{"Code":"Success","AccessKeyId":"id","SecretAccessKey":"key"}`,
	} {
		routes.HandleFunc(pattern, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, body) })
	}
	server := httptest.NewServer(routes)
	defer server.Close()
	environment(t, map[string]string{})
	if got, err := newInstanceRole(server.URL).Retrieve(t.Context()); got != (Credentials{AccessKeyID: "id", SecretAccessKey: "key"}) {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestUnusableResponsesAreRefused(t *testing.T) {
	for want, handler := range map[string]http.HandlerFunc{
		"302 Found": func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, "/elsewhere", http.StatusFound) },
		"no key":    func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "{}") },
		"EOF":       func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
		"too large": func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprint(w, strings.Repeat(" ", maxResponseBytes))
			issue(w, r)
		},
	} {
		server := httptest.NewServer(handler)
		p, err := FromEnvironment(environment(t, map[string]string{"AWS_CONTAINER_CREDENTIALS_FULL_URI": server.URL + "/private"}), false)
		check(t, err)
		if _, err := p.Retrieve(t.Context()); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "private") {
			t.Errorf("got %v, want %q", err, want)
		}
		server.Close()
	}
}

func TestIncompleteEnvironmentIsRefused(t *testing.T) {
	for want, variables := range map[string]map[string]string{
		"AWS_ENDPOINT_URL_STS":               {"AWS_WEB_IDENTITY_TOKEN_FILE": "token"},
		"AWS_CONTAINER_CREDENTIALS_FULL_URI": {"AWS_CONTAINER_CREDENTIALS_FULL_URI": "127.0.0.1:1"},
		"no S3 credentials":                  {"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI": "/role"},
		"AWS_PROFILE":                        {"AWS_PROFILE": "missing", "AWS_CONTAINER_CREDENTIALS_FULL_URI": "http://127.0.0.1:1"},
	} {
		if _, err := FromEnvironment(environment(t, variables), false); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want advice about %s", err, want)
		}
	}
}

func TestCredentialsAreRenewedEarlyAndSurviveAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var fetches int
		var failure error
		c := newCache(func(context.Context) (Credentials, error) {
			fetches++
			return Credentials{Expiration: time.Now().Add(time.Hour)}, failure
		})
		down := errors.New("down")
		for i, step := range []struct {
			minutes       time.Duration
			failure, want error
			fetches       int
		}{{0, nil, nil, 1}, {54, nil, nil, 1}, {2, nil, nil, 2}, {56, down, nil, 3}, {0, down, nil, 3}, {4, down, down, 4}, {1, nil, nil, 5}} {
			<-time.After(step.minutes * time.Minute)
			failure = step.failure
			if _, err := c.Retrieve(t.Context()); err != step.want || fetches != step.fetches {
				t.Errorf("step %d: %v after %d fetches", i, err, fetches)
			}
		}
	})
}

func TestGrantCoversOnlyListedConnectors(t *testing.T) {
	getenv := environment(t, map[string]string{"AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "key"})
	g, err := NewGrant([]string{"sink:lake", "sink:team-*"}, getenv)
	check(t, err)
	for connector, want := range map[string]bool{"sink:lake": true, "sink:team-a": true, "sink:lake2": false, "sink:team": false, "link:lake": false} {
		kind, name, _ := strings.Cut(connector, ":")
		if _, err := g.For(kind, name); (err == nil) != want {
			t.Errorf("%s: %v", connector, err)
		}
	}
	for _, entry := range []string{"lake", "*", "sink:", "sink:*-lake"} {
		if _, err := NewGrant([]string{entry}, getenv); err == nil {
			t.Errorf("%q is accepted", entry)
		}
	}
}
