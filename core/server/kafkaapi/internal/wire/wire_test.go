package wire_test

import (
	"context"
	"log/slog"
	"net"
	"reflect"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

func TestLayoutsMatchTheEncoding(t *testing.T) {
	conn := kafkatest.Start(t, kafkatest.Options{}).Nodes[0].Dial()
	for _, a := range kafkatest.Ask[*kmsg.ApiVersionsResponse](conn, &kmsg.ApiVersionsRequest{}).ApiKeys {
		for version := a.MinVersion; version <= a.MaxVersion; version++ {
			empty, full := kmsg.RequestForKey(a.ApiKey), kmsg.RequestForKey(a.ApiKey)
			kafkatest.Fill(reflect.ValueOf(full).Elem(), "text")
			for _, q := range []kmsg.Request{empty, full} {
				q.SetVersion(version)
				if body := q.AppendTo(nil); !wire.Fits(q, body) || len(body) > 0 && wire.Fits(q, body[:len(body)-1]) {
					t.Errorf("the layout of %s v%d is wrong", kmsg.NameForKey(a.ApiKey), version)
				}
			}
		}
	}
}

func TestTaggedFieldsAreNotParsed(t *testing.T) {
	q := &kmsg.FetchRequest{Version: 15, ClusterID: new("cluster")}
	body, got := q.AppendTo(nil), &kmsg.FetchRequest{Version: 15}
	if !wire.Fits(q, body) || got.ReadFrom(body) != nil || got.ClusterID != nil {
		t.Errorf("got %+v", got)
	}
}

// serve runs handlers of the test for User:CN=app.
func serve(t *testing.T, n *kafkatest.Node, apis ...wire.API) (*wire.Server, string) {
	env := wire.Env{Broker: n.Broker, Logger: slog.New(slog.DiscardHandler), Admission: n.Options.Admission}
	s := wire.NewServer(wire.Options{Env: env, StallTimeout: time.Minute}, func(_ context.Context, s *wire.Session, _ kmsg.Key) error {
		s.SetIdentity(&broker.Identity{Principal: "User:CN=app"})
		return nil
	}, apis)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	kafkatest.Must(t, err)
	served := make(chan error)
	go func() { served <- s.Serve(ln, wire.Listener{}) }()
	t.Cleanup(func() {
		kafkatest.Must(t, s.Shutdown(context.Background()))
		kafkatest.Must(t, <-served)
	})
	return s, ln.Addr().String()
}

func TestAPanicEndsOnlyItsConnection(t *testing.T) {
	_, address := serve(t, kafkatest.Start(t, kafkatest.Options{}).Nodes[0],
		wire.Handle(0, 0, func(context.Context, *wire.Request, *kmsg.HeartbeatRequest) (kmsg.Response, error) { panic("bug") }),
		wire.Handle(0, 0, func(context.Context, *wire.Request, *kmsg.MetadataRequest) (kmsg.Response, error) {
			return nil, wire.Each(2, 2, func(int) { panic("bug") })
		}))
	bystander := kafkatest.Dial(t, address)
	for _, q := range []kmsg.Request{&kmsg.HeartbeatRequest{}, &kmsg.MetadataRequest{}} {
		conn := kafkatest.Dial(t, address)
		conn.Send(q)
		conn.Send(&kmsg.ApiVersionsRequest{})
		if _, err := conn.Receive(&kmsg.ApiVersionsRequest{}); err == nil {
			t.Error("a request after the panic was answered")
		}
	}
	kafkatest.Ask[*kmsg.ApiVersionsResponse](bystander, &kmsg.ApiVersionsRequest{})
}

func TestAShutdownEndsWaitsAndAnswersWhatHasBegun(t *testing.T) {
	begun, waitEnded := make(chan struct{}), make(chan struct{})
	s, address := serve(t, kafkatest.Start(t, kafkatest.Options{}).Nodes[0],
		wire.Handle(0, 0, func(ctx context.Context, _ *wire.Request, q *kmsg.JoinGroupRequest) (kmsg.Response, error) {
			begun <- struct{}{}
			<-ctx.Done()
			close(waitEnded)
			return q.ResponseKind(), nil
		}).Waiting(),
		wire.Handle(0, 0, func(ctx context.Context, _ *wire.Request, q *kmsg.HeartbeatRequest) (kmsg.Response, error) {
			begun <- struct{}{}
			<-waitEnded
			if err := ctx.Err(); err != nil {
				return nil, err
			}
			return q.ResponseKind(), nil
		}))
	conns := map[kmsg.Request]*kafkatest.Conn{}
	for _, q := range []kmsg.Request{&kmsg.JoinGroupRequest{}, &kmsg.HeartbeatRequest{}} {
		conns[q] = kafkatest.Dial(t, address)
		conns[q].Send(q)
		<-begun
	}
	kafkatest.Must(t, s.Shutdown(t.Context()))
	for q, conn := range conns {
		_, err := conn.Receive(q)
		kafkatest.Must(t, err)
	}
}

func TestADisconnectEndsOnlyAbandonableRequests(t *testing.T) {
	contexts := map[int16]chan context.Context{0: make(chan context.Context), 1: make(chan context.Context)}
	_, address := serve(t, kafkatest.Start(t, kafkatest.Options{}).Nodes[0],
		wire.Pipeline(3, 3, func(r *wire.Request, q *kmsg.ProduceRequest) wire.Finish {
			r.Abandonable = q.Acks != 0
			return func(ctx context.Context) (kmsg.Response, error) {
				contexts[q.Acks] <- ctx
				<-t.Context().Done()
				return nil, nil
			}
		}))
	conn := kafkatest.Dial(t, address)
	conn.Send(&kmsg.ProduceRequest{Version: 3, Acks: 0})
	conn.Send(&kmsg.ProduceRequest{Version: 3, Acks: 1})
	kept, abandoned := <-contexts[0], <-contexts[1]
	kafkatest.Must(t, abandoned.Err())
	kafkatest.Must(t, conn.Close())
	<-abandoned.Done()
	kafkatest.Must(t, kept.Err())
}

func TestAQuotaDelaysInsteadOfFailing(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Options{Auth: broker.AuthOn})
	_, err := c.Nodes[0].Security().SetQuota(c.Admin(), api.Quota{Principal: "User:*", QuotaLimits: api.QuotaLimits{RequestsPerSecond: 5}})
	kafkatest.Must(t, err)
	_, address := serve(t, c.Nodes[0],
		wire.Handle(1, 1, func(_ context.Context, _ *wire.Request, q *kmsg.HeartbeatRequest) (kmsg.Response, error) {
			return q.ResponseKind(), nil
		}))
	conn := kafkatest.Dial(t, address)
	for range 1000 {
		if kafkatest.Ask[*kmsg.HeartbeatResponse](conn, &kmsg.HeartbeatRequest{Version: 1}).ThrottleMillis > 0 {
			return
		}
	}
	t.Error("no response reported a delay")
}
