//go:build unix

package clients

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// noTimeout outlasts a scenario, so a client that waits for its request timeout fails it.
const noTimeout = int(2 * scenarioTimeout / time.Millisecond)

// emptyTwin starts another broker with an empty topic "t". It stands for a member whose replica gets nothing more.
func (e *env) emptyTwin() *harness.Broker {
	twin := harness.Start(e, harness.Options{})
	e.must(twin.Client(e).CreateTopic(e.ctx, client.TopicSpec{Name: "t", Partitions: 1}))
	return twin
}

func TestClientsLeaveAFrozenBroker(t *testing.T) {
	conform(t, func(e *env) {
		e.topic("t", 1)
		// The first address falls silent in the middle of the job, when the producer sends its first batch.
		var frozen atomic.Bool
		front := e.newProxy(httptest.NewServer)
		front.inject(when(func(x *exchange) bool {
			if strings.HasSuffix(x.URL.Path, "/records") {
				frozen.Store(true)
			}
			return frozen.Load()
		}, hang))
		produce := job{Op: "produce", Server: front.URL + "," + e.broker.URL, TimeoutMS: noTimeout, Records: inputs(numbers(3)...)}
		e.equal("outcomes", e.ok(produce, nil).Outcomes, sequence("0:%d", 3))

		stopped := harness.Start(e, harness.Options{})
		stopped.Pause(e)
		defer stopped.Resume(e)
		consume := job{Op: "consume", Server: stopped.URL + "," + e.broker.URL, TimeoutMS: noTimeout}
		e.equal("consumed", values(e.read(consume, 0)), numbers(3))
	})
}

func TestConsumersLeaveABrokerThatIsNotReady(t *testing.T) {
	conform(t, func(e *env) {
		e.topic("t", 1)
		e.fill("fresh")
		front := e.newProxy(httptest.NewServer)
		front.broker = e.emptyTwin().URL
		// A broker that is cut off serves a fetch from its own replica, after it has looked for the leader.
		probed := make(chan struct{})
		note := sync.OnceFunc(func() { close(probed) })
		front.inject(func(x *exchange) *response {
			if x.URL.Path == "/readyz" {
				note()
				return page(http.StatusServiceUnavailable, "application/json", "{}")(x)
			}
			select {
			case <-probed:
			case <-x.Context().Done():
			}
			return forward(x)
		})
		consume := job{Op: "consume", Server: front.URL + "," + e.broker.URL, TimeoutMS: noTimeout, Follow: true}
		e.equal("consumed", values(e.read(consume, 1)), []string{"fresh"})
	})
}
