package harness

import (
	"testing"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// CreateTopic creates a topic that the test needs. It repeats a request whose outcome is unknown: while a disk stalls,
// the metadata leader of a cluster steps down.
func CreateTopic(tb testing.TB, c *client.Client, spec client.TopicSpec) {
	tb.Helper()
	const attempts = 10
	for attempt := 1; ; attempt++ {
		_, err := c.CreateTopic(tb.Context(), spec)
		if err == nil || attempt > 1 && client.IsCode(err, client.CodeTopicAlreadyExists) {
			return
		}
		if !client.IsCode(err, client.CodeRequestTimedOut) || attempt == attempts {
			tb.Fatal(err)
		}
	}
}
