package client

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
)

// No connection is made. tests/clients covers the rest of authentication against a broker.
func TestLeaderHintsWithCredentials(t *testing.T) {
	for _, tc := range []struct {
		servers, token, hint string
		followed             bool
	}{
		{"http://a.invalid", "", "http://b.invalid", true},
		{"http://a.invalid", "token", "http://b.invalid", false},
		{"http://a.invalid,http://b.invalid", "token", "http://b.invalid", true},
		{"http://a.invalid", "token", "https://b.invalid", true},
		{"http://a.invalid", "token", "http://127.0.0.1:1", false},
		{"http://127.0.0.1:2", "token", "http://127.0.0.1:1", true},
		{"http://127.0.0.1:2", "token", "http://b.invalid", false},
		{"https://127.0.0.1:2", "token", "http://127.0.0.1:1", false},
	} {
		servers := strings.Split(tc.servers, ",")
		c, err := New(Options{Server: servers[0], Others: servers[1:], Token: tc.token})
		if err != nil {
			t.Fatal(err)
		}
		partition := partitionKey{"t", 0}
		c.servers.learn(partition, tc.hint)
		if to := c.servers.choose(partition).base; (to == tc.hint) != tc.followed {
			t.Errorf("%+v: requests go to %s", tc, to)
		}
	}
}

func TestThrottlingDoesNotUseUpRetries(t *testing.T) {
	var requests atomic.Int32
	c := serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if requests.Add(1) <= 10 {
			refuse(errcode.ThrottlingQuotaExceeded)(w)
			return
		}
		answer(w, http.StatusOK, Topic{Name: "t"})
	}))
	c.o.Retries, c.o.MaxBackoff, c.o.Timeout = 1, time.Millisecond, time.Hour
	if _, err := c.Topic(t.Context(), "t"); err != nil {
		t.Error(err)
	}
}

func TestDeniedConsumerNeverReportsTheEnd(t *testing.T) {
	c := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/records") {
			refuse(errcode.TopicAuthorizationFailed)(w)
			return
		}
		answer(w, http.StatusOK, Topic{Name: "t", Partitions: 2})
	}))
	k, err := NewConsumer(t.Context(), c, ConsumerOptions{Topic: "t"})
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		_, err := k.Poll(t.Context(), func(*ConsumedRecord) error { return nil })
		if !IsCode(err, CodeTopicAuthorizationFailed) {
			t.Errorf("Poll: %v", err)
		}
	}
}
