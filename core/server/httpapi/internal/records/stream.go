package records

import (
	"context"
	"io"
	"log/slog"
	"time"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// growEvery is how often a stream of a whole topic looks for partitions that were added.
const growEvery = time.Second

// memoryRetry is how long a stream pauses when there is no memory to render its next record.
const memoryRetry = 100 * time.Millisecond

// recordStream is the body of an answer that is longer than what is held in memory: reading it reads records, and waits
// for them if it follows. It runs on the connection's goroutine; fasthttp flushes what each Read gave.
type recordStream struct {
	rounds
	call     *wire.Call
	log      *slog.Logger
	topic    string // whose added partitions are read too; empty: those that were asked for
	form     string
	maxBytes int // of a round
	minBytes int
	ctx      context.Context // ends with the client, the server or the call
	out      *wire.Buffer    // of the call
	unread   []byte          // of out
	said     time.Time
	grown    time.Time // when it last looked for partitions
	greeted  bool
	end      error // what Read gives after what is unread; nil: there is more to come
}

// stream answers with all records that r reads. It ends when it has them, or, if it follows, when the client leaves,
// the server shuts down or an error occurs. Errors of the first round still get a status of their own.
func (h *Reader) stream(c *wire.Call, r rounds, q *fetchQuery, form, topic string) error {
	s := &recordStream{rounds: r, call: c, log: h.Logger, topic: topic, form: form, maxBytes: q.maxBytes, minBytes: max(1, q.minBytes)}
	s.gaps = form == wire.MediaSSE
	s.ctx, s.said = c.PrepareStream(), time.Now()
	resp, err := s.fetch(s.ctx, s.maxBytes, 0, 0)
	if err != nil {
		return err
	}
	err = s.begin(resp, q.resumed)
	resp.Release()
	if err != nil {
		return err
	}
	c.Stream(form, s)
	return nil
}

// begin looks at the first round for errors, and for the headers of the answer. A client that resumes learns by an event
// of records that are gone.
func (s *recordStream) begin(resp *broker.FetchResponse, resumed bool) error {
	s.turn-- // the first round is read again
	for i := range resp.Partitions {
		fp, part := &resp.Partitions[i], &s.parts[s.asked[i]]
		if fp.Err != nil && !(resumed && isTrimmed(fp, part.Offset)) {
			return withBounds(fp).With("partition", fp.Partition)
		}
		part.bounds = boundsOf(fp)
	}
	if s.topic != "" {
		if s.follow {
			setPosition(s.call, s.next())
			return nil
		}
		// Where to go on is known, and sent, behind the last record.
		return s.call.HTTP.Response.Header.SetTrailer(wire.HeaderNextOffset)
	}
	part := &s.parts[0]
	setFetchHeaders(s.call, &part.bounds, part.Offset)
	return nil
}

// Read gives the stream's next bytes. An idle event stream sends comments, and idle NDJSON spaces, so that
// neither side and nothing in between takes the connection for dead.
func (s *recordStream) Read(p []byte) (int, error) {
	for len(s.unread) == 0 {
		if s.end != nil {
			return 0, s.end
		}
		s.fill()
	}
	n := copy(p, s.unread)
	s.unread = s.unread[n:]
	return n, nil
}

// fill waits for the next records and renders them; it may come back with nothing.
func (s *recordStream) fill() {
	starved := s.call.Response.Text.Starved()
	s.call.Response.Text.Release() // an idle stream holds no memory
	s.out = s.call.Response.Buffer(0)
	out := s.out.B
	if starved {
		select {
		case <-time.After(memoryRetry):
		case <-s.ctx.Done():
		}
	}
	if s.form == wire.MediaSSE && !s.greeted {
		// The position comes before any record: a client that is cut off now goes on where it began.
		s.greeted, s.said = true, time.Now()
		s.give(s.appendPosition(append(out, "retry: 1000\n\n"...)))
		return
	}
	if err := s.grow(); err != nil {
		s.fail(out, err)
		return
	}
	minBytes, wait := 0, time.Duration(0)
	if s.follow {
		minBytes, wait = s.minBytes, s.call.Limits.KeepAlive
		if s.topic != "" {
			wait = min(wait, growEvery)
		}
	}
	out, n, err := s.read(s.ctx, out, s.maxBytes, minBytes, wait)
	switch {
	case err != nil:
		s.fail(out, err)
	case s.done():
		s.end = io.EOF
		if s.topic != "" {
			setPosition(s.call, s.next()) // sent behind the body
		}
		s.give(out)
	case n > 0 || len(out) > 0:
		s.said = time.Now()
		s.give(out)
	case s.ctx.Err() != nil:
		s.fail(out, s.ctx.Err())
	case s.form == wire.MediaSSE && time.Since(s.said) >= s.call.Limits.KeepAlive:
		s.said = time.Now()
		s.give(s.appendPosition(append(out, ": keep-alive\n"...)))
	case s.follow && time.Since(s.said) >= s.call.Limits.KeepAlive:
		// The space prefixes the next line, so every line stays valid JSON. There always is a next line: a stream
		// that follows ends only after a record or an error.
		s.said = time.Now()
		s.give(append(out, ' '))
	}
}

// grow takes up partitions that the topic has got meanwhile, from their beginning.
func (s *recordStream) grow() error {
	if s.topic == "" || !s.follow || time.Since(s.grown) < growEvery {
		return nil
	}
	s.grown = time.Now()
	t, err := s.source.Topic(s.ctx, s.topic)
	if err != nil {
		return err
	}
	for n := int32(len(s.parts)); n < t.Partitions; n++ {
		part := s.parts[0].FetchPartition
		part.Partition = n
		if part.Offset, err = s.source.ResolveOffset(s.ctx, s.topic, n, broker.OffsetSpec{At: broker.OffsetEarliest}); err != nil {
			return err
		}
		s.parts = append(s.parts, readPart{FetchPartition: part})
	}
	return nil
}

func (s *recordStream) give(out []byte) { s.out.B, s.unread = out, out }

// fail ends the stream with an error, as an event or as the last line. Then it breaks off, as an answer that came to its
// proper end would seem complete; an event stream has none. A client that has left gets nothing of it.
func (s *recordStream) fail(out []byte, err error) {
	if s.ctx.Err() != nil {
		err = errcode.New(errcode.ShuttingDown, "the broker is shutting down; reconnect to resume after the last record")
	} else {
		s.log.Warn("stream ended with an error", "topic", s.parts[0].Topic, "position", s.next(),
			"request_id", s.call.RequestID(), "error", err)
	}
	e := errcode.From(err)
	s.call.StreamFailed(e)
	if s.form == wire.MediaSSE {
		s.end = io.EOF
		out = append(append(out, "event: error\ndata: "...), wire.WithAdvice(e).Problem()...)
		s.give(append(out, "\n\n"...))
		return
	}
	s.end = wire.ErrCut
	out = append(append(out, `{"error":`...), wire.WithAdvice(e).Problem()...)
	s.give(append(out, "}\n"...))
}
