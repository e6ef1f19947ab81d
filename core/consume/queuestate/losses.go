package queuestate

// Losses counts the records that left a queue without an acknowledgment or a dead letter, since its creation.
type Losses struct {
	Deleted   int64 `json:"deleted_jobs,omitempty"`   // by retention or a purge; see UnfinishedBefore
	Discarded int64 `json:"discarded_jobs,omitempty"` // dead, without a dead-letter topic
	LastAt    int64 `json:"lost_at,omitempty"`        // 0 if a user has accepted the losses
}

// Losses returns the counts.
func (q *Queue) Losses() Losses { return q.losses }

// UnfinishedBefore returns the number of pending records, timers and unread offsets before p in its partition.
func (q *Queue) UnfinishedBefore(p Place) int64 {
	return q.PendingBefore(p) + max(0, p.Offset-q.next[p.Partition])
}

// Lose is Trim that notes the time of a loss. It returns the number of lost records.
func (q *Queue) Lose(logStart Place, now int64) int64 {
	lost := q.UnfinishedBefore(logStart)
	if lost > 0 {
		q.Trim(logStart)
		q.losses.LastAt = now
	}
	return lost
}

// Discard finishes a dead record that has no dead letter.
func (q *Queue) Discard(p Place, now int64) {
	if s, _ := q.pending.get(p); s.State == dead {
		q.pending.remove(p)
		q.losses.Discarded++
		q.losses.LastAt = now
	}
}

// AcceptLosses forgets the time of the last loss, and keeps the counts.
func (q *Queue) AcceptLosses() { q.losses.LastAt = 0 }
