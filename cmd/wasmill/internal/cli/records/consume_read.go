package records

import (
	"bufio"
	"context"
	"errors"
	"io"
	"time"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/env"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/topicread"
	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// errEnough ends a poll when -n is reached.
var errEnough = errors.New("enough records")

// readout is one run of consume.
type readout struct {
	*env.Env
	name     string // of the topic or view
	consumer *topicread.Consumer
	flags    consumeFlags
	out      *bufio.Writer
	write    recordWriter // to out
	bar      *progress
	search   *search // nil without --where
	records  int64   // written
	failed   []error // of partitions that are not read any more
}

// run reads until the end that the flags name. What was written before an error stays.
func (r *readout) run(ctx context.Context) error {
	err := r.read(ctx)
	if r.records > 0 && !errors.Is(err, env.ErrReaderGone) {
		return exit.InPart(err)
	}
	return err
}

func (r *readout) read(ctx context.Context) error {
	if o, ok := r.Out.(env.Outlet); ok && r.flags.follow {
		var cancel context.CancelFunc
		ctx, cancel = o.WhileRead(ctx)
		defer cancel()
	}
	for {
		err := r.poll(ctx)
		var partition *client.PartitionError
		switch {
		case errors.Is(err, errEnough), errors.Is(err, io.EOF):
			return errors.Join(r.failed...)
		case errors.As(err, &partition) && r.search != nil && client.IsCode(err, errcode.InvalidRequest):
			return partition.Err // every partition refuses the condition
		case errors.As(err, &partition):
			r.failed = append(r.failed, readHint(err))
		case err != nil && ctx.Err() != nil && r.flags.follow && !isGone(err):
			return errors.Join(r.failed...) // interrupted, as it should be
		case err != nil:
			return errors.Join(append(r.failed, err)...)
		}
		if r.flags.follow || r.search != nil {
			if err := errors.Join(r.write.flush(), r.out.Flush()); err != nil {
				return err
			}
			r.search.show()
		}
	}
}

// poll asks once for records. Without --follow an outage may last as long as a call.
func (r *readout) poll(ctx context.Context) error {
	if r.flags.follow {
		_, err := r.consumer.Poll(ctx, r.record)
		if isGone(err) {
			return r.awaitTopic(ctx, err)
		}
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	_, err := r.consumer.Poll(ctx, r.record)
	return err
}

// awaitTopic gives a topic that is gone a while to be made again, as whoever empties a topic in this way
// does. The error is that of the topic, also when the wait is interrupted: what follows a topic that is
// gone has not come to a good end.
func (r *readout) awaitTopic(ctx context.Context, gone error) error {
	const (
		patience = 10 * time.Second
		again    = 100 * time.Millisecond
	)
	r.Warn("%s was deleted; waiting for it to be recreated", r.name)
	over := time.NewTimer(min(patience, r.Timeout))
	defer over.Stop()
	tick := time.NewTicker(again)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return gone
		case <-over.C:
			return gone
		case <-tick.C:
		}
		if _, err := r.consumer.Poll(ctx, r.record); !isGone(err) && ctx.Err() == nil {
			return err
		}
	}
}

func isGone(err error) bool { return client.IsCode(err, errcode.UnknownTopicOrPartition) }

// all writes records that were read before.
func (r *readout) all(records []client.ConsumedRecord) error {
	for i := range records {
		if err := r.record(&records[i]); err != nil {
			return err
		}
	}
	return errors.Join(r.write.flush(), r.out.Flush())
}

// enough is the error, unless it only ends the reading.
func enough(err error) error {
	if errors.Is(err, errEnough) {
		return nil
	}
	return err
}

// record writes one record, if it is selected.
func (r *readout) record(rec *client.ConsumedRecord) error {
	if !r.flags.wants(rec) {
		return nil
	}
	r.search.hide()
	if err := r.write.record(rec); err != nil {
		return err
	}
	r.search.printed(rec)
	r.records++
	r.bar.add(1, int64(len(rec.Key)+len(rec.Value)))
	if r.flags.most > 0 && r.records >= r.flags.most {
		return errEnough
	}
	return nil
}
