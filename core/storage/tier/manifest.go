package tier

import (
	"slices"
	"sort"
)

// maxEpochs bounds the leader epochs of a manifest and of one change. The oldest are forgotten first.
const maxEpochs = 1024

// Manifest lists the remote records of a partition. It is immutable, and the zero value is a partition that has never
// been tiered.
type Manifest struct {
	Sequence uint64   // of the next change
	Extents  []Extent // consecutive; only the first may begin before the log start offset
	Epochs   []Epoch  // ascending
	Owners   []Owner  // ascending
}

// Epoch is where the records of a leader epoch begin.
type Epoch struct {
	Epoch int32
	From  int64
}

// Owner is the cluster under whose name the objects from a sequence on are stored.
type Owner struct {
	Sequence uint64
	Cluster  string
}

// ChangeKind says what a Change does.
type ChangeKind uint8

// The kinds of changes.
const (
	Append  ChangeKind = iota + 1 // adds an object at the end
	Replace                       // replaces the extents up to the end of a new one
	Clear                         // forgets all extents
)

// Change is the content of a Raft entry that changes the manifest.
type Change struct {
	Kind     ChangeKind
	Sequence uint64
	Cluster  string  // that owns the new objects
	Extent   Extent  // zero for Clear
	Epochs   []Epoch // of Append
}

// End returns the offset after the last remote record, or 0 if there is none.
func (m Manifest) End() int64 {
	if len(m.Extents) == 0 {
		return 0
	}
	return m.Extents[len(m.Extents)-1].To
}

// Bytes returns the size of the remote records.
func (m Manifest) Bytes() (n int64) {
	for _, e := range m.Extents {
		n += e.Bytes
	}
	return n
}

// Apply returns the manifest after the change in a Raft entry. It ignores a change that another change or a new log start
// offset has overtaken. So an object that is not in the manifest can never enter it once the manifest's sequence or the
// log start offset is greater than the object's.
func (m Manifest) Apply(c Change, logStart int64, index uint64) Manifest {
	if c.Sequence != m.Sequence {
		return m
	}
	e := c.Extent
	switch c.Kind {
	case Append:
		if e.From != max(m.End(), logStart) {
			return m
		}
		e.Committed = index
		m.Extents, m.Epochs = append(slices.Clip(m.Extents), e), addEpochs(m.Epochs, c.Epochs)
	case Replace:
		first := len(m.Extents) - len(from(m.Extents, e.From))
		last := slices.IndexFunc(m.Extents, func(old Extent) bool { return old.To == e.To })
		if last < first || e.From != max(m.Extents[first].From, logStart) {
			return m
		}
		e.Committed = m.Extents[last].Committed
		m.Extents = slices.Concat(m.Extents[:first], []Extent{e}, m.Extents[last+1:])
	case Clear:
		m.Extents, m.Epochs = nil, nil
	}
	if n := len(m.Owners); n == 0 || m.Owners[n-1].Cluster != c.Cluster {
		m.Owners = append(slices.Clip(m.Owners), Owner{c.Sequence, c.Cluster})
	}
	m.Sequence++
	return m
}

func addEpochs(epochs, more []Epoch) []Epoch {
	epochs = slices.Clip(epochs)
	for _, e := range more {
		if len(epochs) == 0 || e.Epoch > epochs[len(epochs)-1].Epoch {
			epochs = append(epochs, e)
		}
	}
	return epochs[max(0, len(epochs)-maxEpochs):]
}

// Trim returns the manifest without the extents that end at or before the log start offset.
func (m Manifest) Trim(logStart int64) Manifest {
	if m.Extents = from(m.Extents, logStart); len(m.Extents) == 0 {
		m.Extents, m.Epochs = nil, nil
		return m
	}
	m.Epochs = m.Epochs[m.epochIndex(logStart):]
	return m
}

// EndAt returns the offset up to which a snapshot at a Raft index is known to list the remote records.
func (m Manifest) EndAt(index uint64) (end int64) {
	for _, e := range m.Extents {
		if e.Committed <= index {
			end = e.To
		}
	}
	return end
}

// IndexFor returns the least Raft index for which EndAt reaches an offset, or 0 if the manifest does not.
func (m Manifest) IndexFor(end int64) uint64 {
	if rest := from(m.Extents, end-1); len(rest) > 0 {
		return rest[0].Committed
	}
	return 0
}

func (m Manifest) epochIndex(offset int64) int {
	return max(0, sort.Search(len(m.Epochs), func(i int) bool { return m.Epochs[i].From > offset })-1)
}

// EpochAt returns the leader epoch at a remote offset. For a forgotten epoch it returns a later one.
func (m Manifest) EpochAt(offset int64) (_ int32, ok bool) {
	if len(m.Epochs) == 0 || offset >= m.End() {
		return 0, false
	}
	return m.Epochs[m.epochIndex(offset)].Epoch, true
}

// EpochEnd returns where the first remote leader epoch after the given one begins.
func (m Manifest) EpochEnd(epoch int32) (_ int64, ok bool) {
	i := slices.IndexFunc(m.Epochs, func(e Epoch) bool { return e.Epoch > epoch })
	if i < 0 {
		return 0, false
	}
	return m.Epochs[i].From, true
}

// owner returns the cluster that has an object of the manifest.
func (m Manifest) owner(id ObjectID) (cluster string) {
	for _, o := range m.Owners {
		if o.Sequence <= id.Sequence {
			cluster = o.Cluster
		}
	}
	return cluster
}
