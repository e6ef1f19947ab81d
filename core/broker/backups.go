package broker

import (
	"context"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/request"
)

// Backups is the part of the facade that serves backup sessions and restores topics. A session exposes all records and
// secrets, and a restore bypasses pipelines, so every request requires the superuser.
type Backups struct{ b *Broker }

// NewBackups returns the backup calls of a broker.
func NewBackups(b *Broker) Backups { return Backups{b} }

// Begin takes a consistent cut of the cluster. It pauses all writes briefly.
func (s Backups) Begin(ctx context.Context) (*api.BackupSession, error) {
	if err := s.b.guard.Superuser(ctx); err != nil {
		return nil, err
	}
	session, err := s.b.backups.Begin(ctx)
	if err == nil {
		request.LogCall(ctx, s.b.logger, "backup started", "session", session.ID, "partitions", len(session.Partitions))
	}
	return session, err
}

// Renew keeps a session from expiring.
func (s Backups) Renew(ctx context.Context, session string) error {
	err := s.b.guard.Superuser(ctx)
	if err == nil {
		s.b.backups.Renew(ctx, session)
	}
	return err
}

// End releases a session. It is idempotent.
func (s Backups) End(ctx context.Context, session string) error {
	err := s.b.guard.Superuser(ctx)
	if err == nil {
		s.b.backups.End(ctx, session)
	}
	return err
}

// Read appends a partition's state, or a chunk of its records, to dst. A range without records appends nothing.
func (s Backups) Read(ctx context.Context, dst []byte, q api.BackupRead) ([]byte, error) {
	if err := s.b.guard.Superuser(ctx); err != nil {
		return dst, err
	}
	return s.b.backups.Read(ctx, dst, q)
}

// Module returns the module with a SHA-256 hash.
func (s Backups) Module(ctx context.Context, hash string) ([]byte, error) {
	if err := s.b.guard.Superuser(ctx); err != nil {
		return nil, err
	}
	return s.b.backups.Module(ctx, hash)
}

// Complete records that a complete backup was stored.
func (s Backups) Complete(ctx context.Context, c api.BackupCompletion) error {
	if err := s.b.guard.Superuser(ctx); err != nil {
		return err
	}
	return s.b.backups.Complete(ctx, c)
}

// Last returns the time of the cut of the newest complete backup, or the zero time. It serves the metrics.
func (s Backups) Last() time.Time { return s.b.backups.Last() }

// BeginRestore creates the topic that a restore fills, or finds that of an interrupted restore.
func (s Backups) BeginRestore(ctx context.Context, r api.TopicRestore) (*api.RestoringTopic, error) {
	if err := s.b.guard.Superuser(ctx); err != nil {
		return nil, err
	}
	return s.b.backups.BeginRestore(ctx, r)
}

// Restore appends batches to a partition of that topic, if they begin at the end of its log. It returns the log's offsets.
func (s Backups) Restore(ctx context.Context, topic uint64, partition int32, batches []byte) (api.RestoredPartition, error) {
	if err := s.b.guard.Superuser(ctx); err != nil {
		return api.RestoredPartition{}, err
	}
	return s.b.backups.Restore(ctx, topic, partition, batches)
}

// FinishRestore opens a restored topic to clients. It is idempotent.
func (s Backups) FinishRestore(ctx context.Context, topic uint64, c api.RestoreCompletion) error {
	if err := s.b.guard.Superuser(ctx); err != nil {
		return err
	}
	name, err := s.b.backups.FinishRestore(ctx, topic, c)
	if err == nil {
		request.LogCall(ctx, s.b.logger, "topic restored", "topic", name)
	}
	return err
}
