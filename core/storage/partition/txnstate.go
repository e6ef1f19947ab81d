package partition

import (
	"sort"

	"github.com/wasmill/wasmill/core/record"
)

// maxAborted bounds the aborted transactions that a partition remembers. It must remember each until its records are behind the
// log start offset or removed by compaction, so no transaction begins while there are as many.
const maxAborted = 1 << 20

// transactions is the part of the state that says which records are committed.
type transactions struct {
	open map[int64]openTransaction // by producer id
	// aborted are sorted by offset, for each producer id. Elements never change, so that a copy of the map is a snapshot.
	aborted      map[int64][]abortedTransaction
	abortedCount int
}

// openTransaction has records in the log, and no marker yet.
type openTransaction struct {
	epoch int16
	// serial is at most the transaction's, and above that of every marker before it. Batches do not carry the exact one.
	serial int64
	first  int64 // where the entry with its first record begins, as the log is read up to the end of an entry
}

// abortedTransaction spans all records of a transaction, and none of its producer's others.
type abortedTransaction struct{ first, marker int64 }

func newTransactions() transactions {
	return transactions{open: map[int64]openTransaction{}, aborted: map[int64][]abortedTransaction{}}
}

// applyTransactional adds a transactional batch of an entry that begins at an offset.
func (s *state) applyTransactional(b record.Batch, entry int64) error {
	t := b.Transaction()
	open, isOpen := s.open[t.ProducerID]
	if !b.IsControl() {
		if !isOpen {
			open = openTransaction{epoch: t.Epoch, first: entry}
			if p := s.producers[t.ProducerID]; p != nil && p.epoch == t.Epoch {
				open.serial = p.serial
			}
			s.open[t.ProducerID] = open
		}
		return nil
	}
	m, err := record.ParseMarker(b)
	if err != nil {
		return err
	}
	if isOpen && open.epoch <= t.Epoch {
		delete(s.open, t.ProducerID)
		if !m.Commit || open.epoch < t.Epoch {
			s.addAborted(t.ProducerID, abortedTransaction{first: open.first, marker: b.BaseOffset()})
		}
	}
	if p := s.raiseEpoch(t.ProducerID, b.ProducerEpoch()); !m.KeepsEpoch {
		p.returning = false
	} else if p.epoch == t.Epoch {
		p.serial = max(p.serial, m.Of.Serial+1)
		if !m.Commit { // a batch that was routed in part is void now, and its sequences may be used again in a new run
			s.applyPlan(producerPlan{id: t.ProducerID, epoch: t.Epoch})
		}
	}
	s.boundProducers()
	return nil
}

// firstUnended is the earliest transaction of a producer that has not ended here.
func (s *state) firstUnended(id int64) record.Numbered {
	n := record.Numbered{Transaction: record.Transaction{ProducerID: id}}
	if open, isOpen := s.open[id]; isOpen {
		n.Transaction.Epoch, n.Serial = open.epoch, open.serial
	} else if p := s.producers[id]; p != nil {
		n.Transaction.Epoch, n.Serial = p.epoch, p.serial
	}
	return n
}

func (t *transactions) addAborted(id int64, a abortedTransaction) {
	t.aborted[id] = append(t.aborted[id], a)
	t.abortedCount++
}

// forgetAborted forgets the transactions that end before an offset.
func (t *transactions) forgetAborted(before int64) {
	for id, all := range t.aborted {
		kept := abortedFrom(all, before)
		t.abortedCount -= len(all) - len(kept)
		if t.aborted[id] = kept; len(kept) == 0 {
			delete(t.aborted, id)
		}
	}
}

// abortedFrom are those that do not end before an offset.
func abortedFrom(all []abortedTransaction, offset int64) []abortedTransaction {
	return all[sort.Search(len(all), func(i int) bool { return all[i].marker >= offset }):]
}

// stableBefore is where the first open transaction begins, or end if that is less: Kafka's last stable offset.
func (t *transactions) stableBefore(end int64) int64 {
	for _, open := range t.open {
		end = min(end, open.first)
	}
	return end
}

// outcomes says what became of the transactions between two offsets. It implements log.Transactions.
type outcomes struct {
	start, stable int64
	aborted       map[int64][]abortedTransaction
}

// outcomes are good until the state changes.
func (s *state) outcomes() outcomes {
	return outcomes{start: s.logStart, stable: s.stableBefore(s.next), aborted: s.aborted}
}

func (o outcomes) StableOffset() int64 { return o.stable }

func (o outcomes) Hides(b record.Batch) bool {
	if b.IsControl() || b.NextOffset() <= o.start { // of what is deleted, the outcome is forgotten
		return true
	}
	later := abortedFrom(o.aborted[b.ProducerID()], b.BaseOffset())
	return len(later) > 0 && later[0].first <= b.BaseOffset()
}
