package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/olddata"
	"github.com/wasmill/wasmill/wasm/abi"
)

// feature stores the state of one feature. features_test.go in the parent package checks the result, which must not
// depend on the age of the directory.
type feature struct {
	since int // first version whose directory contains the feature
	store func(context.Context, *client.Client) error
}

var (
	beforeRestart = []feature{
		{3, resumedDerivation}, {3, group}, {4, restrictedView}, {5, compactedTopic}, {5, haltedDerivation},
		{9, statefulDerivation}, {9, allWrites},
		{10, stageIDs}, {10, watermarks}, {10, pausedAtRecord}, {10, replayMarks},
		{11, lookupTables}, {15, repartitioned}, {15, grownTable}, {15, skippedRecord}, {16, joinedStreams},
		{17, windowOfWindows}, {21, defaultWindow}, {21, skippedInView}, {21, totalOfRows},
	}
	beforeKill = []feature{{9, laterVisits}, {20, delayedJobs}, {5, queue}, {5, transactions}}
)

const (
	// pendingFor is the timeout of the lease and the transaction that are pending when the broker is killed.
	pendingFor = 10 * time.Second
	centuryMS  = "3153600000000"
)

func apply(ctx context.Context, c *client.Client, version int, features []feature) error {
	for _, f := range features {
		if version < f.since {
			continue
		}
		if err := f.store(ctx, c); err != nil {
			return err
		}
	}
	return nil
}

func errorOf[T any](_ T, err error) error { return err }

// await polls until done succeeds or fails.
func await(done func() (bool, error)) error {
	for tick := time.Tick(20 * time.Millisecond); ; <-tick {
		if ok, err := done(); ok || err != nil {
			return err
		}
	}
}

// createTopic creates a topic with one partition and unlimited retention, and writes values to it.
func createTopic(ctx context.Context, c *client.Client, name string, values ...string) error {
	config := map[string]string{"segment.bytes": "65536", "retention.ms": "-1"}
	_, err := c.CreateTopic(ctx, client.TopicSpec{Name: name, Partitions: 1, Config: config})
	for _, value := range values {
		err = errors.Join(err, write(ctx, c, name, nil, []byte(value)))
	}
	return err
}

func write(ctx context.Context, c *client.Client, topic string, key, value []byte) error {
	res, err := c.ProduceRecords(ctx, topic, []client.JSONRecord{client.NewJSONRecord(key, value)})
	if err != nil {
		return err
	}
	return res.Err()
}

func resumedDerivation(ctx context.Context, c *client.Client) error {
	return errors.Join(
		errorOf(c.AlterDerivation(ctx, "copy", client.DerivationChange{Paused: new(true)})),
		errorOf(c.AlterDerivation(ctx, "copy", client.DerivationChange{Paused: new(false)})))
}

// restrictedView stores a stage with capabilities, which requires agreed version 4.
func restrictedView(ctx context.Context, c *client.Client) error {
	return errorOf(c.PutView(ctx, "restricted", "text", []client.Stage{{Module: "same", Capabilities: []string{"log"}}}))
}

// haltedDerivation stores a derivation that the broker paused because its module loops, which requires version 5.
func haltedDerivation(ctx context.Context, c *client.Client) error {
	spec := client.DerivationSpec{Topic: "looping", Output: "looped", StartFrom: client.Earliest, Stages: []client.Stage{
		{Module: "commands", Limits: client.StageLimits{FuelPerRecord: abi.LeastFuel}},
	}}
	loops := slices.Repeat([]client.JSONRecord{client.NewJSONRecord(nil, []byte("L"))}, 20)
	if err := errors.Join(createTopic(ctx, c, "looping"), createTopic(ctx, c, "looped"),
		errorOf(c.ProduceRecords(ctx, "looping", loops)), errorOf(c.PutDerivation(ctx, "halted", spec))); err != nil {
		return err
	}
	return await(func() (bool, error) {
		d, err := c.Derivation(ctx, "halted")
		return err == nil && d.Paused, err
	})
}

// group commits two of three records. The member does not leave, because an empty group expires after a week.
func group(ctx context.Context, c *client.Client) error {
	if err := createTopic(ctx, c, "invoices", "first", "second"); err != nil {
		return err
	}
	g, err := client.JoinGroup(ctx, c, client.GroupOptions{
		Group: "billing", Member: "billing-1", Topics: []string{"invoices"}, SessionTimeout: time.Hour,
	})
	if err != nil {
		return err
	}
	handled := 0
	err = await(func() (bool, error) {
		_, err := g.Poll(ctx, func(*client.ConsumedRecord) error { handled++; return nil })
		return handled == 2, err
	})
	return errors.Join(err, g.Commit(ctx), write(ctx, c, "invoices", nil, []byte("third")))
}

