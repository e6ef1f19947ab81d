//go:build linux

package kafka

import (
	"errors"
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// shop generates the input of testdata/java/Shop.java and computes its exact output.
type shop struct {
	began        time.Time
	orders       int
	perWindow    map[string]int
	counts, paid []string
}

// sell writes orders, and payments for two thirds of them.
func (s *shop) sell(t *testing.T, c *cluster) {
	t.Helper()
	var records []*kgo.Record
	for range 600 {
		s.orders++
		order, customer := fmt.Appendf(nil, "order-%d", s.orders), fmt.Appendf(nil, "customer-%d", s.orders%7)
		at := s.began.Add(time.Duration(s.orders) * 200 * time.Millisecond)
		records = append(records, &kgo.Record{Topic: "orders", Key: order, Value: customer, Timestamp: at})
		window := fmt.Sprintf("%s@%d", customer, at.Truncate(time.Minute).UnixMilli())
		s.perWindow[window]++
		s.counts = append(s.counts, fmt.Sprintf("%s %d", window, s.perWindow[window]))
		if s.orders%3 != 0 {
			amount := fmt.Append(nil, s.orders*10)
			at = at.Add(time.Second)
			records = append(records, &kgo.Record{Topic: "payments", Key: order, Value: amount, Timestamp: at})
			s.paid = append(s.paid, fmt.Sprintf("%s %s:%s", order, customer, amount))
		}
	}
	c.send(t, records...)
}

// interrupt sells, and returns as soon as the application has written output, which is then rarely committed yet.
func (s *shop) interrupt(t *testing.T, c *cluster, app *program) {
	t.Helper()
	var before map[int32]int64
	eventually(t, func() (err error) { // the request can use a connection to a broker that was killed
		before, err = c.ends(t.Context(), "paid")
		return err
	}, app)
	s.sell(t, c)
	eventually(t, func() error {
		now, err := c.ends(t.Context(), "paid")
		if err == nil && maps.Equal(now, before) {
			err = errors.New("the application writes nothing")
		}
		return err
	}, app)
}

func (s *shop) verify(t *testing.T, c *cluster, needed ...*program) {
	t.Helper()
	c.await(t, "counts", s.counts, keyAndValue, needed...)
	c.await(t, "paid", s.paid, keyAndValue, needed...)
}

func TestStreamsExactlyOnce(t *testing.T) {
	needPrograms(t)
	c := startCluster(t, 3, nil)
	c.createTopics(t, "orders", "payments", "counts", "paid")
	c.awaitReplicas(t)
	command := java("java", "Shop", c.servers, t.TempDir())
	app := start(t, "Streams", command...)
	s := &shop{began: time.Now().Add(-time.Hour), perWindow: map[string]int{}}
	s.sell(t, c)
	s.verify(t, c, app)
	for i := range kills(c) {
		t.Log("killing broker", i+1)
		s.interrupt(t, c, app)
		c.Kill(t, i)
		s.sell(t, c)
		s.verify(t, c, app)
		c.restart(t, i)

		t.Log("killing the application")
		s.interrupt(t, c, app)
		app.kill()
		app = start(t, "restarted Streams", command...)
		s.sell(t, c)
		s.verify(t, c, app)
	}
	app.finish(t)
	s.verify(t, c)
}
