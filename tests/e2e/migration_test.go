package e2e

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/record"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

const migrationPartitions = 3

// steadyProducer writes to every partition of topic "t", one record at a time, until it is stopped.
type steadyProducer struct {
	acknowledged [migrationPartitions]atomic.Int64
	stop         func()
}

func startSteadyProducer(t *testing.T, c *client.Client, name string) *steadyProducer {
	t.Helper()
	p := must(client.NewProducer(t.Context(), c, client.ProducerOptions{Topic: "t", Linger: -1}))(t)
	running, cancel := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	s := &steadyProducer{stop: sync.OnceFunc(func() {
		cancel()
		writers.Wait()
		if err := p.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})}
	t.Cleanup(s.stop)
	for partition := range int32(migrationPartitions) {
		writers.Go(func() {
			for count := &s.acknowledged[partition]; running.Err() == nil; count.Add(1) {
				done := make(chan error, 1)
				value := record.Record{Value: fmt.Append(nil, name, "/", count.Load())}
				err := p.SendTo(t.Context(), partition, value, func(r client.Report) { done <- r.Err })
				if err == nil {
					err = <-done
				}
				if err != nil {
					t.Errorf("%s producer, partition %d: %v", name, partition, err)
					return
				}
			}
		})
	}
	return s
}

// awaitProgress waits until every partition has acknowledged further records.
func (s *steadyProducer) awaitProgress(t *testing.T) {
	t.Helper()
	ctx, tick := deadline(t), time.Tick(10*time.Millisecond)
	for partition := range migrationPartitions {
		for before := s.acknowledged[partition].Load(); s.acknowledged[partition].Load() < before+2; {
			select {
			case <-tick:
			case <-ctx.Done():
				t.Fatalf("partition %d accepts no records", partition)
			}
		}
	}
}

// TestMigrationToTLSAndAuth follows docs/tls.md from plaintext to --auth=on. No record fails, is lost or is duplicated.
func TestMigrationToTLSAndAuth(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	s, addresses := harness.NewSecurity(t), loopbackAddresses(3)
	join := []string{"--join", strings.Join(addresses, ",")}
	var brokers []*harness.Broker
	for _, address := range addresses {
		brokers = append(brokers, harness.Start(t, harness.Options{HTTP: address, Args: join}))
	}
	connect := func(token string) *client.Client {
		return brokers[0].ClientWith(t, client.Options{Others: []string{brokers[1].URL, brokers[2].URL}, Token: token})
	}
	roll := func(p *steadyProducer, observer *client.Client, args ...string) {
		for i, b := range brokers {
			b.Stop(t)
			p.awaitProgress(t) // the other two, in whatever stage, form the quorum
			brokers[i] = harness.Start(t, harness.Options{
				Data: b.Data, HTTP: addresses[i], Security: s, Args: slices.Concat(join, args),
			})
			awaitSound(t, observer, migrationPartitions)
		}
	}
	anonymous := connect("")
	topic(t, anonymous, "t", migrationPartitions)
	awaitSound(t, anonymous, migrationPartitions)
	plain := startSteadyProducer(t, anonymous, "plain")
	roll(plain, anonymous, "--auth=log", "--allow-plaintext")

	admin := connect(s.AdminToken)
	security := client.NewSecurity(admin)
	token := must(security.CreateToken(deadline(t), client.TokenSpec{Principal: "User:app"}))(t).Token
	must(security.CreateACLs(deadline(t), client.ACL{Principal: "User:app", Role: "producer", Name: "t"}))(t)
	secure := startSteadyProducer(t, connect(token), "secure")
	secure.awaitProgress(t)
	plain.stop()
	roll(secure, admin)
	secure.stop()

	for partition := range int32(migrationPartitions) {
		stored := values(rows(t, admin, "t", partition))
		for name, p := range map[string]*steadyProducer{"plain": plain, "secure": secure} {
			var want []string
			for n := range p.acknowledged[partition].Load() {
				want = append(want, fmt.Sprint(name, "/", n))
			}
			got := slices.DeleteFunc(slices.Clone(stored), func(v string) bool { return !strings.HasPrefix(v, name) })
			if t.Logf("partition %d: %d %s records", partition, len(want), name); !slices.Equal(got, want) {
				t.Errorf("partition %d: the %d stored %s records are not the acknowledged ones", partition, len(got), name)
			}
		}
	}
	for i, b := range brokers {
		if got, _, err := getAs(t, s.TLS(t), "", b.URL+"/v1/topics"); got.Status != http.StatusUnauthorized {
			t.Errorf("broker %d without credentials: status %d, %v", i+1, got.Status, err)
		}
		if got, _, err := getAs(t, nil, "", "http://"+addresses[i]+"/healthz"); got.Status != http.StatusBadRequest {
			t.Errorf("broker %d in plaintext: status %d, %v", i+1, got.Status, err)
		}
	}
}

func TestJoinIsAuthenticated(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	s := harness.NewSecurity(t)
	first := harness.Start(t, harness.Options{Security: s})
	admin := first.Client(t)
	security := client.NewSecurity(admin)
	joiner := func(token string, args ...string) harness.Options {
		return harness.Options{
			Security: s, Args: append(args, "--join", first.URL),
			Env: []string{"WASMILL_ADMIN_TOKEN=", "WASMILL_JOIN_TOKEN=" + token},
		}
	}
	token := must(security.CreateToken(deadline(t), client.TokenSpec{Principal: "User:joiner"}))(t).Token
	for _, o := range []harness.Options{joiner(""), joiner("not-a-valid-token"), joiner(token), joiner(s.AdminToken, "--auth=off")} {
		wantRefusedStart(t, o, "WASMILL_JOIN_TOKEN")
	}
	for i, c := range []struct{ principal, token string }{{"User:joiner", token}, {"User:CN=127.0.0.1,OU=brokers", ""}} {
		must(security.CreateACLs(deadline(t), client.ACL{Principal: c.principal, Operation: "cluster_action", ResourceType: "cluster"}))(t)
		harness.Start(t, joiner(c.token))
		if got := must(admin.Cluster(deadline(t)))(t).Brokers; len(got) != i+2 {
			t.Errorf("%d brokers after %s joined", len(got), c.principal)
		}
	}
}
