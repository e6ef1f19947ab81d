package kafkaapi_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"reflect"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
)

// panics is a log handler that keeps the last panic.
type panics struct {
	slog.Handler
	last *atomic.Pointer[slog.Record]
}

func (panics) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelError }

func (p panics) Handle(_ context.Context, r slog.Record) error {
	if r.Message == "Kafka request panicked" {
		p.last.Store(new(r.Clone()))
	}
	return nil
}

// FuzzRequest starts from every advertised version of every request.
func FuzzRequest(f *testing.F) {
	log := panics{slog.DiscardHandler, new(atomic.Pointer[slog.Record])}
	c := kafkatest.Start(f, kafkatest.Options{Change: func(o *broker.Options) { o.Logger = slog.New(log) }})
	c.CreateTopic("orders", 1)
	n := c.Nodes[0]
	for _, a := range kafkatest.Ask[*kmsg.ApiVersionsResponse](n.Dial(), &kmsg.ApiVersionsRequest{}).ApiKeys {
		for version := a.MinVersion; version <= a.MaxVersion; version++ {
			q := kmsg.RequestForKey(a.ApiKey)
			name := "orders"
			if a.ApiKey == int16(kmsg.DeleteTopics) {
				name = "other"
			}
			kafkatest.Fill(reflect.ValueOf(q).Elem(), name)
			q.SetVersion(version)
			f.Add(new(kmsg.RequestFormatter).AppendRequest(nil, q, 1)[4:])
		}
	}
	f.Fuzz(func(t *testing.T, request []byte) {
		conn := kafkatest.Dial(t, n.Address)
		_, _ = conn.Write(append([]byte{0, byte(len(request) >> 16), byte(len(request) >> 8), byte(len(request))}, request...))
		_ = conn.Conn.(*net.TCPConn).CloseWrite() // the broker may close first
		if _, err := io.Copy(io.Discard, conn); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Error("the connection stays open")
		}
		if r := log.last.Swap(nil); r != nil {
			r.Attrs(func(a slog.Attr) bool { t.Error(a); return true })
		}
		awaitNoMemory(t, n)
	})
}
