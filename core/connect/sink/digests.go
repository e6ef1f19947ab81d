package sink

import (
	"context"
	"encoding/binary"
	"errors"

	"github.com/cespare/xxhash/v2"

	"github.com/wasmill/wasmill/core/record"
)

// A cluster that runs on a snapshot of its volumes gives used offsets to new records, and may not know that it does. The id
// of a record therefore includes a digest of its content. Format version 20 had none, and its records keep their ids.

// digests says which records of a partition have a Record.Digest. The zero value is none.
type digests struct {
	begun bool
	from  int64 // the first offset
}

func (d digests) covers(offset int64) bool { return d.begun && offset >= d.from }

// beginDigests fixes the first offset with a digest, once the cluster is upgraded.
func (s *session) beginDigests(ctx context.Context, l *ledger) error {
	if l.digests.begun || !s.Upgraded() {
		return nil
	}
	l.digests.begun = true
	if s.saved.Plan == "" { // the sink has sent nothing
		return nil
	}
	// The offset is saved before anything is sent, because the next session would choose a later one.
	l.digests.from = s.source.Bounds().HighWatermark
	position := l.position(s.saved.Origin)
	if err := s.source.Save(ctx, position); err != nil {
		return err
	}
	s.saved = position
	return nil
}

// checkDigests ends a session from before the upgrade.
func (s *session) checkDigests() error {
	if !s.digests.begun && s.Upgraded() {
		return errors.New("the format version has risen")
	}
	return nil
}

// DigestOf returns a Record.Digest. Its definition must never change.
func DigestOf(r *record.Record) uint64 {
	digest := xxhash.New()
	addNumber := func(n int64) {
		var b [8]byte
		binary.BigEndian.PutUint64(b[:], uint64(n))
		_, _ = digest.Write(b[:]) // it never fails
	}
	add := func(part []byte) {
		if part == nil {
			addNumber(-1)
			return
		}
		addNumber(int64(len(part)))
		_, _ = digest.Write(part)
	}
	addNumber(r.Timestamp)
	add(r.Key)
	add(r.Value)
	for _, h := range r.Headers {
		add(h.Key)
		add(h.Value)
	}
	return digest.Sum64()
}
