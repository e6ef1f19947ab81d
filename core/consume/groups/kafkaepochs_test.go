package groups

import (
	"log/slog"
	"testing"

	"github.com/wasmill/wasmill/core/consume/classicgroup"
	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/storage/statelog/statelogtest"
)

// kafkaCommit commits an offset in partition 0. Without a log, it is the request of an earlier release.
func kafkaCommit(offset int64, sent int32, logs ...LogState) Request {
	r := Request{Do: StoreOffsets, By: classicgroup.Caller{Generation: -1}, Offsets: offsets(0, offset), Logs: logs}
	r.Offsets[0].Detail.LeaderEpoch = sent
	for i := range logs {
		logs[i].Partition = r.Offsets[0].Partition
	}
	return r
}

func storedEpoch(t *testing.T, c *Coordinator) int32 {
	t.Helper()
	return ask(t, c, Request{Do: FetchOffsets}).Offsets[0].Detail.LogEpoch
}

// Each case follows a commit of offset 5 in epoch 3.
func TestEpochOfAKafkaCommit(t *testing.T) {
	reached, unreachable := []LogState{{LeaderEpoch: 7}}, []LogState{{}}
	endsAt := func(end int64) []LogState { return []LogState{{LeaderEpoch: 7, End: &end}} }
	for name, tc := range map[string]struct {
		logs        []LogState
		transaction string
		sent, want  int32
	}{
		"no epoch":                     {reached, "", -1, 7},
		"zero epoch":                   {reached, "", 0, 7},
		"earlier epoch":                {reached, "", 4, 4},
		"epoch below the stored one":   {reached, "", 1, 3},
		"epoch above that of the log":  {reached, "", 9, 7},
		"transaction":                  {reached, "1.0", -1, 7},
		"unreachable":                  {unreachable, "", -1, 3},
		"unreachable with epoch":       {unreachable, "1.0", 4, 4},
		"unreachable in a transaction": {unreachable, "1.0", -1, 0},
		"ahead of the log":             {endsAt(6), "", -1, 0},
		"truncated":                    {endsAt(4), "", -1, 3},
		"truncated with epoch":         {endsAt(6), "", 4, 4},
		"earlier release":              {nil, "", 4, 0},
	} {
		log := new(statelogtest.Log)
		c := coordinate(log.Elect())
		ask(t, c, kafkaCommit(5, -1, LogState{LeaderEpoch: 3}))
		r := kafkaCommit(9, tc.sent, tc.logs...)
		r.Transaction = tc.transaction
		ask(t, c, r)
		if c = coordinate(log.Elect()); tc.transaction != "" {
			ask(t, c, Request{Do: Resolve, Transaction: tc.transaction, Committed: true})
		}
		if got := storedEpoch(t, c); got != tc.want {
			t.Errorf("%s: the stored epoch is %d, want %d", name, got, tc.want)
		}
	}
}

func TestHTTPCommitKeepsTheEpochOfAKafkaCommit(t *testing.T) {
	c := coordinate(new(statelogtest.Log).Elect())
	ask(t, c, kafkaCommit(5, -1, LogState{LeaderEpoch: 3}))
	ask(t, c, Request{Do: Commit, Member: "x", Generation: join(t, c, "x"), Offsets: offsets(0, 9)})
	if got := storedEpoch(t, c); got != 3 {
		t.Errorf("the stored epoch is %d, want 3", got)
	}
}

// recovered are the topics of a cluster whose last recovery began a leader epoch.
type recovered struct {
	groupstate.Topics
	epoch int32
}

func (r recovered) Recovery() int32 { return r.epoch }

func TestOffsetWithoutEpochIsBoundedByTheFirstRecovery(t *testing.T) {
	log := new(statelogtest.Log)
	after := func(epoch int32) *Coordinator {
		return New(log.Elect(), recovered{two{}, epoch}, slog.New(slog.DiscardHandler))
	}
	ask(t, after(0), kafkaCommit(5, -1))
	if err := after(1003).Maintain(); err != nil { // no client asks between the recoveries
		t.Fatal(err)
	}
	if got := storedEpoch(t, after(2005)); got != 1002 {
		t.Errorf("the stored epoch is %d, want 1002", got)
	}
}
