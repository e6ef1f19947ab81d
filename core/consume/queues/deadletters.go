package queues

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/hopcount"
)

const (
	// lettersAtOnce is how many dead letters are written concurrently. Each is a request of its own, so that one that is refused
	// holds up no other; their partitions gather them into few entries.
	lettersAtOnce = 256
	// lettersFor is how long Maintain goes on with the dead letters of one queue.
	lettersFor = time.Second
	// letterRetry is how long after a failure a dead letter is tried again.
	letterRetry = 5 * time.Second
)

// Maintain writes dead letters, follows changes of topics, reads ahead for delayed jobs, and keeps the log short. It is to be called
// about every second, by one goroutine, and does nothing while another broker leads.
func (c *Coordinator) Maintain() error {
	if err := c.log.Shorten(); err != nil {
		if errcode.Is(err, errcode.NotLeaderOrFollower) {
			return nil
		}
		return err
	}
	c.dropIdleLines()
	failures := []error{c.bindDeadLetters(), c.trim(), c.readAhead()}
	for name := range c.all() {
		var err error
		for more, began := true, time.Now(); more && err == nil && time.Since(began) < lettersFor; {
			more, err = c.archiveDead(c.lifetime, name)
		}
		if err != nil && !errcode.Is(err, errcode.UnknownQueue) {
			failures = append(failures, fmt.Errorf("dead letters of queue %s: %w", name, err))
		}
	}
	return errors.Join(failures...)
}

// archiveDead marks some records as dead, writes their dead letters, and then finishes them. A crash before the last step has a
// letter written twice, and loses none.
func (c *Coordinator) archiveDead(ctx context.Context, name string) (more bool, err error) {
	s := &selection{memory: c.memory, now: time.Now().UnixMilli(), needs: []queuestate.Need{queuestate.DeadLetter}, limit: lettersAtOnce, bytes: maxReadBytes}
	defer s.release()
	if s.queue, err = c.current(name); err != nil {
		return false, err
	}
	s.rule = c.dueRule(s.queue)
	if err := s.read(ctx, c.topics, shuffled(s.queue.Due(queuestate.DeadLetter, s.now))); len(s.reads) == 0 {
		return false, err
	}
	var letters []selected
	var config queuestate.Config
	if err := c.update(name, func(q *queuestate.Queue, now int64) { letters, config = s.markDead(name, q, now), q.Config }); err != nil {
		return false, err
	}
	failures := make([]error, len(letters))
	var writing sync.WaitGroup
	for i := 0; i < len(letters) && config.DeadLetterTopic != ""; i++ {
		writing.Go(func() { failures[i] = c.writeLetter(ctx, config, letters[i]) })
	}
	writing.Wait()
	err = c.update(name, func(q *queuestate.Queue, now int64) {
		for i := range letters {
			switch {
			case failures[i] != nil || q.Source.ID != s.queue.Source.ID:
			case config.DeadLetterTopic == "":
				q.Discard(letters[i].Place, now)
			default:
				q.Archive(letters[i].Place)
			}
		}
	})
	return true, cmp.Or(err, cmp.Or(failures...))
}

// writeLetter writes a dead letter, unless its record is in a cycle. After an error the record stays pending.
func (c *Coordinator) writeLetter(ctx context.Context, config queuestate.Config, letter selected) error {
	err := errCycle
	if hops := hopcount.DeadLetters.Get(&letter.record); hops < hopcount.Max {
		hopcount.DeadLetters.Set(&letter.record, hops+1)
		err = c.bindings.WriteBound(ctx, config, letter.record)
	}
	if err != nil {
		return fmt.Errorf("partition %d, offset %d stays in the backlog: %w", letter.Partition, letter.Offset, err)
	}
	return nil
}

var errCycle = fmt.Errorf("the record was dead-lettered %d times (header %s); "+
	"remove the queue's dead-letter topic to break the cycle", hopcount.Max, hopcount.DeadLetters)

var errWasInvalidDue = errors.New("the due time was invalid when the queue read the record")

func header(key string, value any) record.RecordHeader {
	return record.RecordHeader{Key: []byte(key), Value: fmt.Append(nil, value)}
}

// markDead marks the selected records as dead, unless they were settled since they were read, and returns their dead letters.
func (s *selection) markDead(name string, q *queuestate.Queue, now int64) (letters []selected) {
	if !s.observe(q, now) {
		return nil
	}
	for _, letter := range s.records {
		if q.Need(letter.Place, now) != queuestate.DeadLetter {
			continue
		}
		deliveries := q.MarkDead(letter.Place, now, now+letterRetry.Milliseconds())
		r := &letter.record
		_, invalidDue := s.rule.timer(letter.Offset, r, now)
		r.Timestamp = now // the dead-letter topic may refuse old ones
		r.Headers = append(r.Headers, header("wasmill.queue", name), header("wasmill.deliveries", deliveries),
			header("wasmill.topic", q.Topic), header("wasmill.partition", letter.Partition), header("wasmill.offset", letter.Offset))
		if deliveries == 0 {
			r.Headers = append(r.Headers, header("wasmill.queue.message", cmp.Or(invalidDue, errWasInvalidDue)))
		}
		letters = append(letters, letter)
	}
	return letters
}
