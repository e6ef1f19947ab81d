package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// wantCurrentRow asks one broker until it is available. A client would turn to another. The first result counts.
func wantCurrentRow(t *testing.T, b *harness.Broker, want string) {
	t.Helper()
	for _, name := range []string{"users", "public"} {
		a := retried(t, func(context.Context) (answer, error) {
			a := call(t, b, http.MethodGet, "/v1/tables/"+name+"/row?key=k&text=true", nil)
			if a.Status >= http.StatusInternalServerError {
				return a, fmt.Errorf("%s", a.Body)
			}
			return a, nil
		})
		var got struct{ Value string }
		if want == "" {
			refusal{code: errcode.UnknownRow}.expect(t, a)
		} else if err := json.Unmarshal(a.Body, &got); err != nil || got.Value != want {
			t.Errorf("%s at %s: %s, want %s", name, b.URL, a.Body, want)
		}
	}
}

// awaitLeaderOfUsers returns the index of the partition's leader as one broker sees it, once that is not former.
func awaitLeaderOfUsers(t *testing.T, b *harness.Broker, former int) int {
	return retried(t, func(ctx context.Context) (int, error) {
		described, err := b.Client(t).Topic(ctx, "users")
		if err != nil {
			return 0, err
		}
		id, err := strconv.Atoi(described.State[0].Leader)
		if err == nil && id-1 == former {
			err = fmt.Errorf("broker %d still leads", id)
		}
		return id - 1, err
	})
}

// Every broker has a copy with the old row when the leader fails. The paused one also believes that it still leads.
func TestRowIsCurrentAfterItsLeaderFails(t *testing.T) {
	skipSlowRecovery(t)
	cluster := harness.StartCluster(t, 3, harness.Options{}, harness.FixedHosts(), harness.BrokerIDs)
	brokers := cluster.Brokers
	compactedUsers(t, brokers[0].Client(t), 1)
	awaitSound(t, brokers[0].Client(t), 1)
	cliOutput(t, brokers[0], "view", "create", "public", "--topic", "users", "-s", "pass")
	produceIdempotent(t, brokers[0].Client(t), "users", 0, "k=first")
	for _, b := range brokers {
		wantCurrentRow(t, b, "first")
	}

	pause, resume := func(i int) { brokers[i].Pause(t) }, func(i int) { brokers[i].Resume(t) }
	kill, restart := func(i int) { cluster.Kill(t, i) }, func(i int) { cluster.Restart(t, i) }
	for _, round := range []struct {
		fail, repair func(int)
		value        string
	}{{pause, resume, "second"}, {kill, restart, "third"}, {pause, resume, ""}} {
		leader := awaitLeaderOfUsers(t, brokers[0], -1)
		one, other := brokers[(leader+1)%3], brokers[(leader+2)%3]
		round.fail(leader)
		awaitLeaderOfUsers(t, one, leader)
		if round.value == "" {
			writeTombstone(t, one, "users", "k")
		} else {
			produceIdempotent(t, one.Client(t), "users", 0, "k="+round.value)
		}
		wantCurrentRow(t, other, round.value)
		round.repair(leader)
		wantCurrentRow(t, brokers[leader], round.value)
		wantCurrentRow(t, one, round.value)
		awaitSound(t, one.Client(t), 1)
	}
}

// No stage uses the topic, and nobody reads it by key until the tombstones have expired.
func TestTombstoneInAnotherPartitionDoesNotExpire(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{Env: erasureEnv})
	c := b.Client(t)
	harness.CreateTopic(t, c, client.TopicSpec{Name: "users", Partitions: 2, Config: map[string]string{
		"cleanup.policy": "compact", "min.compaction.lag.ms": "0", "max.compaction.lag.ms": "1000", "segment.ms": "100", "delete.retention.ms": "100",
	}})
	produce(t, c, "users", 0, "ann=1")
	produce(t, c, "users", 1, "bob=2")
	writeTombstone(t, b, "users", "ann", "--partition", "1")
	writeTombstone(t, b, "users", "bob", "--partition", "1")
	harness.Eventually(t, patience, func(context.Context) error {
		if left := cliOutput(t, b, "consume", "users", "--format", "json"); strings.Contains(left, "bob") {
			return fmt.Errorf("compaction has left %s", left)
		}
		return nil
	})
	refusal{code: errcode.InvalidRequest, says: []string{"partition 0, offset 0"}}.expect(t, call(t, b, http.MethodGet, "/v1/tables/users/row?key=ann", nil))
}

func TestHiddenRowIsNotReportedAsDeleted(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	compactedUsers(t, c, 2)
	cliOutput(t, b, "view", "create", "public", "--topic", "users", "--hidden-rows", "omit", "-s", `filter,config={"keep":"value.open == true"}`)
	produce(t, c, "users", 0, `ann={"open":true}`, `bob={"open":false}`, `{"id":7}={"open":true}`)
	for key, partition := range map[string]string{"ann": "1", "bob": "1", "7": "0"} {
		writeTombstone(t, b, "users", key, "--partition", partition)
	}
	for path, at := range map[string]string{"users/row?key=ann": "offset 0", "public/row?key=ann": "offset 0", "users/row?key=7": "offset 2"} {
		refusal{code: errcode.InvalidRequest, says: []string{"partition 0, " + at}}.expect(t, call(t, b, http.MethodGet, "/v1/tables/"+path, nil))
	}
	wantRowOf(t, c, "public", "bob", "") // the error would reveal a row that the view drops
	wantRowOf(t, c, "users", "eve", "")

	writeTombstone(t, b, "users", "ann", "--partition", "0")
	wantRowOf(t, c, "users", "ann", "")
	cliOutput(t, b, "view", "create", "keep", "--topic", "users", "-s", "pass,tables=users")
	wantRowOf(t, c, "users", "7", "")
}

// The usual hint leads to "table list", which does not show a table that only clients read.
func TestUnavailableRowHasItsOwnHint(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{Args: []string{"--max-table-bytes", "1MiB"}})
	c := b.Client(t)
	compactedUsers(t, c, 1)
	for _, key := range []string{"a=", "b="} {
		produce(t, c, "users", 0, key+strings.Repeat("x", 600_000))
	}
	wantText(t, cliFailure(t, b, "table", "row", "users", "a"), "'wasmill transaction list --open'")
}