// compactedTopic compacts a topic that has a tombstone, then postpones further compaction to keep the contents fixed.
func compactedTopic(ctx context.Context, c *client.Client) error {
	_, err := c.CreateTopic(ctx, client.TopicSpec{Name: "prices", Partitions: 1, Config: map[string]string{
		"cleanup.policy": "compact", "segment.bytes": "65536",
		"min.compaction.lag.ms": "0", "delete.retention.ms": centuryMS,
	}})
	put := func(key string, value []byte) { err = errors.Join(err, write(ctx, c, "prices", []byte(key), value)) }
	put("deleted", []byte("1"))
	put("constant", []byte("2"))
	put("deleted", nil)
	for i := range 100 {
		put("updated", fmt.Append(nil, i, strings.Repeat(" ", 4000)))
	}
	if err != nil {
		return err
	}
	err = await(func() (bool, error) {
		_, rows, err := olddata.ReadLog(ctx, c, "prices", 0)
		return len(rows) < 60, err
	})
	postpone := client.TopicChange{Config: map[string]*string{"min.compaction.lag.ms": new(centuryMS)}}
	return errors.Join(err, errorOf(c.AlterTopic(ctx, "prices", postpone)))
}

// queue leaves one job in each state.
func queue(ctx context.Context, c *client.Client) error {
	spec := client.QueueSpec{Topic: "jobs", MaxDeliveries: 7, DeadLetterTopic: "jobs-dead"}
	if err := errors.Join(createTopic(ctx, c, "jobs", "leased", "acknowledged", "released", "rejected", "unread"),
		createTopic(ctx, c, "jobs-dead"), errorOf(c.PutQueue(ctx, "mailer", spec))); err != nil {
		return err
	}
	jobs, err := c.Receive(ctx, "mailer", client.ReceiveOptions{MaxRecords: 4, Lease: pendingFor})
	if len(jobs) != 4 {
		return errors.Join(err, fmt.Errorf("received %d jobs, want 4", len(jobs)))
	}
	if err := errors.Join(c.Ack(ctx, "mailer", jobs[1].Receipt), c.Nack(ctx, "mailer", 0, jobs[2].Receipt),
		c.Reject(ctx, "mailer", jobs[3].Receipt)); err != nil {
		return err
	}
	return await(func() (bool, error) {
		q, err := c.Queue(ctx, "mailer")
		return err == nil && q.Backlog.Dead == 0, err
	})
}

// delayedJobs leaves the timers of a job that is due after the kill, and of one with a malformed due time.
func delayedJobs(ctx context.Context, c *client.Client) error {
	job := func(value, due string) client.JSONRecord {
		r := client.NewJSONRecord(nil, []byte(value))
		r.Headers = fmt.Appendf(nil, `{"due":%q}`, due)
		return r
	}
	jobs := []client.JSONRecord{job("due", time.Now().Add(pendingFor).Format(time.RFC3339)), job("malformed", "tomorrow")}
	if err := errors.Join(createTopic(ctx, c, "reminders"), errorOf(c.ProduceRecords(ctx, "reminders", jobs)),
		errorOf(c.PutQueue(ctx, "reminder", client.QueueSpec{Topic: "reminders", DueHeader: "due"}))); err != nil {
		return err
	}
	return await(func() (bool, error) {
		q, err := c.Queue(ctx, "reminder")
		return err == nil && q.Backlog.Dead == 1, err
	})
}

// transactions leaves a committed, an aborted and an open transaction across two topics.
func transactions(ctx context.Context, c *client.Client) error {
	p, err := client.NewTransactionalProducer(ctx, c, client.TransactionOptions{ID: "shop", Timeout: pendingFor})
	if err := errors.Join(err, createTopic(ctx, c, "debits"), createTopic(ctx, c, "credits")); err != nil {
		return err
	}
	transact := func(value string, finish func() error) error {
		return p.Transact(ctx, func(tx *client.Transaction) error {
			r := client.Record{Value: []byte(value)}
			if err := errors.Join(tx.Send(ctx, "debits", r), tx.Send(ctx, "credits", r), tx.Flush(ctx)); err != nil {
				return err
			}
			return finish()
		})
	}
	abort := errors.New("abort")
	if err := transact("aborted", func() error { return abort }); !errors.Is(err, abort) {
		return errors.Join(err, errors.New("the transaction was not aborted"))
	}
	if err := transact("committed", func() error { return nil }); err != nil {
		return err
	}
	written := make(chan error, 2)
	go func() { // holds the transaction open until the program exits
		written <- transact("open", func() error { written <- nil; <-ctx.Done(); return ctx.Err() })
	}()
	return errors.Join(<-written, write(ctx, c, "debits", nil, []byte("plain")))
}
