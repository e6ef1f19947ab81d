package e2e

import (
	"crypto/hmac"
	"crypto/sha1"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"hash"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/tests/harness"
)

func base64MAC(algorithm func() hash.Hash, text string) string {
	mac := hmac.New(algorithm, []byte(hookSecret))
	mac.Write([]byte(text))
	return base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

func TestSourcePresetsRespondAndDeduplicate(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	topic(t, c, "events", 1)
	for _, scheme := range []api.SourceScheme{api.SchemeShopify, api.SchemeSlack, api.SchemeTwilio} {
		wantText(t, cliFailure(t, b, "source", "create", "new", "--topic", "events", "--scheme", string(scheme)), "secret comes from")
		putSource(t, c, string(scheme), api.SourceSpec{Scheme: scheme})
	}
	wantReply := func(a answer, contentType, body string) {
		t.Helper()
		if got := a.Header.Get("Content-Type"); a.Status != http.StatusOK || !strings.HasPrefix(got, contentType) || string(a.Body) != body {
			t.Errorf("got %d %s %q, want %s %q", a.Status, got, a.Body, contentType, body)
		}
	}
	slack := func(body string) answer {
		now := fmt.Sprint(time.Now().Unix())
		return call(t, b, "POST", api.WebhookPath+"slack", []byte(body),
			"X-Slack-Request-Timestamp", now, "X-Slack-Signature", "v0="+hexMAC(hookSecret, "v0:"+now+":"+body))
	}
	const form, sms = "application/x-www-form-urlencoded", api.WebhookPath + "twilio?to=a%2fb+c"
	for _, want := range []api.WebhookResult{api.WebhookStored, api.WebhookDuplicate} {
		for _, prefix := range []string{"X-Shopify-", "Shopify-"} { // two webhooks of one event
			wantResult(t, call(t, b, "POST", api.WebhookPath+"shopify", []byte("{}"),
				prefix+"Hmac-Sha256", base64MAC(sha256.New, "{}"), prefix+"Webhook-Id", prefix, prefix+"Event-Id", "1"), want)
		}
		wantReply(slack(`{"type":"url_verification","challenge":"abc"}`), "text/plain", "abc")
		wantReply(call(t, b, "POST", api.WebhookPath+"slack", []byte("ssl_check=1"), "Content-Type", form), "text/plain", "")
		wantReply(slack(`{"event_id":"1"}`), "text/plain", "")
		wantReply(call(t, b, "POST", sms, []byte("Body=hi"), "Content-Type", form, "I-Twilio-Idempotency-Token", "1",
			"X-Twilio-Signature", base64MAC(sha1.New, b.URL+sms+"Bodyhi")), "text/xml", `<?xml version="1.0" encoding="UTF-8"?><Response/>`)
	}
	must(c.Sources().Pause(deadline(t), "slack"))(t)
	if a := slack(`{"event_id":"2"}`); a.Status != http.StatusServiceUnavailable {
		t.Errorf("a paused source responded with %d %s", a.Status, a.Body)
	}
	wantStored(t, c, "events", "{}", "{}", `{"event_id":"1"}`, "Body=hi")
}
