package partition

import (
	"cmp"
	"slices"
)

// ProducerState is what a partition remembers of an idempotent producer. What does not exist is -1.
type ProducerState struct {
	ID           int64
	Epoch        int16
	LastSequence int32
	LastWriteMs  int64 // since 1970. Pauses of the whole partition that exceed an hour make it later
	OpenSince    int64 // the offset at which its open transaction holds back readers
}

// Producers returns the producers of a partition by id, without those that stand for the keys of single requests.
func Producers(p *Partition) (all []ProducerState) { return p.machine.describeProducers() }

func (m *machine) describeProducers() (all []ProducerState) {
	m.stateMu.RLock()
	s := m.state
	for id, known := range s.producers {
		if id >= FirstKeyID {
			continue
		}
		one := ProducerState{
			ID: id, Epoch: known.epoch, LastSequence: -1, LastWriteMs: s.lastMs - (s.passed - known.lastMs), OpenSince: -1,
		}
		if known.n > 0 {
			one.LastSequence = known.batches[known.n-1].last
		}
		if open, ok := s.open[id]; ok {
			one.OpenSince = open.first
		}
		all = append(all, one)
	}
	m.stateMu.RUnlock()
	slices.SortFunc(all, func(a, b ProducerState) int { return cmp.Compare(a.ID, b.ID) })
	return all
}
