package link

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// maxProblems bounds the problems of one kind that a board keeps.
const maxProblems = 100

// maxSilence is the longest time between two responses of a source that does not count as an outage.
const maxSilence = fetchWait + 2*time.Second

// Watcher learns of the errors of a running link.
type Watcher interface {
	// SetError sets or, with nil, clears the error of a part.
	SetError(part string, err error)
}

// Board holds what one broker knows about a link. It outlives runs, so that the last known lag survives a pause. The
// zero value is ready, and safe for concurrent use.
type Board struct {
	Lanes Lanes

	mu         sync.Mutex // guards the fields below
	watcher    Watcher
	scrub      func(string) string
	partitions map[Partition]seen
	current    map[Partition]Current
	findings   Findings
	stranded   Stranded
	watched    map[string]bool // the parts that findings has set at the watcher
}

type seen struct {
	end int64
	at  time.Time
	err string
}

// Findings are the result of a survey.
type Findings struct {
	At       time.Time         `json:"at,omitzero"`
	Groups   []api.LinkedGroup `json:"groups,omitempty"`
	Schemas  int               `json:"schemas,omitempty"`
	Problems []api.LinkProblem `json:"problems,omitempty"`
}

// Attach begins a run, and forgets the errors of the previous one.
func (b *Board) Attach(w Watcher, scrub func(string) string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.watcher, b.scrub, b.watched, b.findings.Problems, b.current = w, scrub, nil, nil, map[Partition]Current{}
	if b.partitions == nil {
		b.partitions = map[Partition]seen{}
	}
	for p, s := range b.partitions {
		b.partitions[p] = seen{end: s.end, at: s.at}
	}
}

func (b *Board) setSourceEnd(p Partition, end int64, at time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if end >= 0 {
		b.partitions[p] = seen{end, at, b.partitions[p].err}
	}
}

// Current is a period in which a partition has kept up with its source. It is zero if the partition is not copied now.
type Current struct{ Since, Until time.Time }

// Current returns the latest such period.
func (b *Board) Current(p Partition) Current {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.current[p]
}

// setCurrent notes that a partition has everything that its source had at a time.
func (b *Board) setCurrent(p Partition, at time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	c := b.current[p]
	if at.Sub(c.Until) > maxSilence {
		c.Since = at
	}
	b.current[p] = Current{c.Since, at}
}

func (b *Board) interrupt(p Partition) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.current, p)
}

func (b *Board) interruptAll() {
	b.mu.Lock()
	defer b.mu.Unlock()
	clear(b.current)
}

func (b *Board) setError(p Partition, name string, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := b.partitions[p]
	if s.err = ""; err != nil {
		s.err = b.scrub(errcode.From(err).Detail)
	}
	b.partitions[p] = s
	b.watcher.SetError(name, err)
}

// setFindings replaces the result of the last survey, and forgets the partitions of topics that are no longer linked.
func (b *Board) setFindings(f Findings, image *metadata.Image) {
	b.mu.Lock()
	defer b.mu.Unlock()
	maps.DeleteFunc(b.partitions, func(p Partition, _ seen) bool {
		t := image.TopicByID(p.TopicID)
		return t == nil || t.Link == nil
	})
	problems, watched, counts := f.Problems, map[string]bool{}, map[string]int{}
	f.Problems = nil
	for _, p := range problems {
		if counts[p.Kind]++; counts[p.Kind] > maxProblems {
			continue
		}
		p.Message = b.scrub(p.Message)
		f.Problems = append(f.Problems, p)
		if part := subjectOf(p); !watched[part] && p.Kind != ProblemSettings {
			watched[part] = true
			b.watcher.SetError(part, errors.New(p.Message))
		}
	}
	for part := range b.watched {
		if !watched[part] {
			b.watcher.SetError(part, nil)
		}
	}
	b.findings, b.watched = f, watched
}

func subjectOf(p api.LinkProblem) string {
	if p.Name == "" {
		return p.Kind
	}
	return p.Kind + " " + p.Name
}

// Report is one broker's part of a link's status.
type Report struct {
	Partitions []Progress `json:"partitions,omitempty"`
	Findings   Findings   `json:"findings,omitzero"`
	Stranded   Stranded   `json:"stranded,omitzero"`
}

// Progress is the state of a partition at its leader.
type Progress struct {
	TopicID metadata.TopicID `json:"topic_id"`
	Stale   bool             `json:"stale,omitempty"` // see note.Stale
	api.LinkedPartition
}

// Report describes the partitions that this broker leads.
func (b *Board) Report(led []Led) Report {
	r := Report{Partitions: make([]Progress, len(led))}
	for i, l := range led {
		_, text := l.Log.State()
		n, _ := parseNote(text) // the copier reports the error
		r.Partitions[i] = Progress{l.TopicID, n.Stale, api.LinkedPartition{
			Partition: l.Number, NextOffset: l.Log.End(),
			SkippedOffsets: n.Skipped, Skipped: n.Ranges, SkippedAt: n.SkippedAt,
		}}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for i, l := range led {
		s, p := b.partitions[l.Partition], &r.Partitions[i].LinkedPartition
		p.SourceEnd, p.Lag, p.Error = -1, -1, s.err
		if !s.at.IsZero() {
			SetSourceEnd(p, s.end, s.at)
		}
	}
	r.Findings, r.Stranded = b.findings, b.stranded
	return r
}

// SetSourceEnd updates the lag of a partition.
func SetSourceEnd(p *api.LinkedPartition, end int64, at time.Time) {
	p.SourceEnd, p.SeenAt = end, at.UTC()
	if p.NextOffset >= 0 {
		p.Lag = max(end-p.NextOffset, 0)
	}
}

// Merge combines the reports of the brokers about the topics of a link.
func Merge(topics []*metadata.Topic, reports map[string]Report) api.LinkStatus {
	var newest Findings
	known, stale := map[Partition]api.LinkedPartition{}, map[metadata.TopicID]bool{}
	for _, r := range reports {
		if r.Findings.At.After(newest.At) {
			newest = r.Findings
		}
		for _, p := range r.Partitions {
			key := Partition{p.TopicID, p.Partition}
			stale[p.TopicID] = stale[p.TopicID] || p.Stale
			if other, twice := known[key]; !twice || p.NextOffset > other.NextOffset { // a former leader has less
				known[key] = p.LinkedPartition
			}
		}
	}
	status := api.LinkStatus{
		Topics: []api.LinkedTopic{}, Schemas: newest.Schemas, CheckedAt: newest.At,
		Groups: slices.Clone(newest.Groups), Problems: slices.Clone(newest.Problems),
	}
	for _, t := range topics {
		linked := api.LinkedTopic{Name: t.Name, Stopped: t.Link.Stopped}
		for number := range t.Partitions {
			p, ok := known[Partition{t.ID, number}]
			if !ok {
				p = api.LinkedPartition{Partition: number, NextOffset: -1, SourceEnd: -1, Lag: -1, Error: "its leader did not report"}
			}
			linked.Partitions, linked.Lag = append(linked.Partitions, p), linked.Lag+max(p.Lag, 0)
		}
		if stale[t.ID] {
			status.Problems = append(status.Problems, api.LinkProblem{Kind: ProblemCompaction, Name: t.Name, Message: "it may " +
				"have keys that the source deleted, because the link rested for longer than delete.retention.ms; delete it to copy it again"})
		}
		status.Topics, status.Lag = append(status.Topics, linked), status.Lag+linked.Lag
	}
	slices.SortStableFunc(status.Problems, func(a, b api.LinkProblem) int { return cmp.Compare(subjectOf(a), subjectOf(b)) })
	return status
}
