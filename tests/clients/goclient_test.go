//go:build unix

package clients

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// These tests cover parts of the Go API that the other clients do not have.

func goEnv(t *testing.T) *env {
	if testing.Short() {
		t.Skip("starts a broker process")
	}
	t.Parallel()
	e := newEnv(t, "go", nil)
	e.topic("t", 3)
	e.fill(numbers(30)...)
	return e
}

func (e *env) join() *client.GroupConsumer {
	g, err := client.JoinGroup(e.ctx, e.admin, client.GroupOptions{Group: "g", Topics: []string{"t"}})
	e.must(nil, err)
	return g
}

func TestGoCommitAndCancelInAHandler(t *testing.T) {
	e := goEnv(t)
	g, calls := e.join(), 0
	ctx, cancel := context.WithCancel(e.ctx)
	defer cancel()
	e.must(nil, g.Run(ctx, func(*client.ConsumedRecord) error {
		e.must(nil, g.Commit(ctx))
		e.equal("committed", e.committed(), calls)
		if calls++; calls == 12 {
			cancel()
		}
		return nil
	}))
	e.must(nil, g.Close(e.ctx))
	e.equal("calls and committed", []int{calls, e.committed()}, []int{12, 12})
}

func TestGoRefusedCommitDoesNotHideAHandlerError(t *testing.T) {
	e := goEnv(t)
	failure := errors.New("handler failed")
	_, err := e.join().Poll(e.ctx, func(*client.ConsumedRecord) error {
		e.must(e.admin.ResetGroup(e.ctx, "g", client.GroupReset{Topic: "t", To: "latest"}))
		return failure
	})
	e.equal("Poll returns the handler's error", errors.Is(err, failure), true)
}

func TestGoCancelledCallLeavesAHungAddress(t *testing.T) {
	e := goEnv(t)
	hung := e.newProxy(httptest.NewServer)
	hung.inject(hang)
	c, err := client.New(client.Options{Server: hung.URL, Others: []string{e.proxy.URL}})
	e.must(nil, err)
	defer c.Close()
	e.await("a call to succeed", func() bool {
		ctx, cancel := context.WithCancel(e.ctx)
		defer cancel()
		time.AfterFunc(time.Second, cancel)
		_, err := c.Topic(ctx, "t")
		return err == nil
	})
}

// A proxy delivers an attempt of a failed batch after the producer has continued.
func TestGoDelayedAttemptIsNotWrittenAfterLaterRecords(t *testing.T) {
	e := goEnv(t)
	e.topic("ordered", 1)
	c, err := client.New(client.Options{Server: e.proxy.URL})
	e.must(nil, err)
	defer c.Close()
	p, err := client.NewProducer(e.ctx, c, client.ProducerOptions{Topic: "ordered", Linger: -1})
	e.must(nil, err)
	send := func(value string) error {
		_, err := p.SendSync(e.ctx, client.Record{Value: []byte(value)})
		return err
	}
	e.must(nil, send("first"))

	delayed := make(chan *exchange, 1)
	e.proxy.inject(on("/records", func(x *exchange) *response {
		if len(delayed) > 0 {
			return page(http.StatusForbidden, "text/html", "<h1>Forbidden</h1>")(x)
		}
		delayed <- &exchange{x.Clone(e.ctx), x.body, x.broker, x.upstream}
		return badGateway(x)
	}))
	e.equal("the second record fails", send("second") != nil, true)
	e.proxy.inject(forward)
	e.must(nil, send("third"))
	e.must(nil, p.Close(e.ctx))

	e.equal("status of the delayed attempt", forward(<-delayed).status, http.StatusConflict)
	e.equal("stored", values(e.stored("ordered")), []string{"first", "third"})
}
