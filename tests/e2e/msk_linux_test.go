package e2e

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

const mskKeyID, mskKey, mskToken, mskRegion = "ASIAEXAMPLE", "the/secret+key", "the/session+token=", "eu-north-1"

// validMSKLogin verifies a payload as the README of github.com/aws/aws-msk-iam-auth specifies it.
func validMSKLogin(message []byte) bool {
	var payload map[string]string
	if json.Unmarshal(message, &payload) != nil || payload["version"] != "2020_10_22" || payload["host"] != "127.0.0.1" {
		return false
	}
	at, err := time.Parse("20060102T150405Z", payload["x-amz-date"])
	scope := at.Format("20060102") + "/" + mskRegion + "/kafka-cluster/aws4_request"
	query := url.Values{
		"Action": {"kafka-cluster:Connect"}, "X-Amz-Algorithm": {"AWS4-HMAC-SHA256"}, "X-Amz-Credential": {mskKeyID + "/" + scope},
		"X-Amz-Date": {payload["x-amz-date"]}, "X-Amz-Expires": {payload["x-amz-expires"]},
		"X-Amz-Security-Token": {mskToken}, "X-Amz-SignedHeaders": {"host"},
	}
	for name := range query {
		if payload[strings.ToLower(name)] != query.Get(name) {
			return false
		}
	}
	canonical := fmt.Appendf(nil, "GET\n/\n%s\nhost:%s\n\nhost\n%x", query.Encode(), payload["host"], sha256.Sum256(nil))
	toSign := fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", payload["x-amz-date"], scope, sha256.Sum256(canonical))
	signature := []byte("AWS4" + mskKey)
	for _, text := range append(strings.Split(scope, "/"), toSign) {
		mac := hmac.New(sha256.New, signature)
		mac.Write([]byte(text))
		signature = mac.Sum(nil)
	}
	return err == nil && time.Since(at).Abs() < 5*time.Minute && payload["x-amz-signature"] == fmt.Sprintf("%x", signature)
}

// startMSK simulates the login of Amazon MSK, and returns the address of a cluster with the topic out.
func startMSK(t *testing.T) string {
	cluster := must(kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "out")))(t)
	t.Cleanup(cluster.Close)
	cluster.ControlKey(int16(kmsg.SASLHandshake), func(request kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		response := request.ResponseKind().(*kmsg.SASLHandshakeResponse)
		if request.(*kmsg.SASLHandshakeRequest).Mechanism != "AWS_MSK_IAM" {
			response.ErrorCode = kerr.UnsupportedSaslMechanism.Code
		}
		return response, nil, true
	})
	cluster.ControlKey(int16(kmsg.SASLAuthenticate), func(request kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		response := request.ResponseKind().(*kmsg.SASLAuthenticateResponse)
		if validMSKLogin(request.(*kmsg.SASLAuthenticateRequest).SASLAuthBytes) {
			response.SASLAuthBytes = []byte(`{"version":"2020_10_22","request-id":"1"}`)
		} else {
			response.ErrorCode, response.ErrorMessage = kerr.SaslAuthenticationFailed.Code, new("[1]: Access denied")
		}
		return response, nil, true
	})
	return cluster.ListenAddrs()[0]
}

// mskCommands create a sink from the topic in to a new cluster, and a link that copies the records back.
func mskCommands(e *linkEnd, flags string) [][]string {
	topic(e.t, e.c, "in", 1)
	e.writeRaw("in", "signed")
	address := startMSK(e.t) + " --sasl-mechanism AWS_MSK_IAM " + flags
	return [][]string{
		strings.Fields("sink create --topic in --remote-topic out --kafka " + address),
		strings.Fields("link create --topics out --from " + address),
	}
}

// mskKeyFlags stores the secrets, and returns the flags other than that of the secret key.
func mskKeyFlags(e *linkEnd) string {
	for name, value := range map[string]string{"key": mskKey, "token": mskToken, "wrong": "another key"} {
		must(client.NewSecurity(e.c).PutSecret(deadline(e.t), name, value))(e.t)
	}
	return "--msk-access-key-id " + mskKeyID + " --msk-session-token-secret token"
}

func TestMSKWithKeys(t *testing.T) {
	t.Parallel()
	e := startLinkEnd(t, harness.Options{Env: []string{"AWS_REGION=" + mskRegion}})
	for _, command := range mskCommands(e, mskKeyFlags(e)) {
		e.refuses("Access denied", append(command, "msk", "--msk-secret-key-secret", "wrong")...)
		e.run(append(command, "msk", "--msk-secret-key-secret", "key")...)
	}
	e.awaitValues("out", "signed")
}

func TestMSKWithTheBrokersIdentity(t *testing.T) {
	t.Parallel()
	e := startLinkEnd(t, harness.Options{Args: []string{"--allow-aws-identity", "sink:msk,link:msk"}, Env: []string{
		"AWS_REGION=" + mskRegion, "AWS_EC2_METADATA_DISABLED=true",
		"AWS_ACCESS_KEY_ID=" + mskKeyID, "AWS_SECRET_ACCESS_KEY=" + mskKey, "AWS_SESSION_TOKEN=" + mskToken,
	}})
	for _, command := range mskCommands(e, "--msk-broker-identity") {
		e.refuses("--allow-aws-identity", append(command, "unlisted")...)
		e.run(append(command, "msk")...)
	}
	e.awaitValues("out", "signed")
}
