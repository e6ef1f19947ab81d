package link

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/linkquery"
)

// Records that reach the source after the end of a promoted copy are stranded. The leader of each local partition counts
// them by reading them, because offsets also stand for markers and aborted records.

const (
	// The pause between two counts grows with their duration.
	countEvery, longestCountPause = time.Second, 30 * time.Second
	// countFetches bounds what one count reads from a partition.
	countFetches = 8
)

// Stranded is the result of a broker's last count.
type Stranded struct {
	Counts []Count `json:"counts,omitempty"`
	Error  string  `json:"error,omitempty"` // why some counts may be out of date
}

// Count is the stranded records of one partition.
type Count struct {
	TopicID metadata.TopicID `json:"topic_id"`
	api.StrandedRecords
}

// Promoted is a promoted topic with the forks of the partitions that this broker leads.
type Promoted struct {
	*metadata.Topic
	Forks map[int32]linkquery.Fork
}

// WatchStranded keeps the board's counts current until ctx ends. It is called instead of Run.
func (l *Link) WatchStranded(ctx context.Context, list func() []Promoted) {
	for pause := time.Duration(0); sleep(ctx, pause); {
		began, known := time.Now(), map[Partition]Count{}
		for _, c := range l.Board.Report(nil).Stranded.Counts {
			known[Partition{c.TopicID, c.Partition}] = c
		}
		var found Stranded
		for _, t := range list() {
			counts, err := l.countTopic(ctx, t, known)
			if found.Counts = append(found.Counts, counts...); err != nil && ctx.Err() == nil {
				found.Error = l.Secrets.Scrub(errcode.From(err).Detail)
			}
		}
		l.Board.setStranded(found)
		pause = min(max(countEvery, surveyPauseFactor*time.Since(began)), longestCountPause)
	}
}

// countTopic continues the known counts. After an error, it returns them as far as they go.
func (l *Link) countTopic(ctx context.Context, t Promoted, known map[Partition]Count) (counts []Count, failure error) {
	o, err := l.Original(ctx, t.Topic)
	if err != nil {
		return slices.DeleteFunc(slices.Collect(maps.Values(known)), func(c Count) bool { return c.TopicID != t.ID }), err
	}
	if o == nil {
		return nil, nil
	}
	_, leadsFirst := t.Forks[0] // that leader also counts the partitions that only the source has
	for number := range int32(len(o.ends)) {
		fork, leads := t.Forks[number]
		if !leads && (number < t.Partitions || !leadsFirst) {
			continue
		}
		from := max(fork.End, SavedEnd(t.Topic, number))
		c, ok := known[Partition{t.ID, number}]
		if !ok || c.From != from || c.To > o.ends[number] {
			c = Count{t.ID, api.StrandedRecords{Topic: t.Name, Partition: number, From: from, To: from}}
		}
		failure = cmp.Or(failure, o.count(ctx, &c))
		if c.More = c.To < o.ends[number]; c.To > c.From {
			counts = append(counts, c)
		}
	}
	return counts, failure
}

func (o *Original) count(ctx context.Context, c *Count) error {
	for n, before := 0, int64(-1); n < countFetches && before < c.To && c.To < o.ends[c.Partition]; n++ {
		before = c.To
		err := o.read(ctx, c.Partition, c.To, func(s Span, _ schemaIDs) error {
			c.To, c.Records = s.To, c.Records+s.Records
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// SavedEnd returns the offset up to which the stranded records of a promoted topic's partition were saved, or 0.
func SavedEnd(t *metadata.Topic, number int32) int64 {
	if int(number) >= len(t.Promotion.Saved) {
		return 0
	}
	return t.Promotion.Saved[number]
}

func (b *Board) setStranded(s Stranded) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.stranded = s
}

// MergeStranded combines the counts of the brokers. It omits those that the metadata has made obsolete.
func MergeStranded(image *metadata.Image, link uint64, reports map[string]Report) (all []api.StrandedRecords, failure string) {
	for _, r := range reports {
		failure = max(failure, r.Stranded.Error)
		for _, c := range r.Stranded.Counts {
			t := image.TopicByID(c.TopicID)
			if c.Records > 0 && t != nil && t.PromotedFrom == link && t.Promotion != nil && c.From >= SavedEnd(t, c.Partition) {
				all = append(all, c.StrandedRecords)
			}
		}
	}
	slices.SortFunc(all, func(a, b api.StrandedRecords) int { // a former leader has counted less
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition), cmp.Compare(b.To, a.To))
	})
	return slices.CompactFunc(all, func(a, b api.StrandedRecords) bool { return a.Topic == b.Topic && a.Partition == b.Partition }), failure
}
