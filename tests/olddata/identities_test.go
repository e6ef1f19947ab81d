package olddata

import (
	"testing"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// checkGap checks storeGap of make/identities.go. Only the stored gap leads from the purged commit to the next record.
func checkGap(t *testing.T, b *harness.Broker) {
	k := kafkaClient(t, b)
	defer k.Close()
	if offset, err := GapOffset(deadline(t), k); offset != 3 || err != nil {
		t.Errorf("group %s resumes at offset %d, want 3: %v", GapGroup, offset, err)
	}
}

// checkIdentities checks storeIdentities of make/identities.go. The broker enforces permissions.
func checkIdentities(t *testing.T, b *harness.Broker) {
	_, err := b.ClientWith(t, client.Options{Username: "app+1@example.org", Password: Password}).Topics(deadline(t))
	succeed(t, err)
	q, err := b.ClientWith(t, client.Options{Token: AdminToken}).Queue(deadline(t), "replaced-letters")
	if succeed(t, err); q.Problem == "" {
		t.Error("the queue uses the topic that has replaced its dead-letter topic")
	}
}
