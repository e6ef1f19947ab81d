package postgres

import (
	"bytes"
	"context"
	"crypto/sha256"
	"slices"
	"time"
	"uuid"

	"github.com/wasmill/wasmill/core/connect/sink/postgres/rows"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema/keyvalue"
)

// Partitions are delivered independently, so an old record of a key can arrive after a new one from another partition. For
// a topic with several partitions, the keys table therefore has the partition and the version that have written each key.

// sweepEvery is how often the entries of deleted keys are removed.
const sweepEvery = time.Hour

// versionOf orders the records of different partitions as lookup tables do.
func (s *session) versionOf(r *pending) rows.Version {
	v := keyvalue.Version{Generation: s.env.Generation(s.number, r.offset), Timestamp: r.Timestamp, Deletes: r.Value == nil, Partition: s.number}
	if partitions := s.partitions.Load(); record.PartitionForKey(r.Key, partitions) == s.number {
		v.Home = partitions
	}
	return v.Rank()
}

// isAlone reports whether no other partition can have written to the table, or will before this transaction ends. The
// broker may not know yet that partitions were added, so the first transaction of a further partition takes the same lock.
func (s *session) isAlone(ctx context.Context, c *conn) (bool, error) {
	sole := s.number == 0 && s.partitions.Load() == 1
	if !sole && s.stored != "" {
		return false, nil
	}
	_, err := c.query(ctx, "SELECT pg_advisory_xact_lock(hashtextextended($1::text || $2::text, 0))", s.place.table, s.stream)
	if err != nil || !sole {
		return false, err
	}
	return c.test(ctx, "SELECT NOT EXISTS (SELECT FROM "+s.place.positions+" WHERE target = $1::regclass AND source = $2 AND partition > 0)",
		s.place.table, s.stream)
}

// claimKeys records the versions of the rows, and overrules those that another partition has superseded. It locks the entries
// in the order of their keys, so that two partitions do not deadlock.
func (s *session) claimKeys(ctx context.Context, c *conn, batch *rows.Batch) error {
	if alone, err := s.isAlone(ctx, c); alone || err != nil {
		return err
	}
	type claim struct {
		key uuid.UUID
		row *rows.Row
	}
	n := len(batch.Rows)
	claims, text := make([]claim, n), []byte(s.stream)
	for i := range batch.Rows {
		text = append(text[:len(s.stream)], batch.Rows[i].ID...)
		digest := sha256.Sum256(text)
		claims[i] = claim{uuid.UUID(digest[:16]), &batch.Rows[i]}
	}
	slices.SortFunc(claims, func(a, b claim) int { return bytes.Compare(a.key[:], b.key[:]) })
	keys, deleted := rows.BeginArray(rows.UUIDOID, n, n*len(uuid.UUID{})), rows.BeginArray(rows.BooleanOID, n, n)
	versions := rows.BeginArray(rows.ByteaOID, n, n*len(rows.Version{}))
	for i := range claims {
		claim, flag := &claims[i], []byte{0}
		if claim.row.Deleted {
			flag[0] = 1
		}
		keys, deleted = rows.AppendElement(keys, claim.key[:]), rows.AppendElement(deleted, flag)
		versions = rows.AppendElement(versions, claim.row.Version[:])
	}
	result, err := c.query(ctx, "INSERT INTO "+s.place.keys+` AS k (key, target, partition, deleted_at, version)
		SELECT key, (SELECT $1::text::regclass), $2, CASE WHEN deleted THEN now() END, version
		FROM (SELECT unnest($3::uuid[]) AS key, unnest($4::boolean[]) AS deleted, unnest($5::bytea[]) AS version) r
		ON CONFLICT (key, target) DO UPDATE
		SET partition = excluded.partition, deleted_at = excluded.deleted_at, version = greatest(k.version, excluded.version)
		WHERE k.partition = excluded.partition OR k.version < excluded.version`, s.place.table, s.number, keys, deleted, versions)
	if err != nil || result.CommandTag.RowsAffected() == int64(n) {
		return err
	}
	if result, err = c.query(ctx, "SELECT key FROM "+s.place.keys+" WHERE key = ANY ($3::uuid[]) AND target = $1::regclass AND partition <> $2",
		s.place.table, s.number, keys); err != nil {
		return err
	}
	for _, lost := range result.Rows {
		key, _ := uuid.Parse(string(slices.Concat(lost...)))
		if at, found := slices.BinarySearchFunc(claims, key, func(a claim, b uuid.UUID) int { return bytes.Compare(a.key[:], b[:]) }); found {
			claims[at].row.Overruled = true
		}
	}
	return nil
}

// sweep forgets the keys that were deleted a week ago, unless a partition that lags may still have an older record for them.
func (s *session) sweep(ctx context.Context, c *conn) error {
	const maxEntries = 100_000 // so that a statement ends in time
	if !s.place.keyed || s.number != 0 || time.Since(s.sweptAt) < sweepEvery {
		return nil
	}
	s.sweptAt = time.Now()
	result, err := c.query(ctx, "DELETE FROM "+s.place.keys+" WHERE ctid = ANY (ARRAY(SELECT ctid FROM "+s.place.keys+`
		WHERE target = $1::regclass AND deleted_at < now() - interval '7 days' LIMIT $2 FOR UPDATE SKIP LOCKED))
		AND NOT EXISTS (SELECT FROM `+s.place.positions+" WHERE target = $1::regclass AND source = $3 AND lag > $4)",
		s.place.table, maxEntries, s.stream, maxRecords)
	if err == nil && result.CommandTag.RowsAffected() == maxEntries {
		s.sweptAt = time.Time{}
	}
	return err
}
