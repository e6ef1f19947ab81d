package e2e

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/tests/harness"
)

func TestASourceHasABodyLimitThatTheBrokerCanMeet(t *testing.T) {
	t.Parallel()
	const largest = 4 << 20 // with the smallest memory limit
	b := harness.Start(t, harness.Options{})
	cliOutput(t, b, "topic", "create", "events", "--partitions", "1", "--config", "max.message.bytes=16777216")
	putSource(t, b.Client(t), "in", api.SourceSpec{MaxBodyBytes: 2 * largest})
	wantResult(t, hook(t, b, "1", strings.Repeat("x", 2*largest)), api.WebhookStored)
	b.Stop(t)

	b = harness.Start(t, harness.Options{Data: b.Data, Args: []string{"--memory-limit=128MiB"}})
	sources := b.Client(t).Sources()
	awaitState := func(state api.ConnectorState) string {
		for ctx := deadline(t); ; <-time.After(20 * time.Millisecond) {
			if s := must(sources.Describe(ctx, "in"))(t); s.State == state {
				return s.LastError
			}
		}
	}
	wantResult(t, hook(t, b, "2", strings.Repeat("x", largest)), api.WebhookStored)
	_, err := sources.Put(deadline(t), "new", api.SourceSpec{Topic: "events", Secrets: []string{"hook"}, MaxBodyBytes: largest + 1})
	wantText(t, fmt.Sprint(err), "at most 4194304 bytes")
	wantText(t, awaitState(api.ConnectorFailing), "--memory-limit")
	// The refusal precedes the body, and is not one that a retry could overcome.
	if status := announceWebhook(t, b, largest+1); status != http.StatusRequestEntityTooLarge {
		t.Errorf("a webhook beyond the broker's limit got %d", status)
	}
	putSource(t, b.Client(t), "in", api.SourceSpec{MaxBodyBytes: largest})
	awaitState(api.ConnectorRunning)
}

// announceWebhook sends the head of a webhook and the start of its body, and returns the status of the response.
func announceWebhook(t *testing.T, b *harness.Broker, length int) int {
	conn := must((&net.Dialer{}).DialContext(deadline(t), "tcp", strings.TrimPrefix(b.URL, "http://")))(t)
	defer conn.Close()
	head := fmt.Sprintf("POST %sin HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n", api.WebhookPath, length)
	for pair := range slices.Chunk(standardHeaders(t, hookSecret, "3", time.Now(), ""), 2) {
		head += pair[0] + ": " + pair[1] + "\r\n"
	}
	must(io.WriteString(conn, head+"\r\n"+strings.Repeat("x", 16<<10)))(t)
	response := must(http.ReadResponse(bufio.NewReader(conn), nil))(t)
	defer response.Body.Close()
	return response.StatusCode
}
