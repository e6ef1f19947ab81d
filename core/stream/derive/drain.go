package derive

// Drain is what a deployment needs to know about one source partition of a derivation.
type Drain struct {
	// Saved is the source offset before which no record is derived again, even after a crash.
	Saved int64
	// Stopped means that the task is held, and has written nothing beyond Saved.
	Stopped bool
	Err     string
	// Reruns means that rows must still follow a change of a lookup table, and Missed that retention has overtaken the task.
	Reruns, Missed bool
	// Stand is the latest one, if a rebuild aligns the step.
	Stand *Stand
}

// Drains describes the source partitions of a derivation that this broker leads.
func (m *Manager) Drains(id uint64) map[int32]Drain {
	drains := map[int32]Drain{}
	for _, t := range m.tasksOf(id) {
		if t.Source.Leads() {
			drains[t.Number] = Drain{
				Saved: t.commit.Stored(), Stopped: t.Meta.Held && t.stopped.Load(), Err: t.progress().Err,
				Reruns: t.reruns.pending(), Missed: t.counts.hasMissed(), Stand: t.stand.Load(),
			}
		}
	}
	return drains
}

func (o *outcomeCounts) hasMissed() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.current.tally.Missed() > 0
}
