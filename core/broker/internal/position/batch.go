package position

import (
	"context"
	"math"

	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
)

// Result is the outcome of Validate for one position of ValidateAll.
type Result struct {
	Offset      int64
	LeaderEpoch int32
	Err         error
}

// ValidateAll validates positions that have leader epochs, within request.LookupWait. A log that reaches a position and
// has no later epoch needs no confirmed leader, so the usual cost is at most one request to each other broker. A
// partition without a quorum fails at once.
func (v *Validator) ValidateAll(ctx context.Context, positions []Position) []Result {
	ctx, cancel := context.WithTimeout(ctx, request.LookupWait)
	defer cancel()
	checks := make([]check, len(positions))
	var away []*check
	for i, p := range positions {
		c := &checks[i]
		c.Position, c.Topic = p, v.source(p.Topic)
		if v.checkLocally(c) {
			away = append(away, c)
		}
	}
	v.probe(ctx, away)
	var all errgroup.Group
	all.SetLimit(request.AppendParallelism)
	results := make([]Result, len(checks))
	for i, c := range checks {
		if c.result != nil {
			results[i] = *c.result
			continue
		}
		all.Go(func() error {
			valid, err := v.Validate(ctx, c.Position)
			results[i] = Result{valid.Offset, valid.LeaderEpoch, err}
			return nil
		})
	}
	_ = all.Wait() // errors are reported per position
	return results
}

// check is a position that ValidateAll works on.
type check struct {
	Position
	result *Result // nil until it is decided
}

// compare accepts the position if it is valid in a log with this end and last epoch. The epoch must be read last.
func (c *check) compare(end int64, epoch int32) {
	if c.Offset <= end && epoch != 0 && epoch <= c.LeaderEpoch {
		c.result = &Result{Offset: c.Offset, LeaderEpoch: epoch}
	}
}

// checkLocally tries to decide a position without I/O. It reports whether another broker should be probed.
func (v *Validator) checkLocally(c *check) (probe bool) {
	at, err := v.place(c.Topic, c.Partition)
	if err != nil {
		c.result = &Result{Err: err}
		return false
	}
	if at.Replica != nil {
		end := at.Replica.Bounds().HighWatermark
		c.compare(end, partition.LeaderEpoch(at.Replica))
	}
	if c.result != nil || at.Here() {
		return false
	}
	if !v.Reader.Leaders.HasQuorum(at) {
		c.result = &Result{Err: errcode.New(errcode.NotLeaderOrFollower,
			"partition %s has no leader: too few of its replicas are reachable", at.Name)}
	}
	return c.result == nil
}

// probe fetches beyond the end of each log, which returns its high watermark and epoch and reads no records. It leaves
// half of the time for the positions that it cannot decide, including all of them after an error.
func (v *Validator) probe(ctx context.Context, checks []*check) {
	if len(checks) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, request.LookupWait/2)
	defer cancel()
	var req fetch.FetchRequest
	for _, c := range checks {
		req.Partitions = append(req.Partitions,
			fetch.FetchPartition{Topic: c.Topic, Partition: c.Partition, Offset: math.MaxInt64, MaxBytes: 1})
	}
	resp, err := v.Reader.FetchUncounted(ctx, fetch.WithEpochs(req))
	if err != nil {
		return
	}
	defer resp.Release()
	for i, c := range checks {
		if p := &resp.Partitions[i]; p.Err == nil || fetch.IsOutOfRange(p) {
			c.compare(p.HighWatermark, fetch.EpochOf(p).LeaderEpoch)
		}
	}
}

// Durable reports whether a topic or view is known to keep acknowledged records through a power loss.
func (v *Validator) Durable(name string) bool {
	t, _, err := v.Reader.Catalog.Source(v.source(name))
	return err == nil && t.Config.Flush != metadata.FlushRelaxed
}

// source returns the topic of a view, whose offsets and epochs the view shares. Any other name is returned unchanged.
func (v *Validator) source(name string) string {
	if view := v.Image().View(name); view != nil {
		return view.Topic
	}
	return name
}

func (v *Validator) place(topic string, number int32) (*catalog.Place, error) {
	t, _, err := v.Reader.Catalog.Source(topic)
	if err != nil {
		return nil, err
	}
	return t.Place(number)
}
