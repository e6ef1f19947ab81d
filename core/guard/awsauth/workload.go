package awsauth

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

const (
	requestTimeout   = 15 * time.Second
	maxResponseBytes = 1 << 20

	stsNamespace = ` xmlns="https://sts.amazonaws.com/doc/2011-06-15/"`
)

// stsRoot matches the root element of a response of STS that has no namespace.
var stsRoot = regexp.MustCompile(`<(AssumeRoleWithWebIdentity|Error)Response>`)

// workload gets temporary credentials for a web identity, or for the role of a container or an instance. The library
// reads the variables of the process. iam.Endpoint keeps it from contacting an address that FromEnvironment has ruled out.
type workload struct {
	iam                     credentials.IAM
	issuer, remedy          string // for errors
	token                   string // used without a tokenFile
	tokenFile, fileVariable string
}

func newWebIdentity(getenv func(string) string, onAWS bool) (Provider, error) {
	w := workload{issuer: "STS", remedy: "check AWS_ROLE_ARN, the role's trust policy and AWS_WEB_IDENTITY_TOKEN_FILE"}
	w.tokenFile, w.fileVariable = getenv("AWS_WEB_IDENTITY_TOKEN_FILE"), "AWS_WEB_IDENTITY_TOKEN_FILE"
	w.iam.Endpoint, w.iam.Region = getenv("AWS_ENDPOINT_URL_STS"), getenv("AWS_DEFAULT_REGION")
	if (w.iam.Endpoint != "" || !onAWS) && !isURL(w.iam.Endpoint) {
		return nil, errors.New("the web identity has no valid token service; set AWS_ENDPOINT_URL_STS to https://HOST[:PORT]")
	}
	w.iam.EKSIdentity.TokenFile, w.iam.EKSIdentity.RoleSessionName = w.tokenFile, "wasmill"
	return newCache(w.fetch), nil
}

func newContainerRole(getenv func(string) string, endpoint string) (Provider, error) {
	if !isURL(endpoint) {
		return nil, errors.New("the container's credentials endpoint is invalid; set AWS_CONTAINER_CREDENTIALS_FULL_URI to an http or https URL")
	}
	w := workload{issuer: "the container's agent", remedy: "check the container's role and the AWS_CONTAINER_* variables"}
	w.tokenFile, w.fileVariable = getenv("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"), "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"
	w.token = getenv("AWS_CONTAINER_AUTHORIZATION_TOKEN")
	w.iam.Endpoint, w.iam.Container.CredentialsFullURI = endpoint, endpoint
	return newCache(w.fetch), nil
}

func newInstanceRole(endpoint string) Provider {
	w := workload{issuer: "the instance metadata service", remedy: "give the instance a role, or set other credentials"}
	w.iam.Endpoint = endpoint
	return newCache(w.fetch)
}

// fetch wraps no error of a file or a request: fs.ErrNotExist would mean a missing object, and a URL can be a credential.
func (w workload) fetch(ctx context.Context) (none Credentials, _ error) {
	if w.tokenFile != "" { // the platform rotates it
		content, err := os.ReadFile(w.tokenFile)
		if err != nil {
			return none, fmt.Errorf("read %s: %s", w.fileVariable, err.Error())
		}
		w.token = strings.TrimSpace(string(content))
	}
	v, err := w.iam.RetrieveWithCredContext(&credentials.CredContext{Context: ctx, Client: &http.Client{
		Transport: tokenTransport(w.token), Timeout: requestTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}})
	if err == nil && v.AccessKeyID != "" && v.SecretAccessKey != "" {
		return Credentials{v.AccessKeyID, v.SecretAccessKey, v.SessionToken, v.Expiration}, nil
	}
	if failed, ok := errors.AsType[*url.Error](err); ok {
		err = failed.Err
	}
	reason := cmp.Or(err, errors.New("the response has no key")).Error()
	if w.token != "" {
		reason = strings.ReplaceAll(reason, w.token, "[redacted]")
	}
	return none, cmp.Or(ctx.Err(), fmt.Errorf("%s issued no credentials (%.300s); %s", w.issuer, reason, w.remedy))
}

// tokenTransport bounds responses, and corrects the library. That sends the newline at the end of a token file, ignores
// the file of a container with a relative URI, and requires an XML namespace that some token services omit.
type tokenTransport string

func (token tokenTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	transport := http.Transport{DisableKeepAlives: true}
	if r = r.Clone(r.Context()); r.Method == http.MethodPost && r.ParseForm() == nil { // to STS
		r.PostForm.Set("WebIdentityToken", string(token))
		form := r.PostForm.Encode()
		r.Body, r.GetBody, r.ContentLength = io.NopCloser(strings.NewReader(form)), nil, int64(len(form))
		transport.Proxy = http.ProxyFromEnvironment // the other services are local
	} else if token != "" {
		r.Header.Set("Authorization", string(token))
	}
	response, err := transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(http.MaxBytesReader(nil, response.Body, maxResponseBytes))
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK && !bytes.Contains(body, []byte("<Error")) { // for STS, it would report invalid XML
		return nil, errors.New(response.Status)
	}
	response.Body = io.NopCloser(bytes.NewReader(stsRoot.ReplaceAll(body, []byte("<${1}Response"+stsNamespace+">"))))
	return response, nil
}

func isURL(text string) bool {
	u, err := url.Parse(text)
	return err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != "" && u.User == nil
}
