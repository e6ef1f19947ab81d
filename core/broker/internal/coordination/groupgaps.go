package coordination

import (
	"context"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/broker/internal/lease"
	"github.com/wasmill/wasmill/core/broker/internal/position"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/consume/groups"
	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

const (
	// scanGapsEvery is the pause between rounds that have reached the end of every log.
	scanGapsEvery = time.Second
	// gapScanPartitions and gapScanBytes limit one fetch of the scanner: its partitions, and the bytes of each.
	gapScanPartitions = 64
	gapScanBytes      = 64 << 10
	// viewSettleTime is how long after a view's replacement a partition leader may still serve the previous version.
	viewSettleTime = 2 * lease.Time
)

// WatchGaps finds and stores the gaps after the offsets that Kafka clients have committed, until ctx ends. A stored gap
// does not count as lag, and lets its consumer resume when retention has passed the committed offset. The gap is stored
// beside the commit, because moving the commit would skip records that a replaced view shows.
func (svc *Groups) WatchGaps(ctx context.Context) {
	s := gapScanner{groups: svc}
	for pause := scanGapsEvery; ; {
		if request.Rest(ctx, pause); ctx.Err() != nil {
			return
		}
		began := time.Now()
		if s.round(ctx); s.behind {
			pause = min(time.Since(began), scanGapsEvery)
		} else {
			pause = scanGapsEvery
		}
	}
}

// ViewVersion returns the version of the view with a name, or 0 if there is none. A stored gap with another version
// applies only to records that have been deleted.
func (svc *Groups) ViewVersion(name string) uint64 { return viewVersion(svc.Meta.Image(), name) }

func viewVersion(image *metadata.Image, name string) uint64 {
	if v := image.View(name); v != nil {
		return v.Version
	}
	return 0
}

// gapScanner reads from committed offsets to the next visible record. One goroutine uses it.
type gapScanner struct {
	groups *Groups
	image  *metadata.Image // of the current round
	behind bool            // a scan of this round has stopped at the limit of its fetch
	// closed has the places from which a scan cannot advance, so that they are not read in every round. Places that a
	// round does not need are forgotten.
	closed, wasClosed map[scanPlace]bool
}

// scanPlace is where a scan starts.
type scanPlace struct {
	groupstate.Partition
	topicID, view uint64
	offset        int64
}

// gapScan is the scan after one committed offset.
type gapScan struct {
	commit groups.TopicOffset
	from   scanPlace
}

// sparseSources returns the names under which Wasmill, unlike Kafka, leaves gaps of any length: views, topics with a
// pipeline, and the sources of derivations, which write ticks there.
func sparseSources(image *metadata.Image) map[string]bool {
	names := map[string]bool{}
	for _, v := range image.Views() {
		names[v.Name] = true
	}
	for _, p := range image.Pipelines() {
		names[p.Topic] = true
	}
	for _, d := range image.Derivations() {
		names[d.Topic] = true
	}
	return names
}

// round scans once after each offset. The next round retries what fails.
func (s *gapScanner) round(ctx context.Context) {
	s.image, s.behind = s.groups.Meta.Image(), false
	s.closed, s.wasClosed = map[scanPlace]bool{}, s.closed
	names := sparseSources(s.image)
	if len(names) == 0 {
		return
	}
	for c := range s.groups.led {
		offsets, err := c.KafkaOffsets(names)
		if err != nil {
			continue // maintenance reports it
		}
		for group, commits := range offsets {
			var found []groups.TopicOffset
			for scans := range slices.Chunk(s.plan(ctx, commits), gapScanPartitions) {
				found = append(found, s.scan(ctx, scans)...)
			}
			if len(found) == 0 {
				continue
			}
			if err := c.StoreGaps(group, found); err != nil {
				s.behind = false
				s.groups.Logger.Debug("cannot store offset gaps; retrying", "group", group, "error", err)
			}
		}
	}
}

// plan returns the scans that can advance.
func (s *gapScanner) plan(ctx context.Context, commits []groups.TopicOffset) (scans []gapScan) {
	for _, o := range commits {
		gap := o.Detail.Gap
		from := scanPlace{o.Partition, o.TopicID, viewVersion(s.image, o.Topic), max(o.Offset.Offset, gap.End)}
		if gap.End != 0 && gap.View != from.view { // the new version may show records in the gap
			if v := s.image.View(o.Topic); v != nil && time.Since(v.UpdatedAt).Abs() < viewSettleTime {
				continue
			}
			var err error
			if from.offset, err = s.groups.DeletedPartOfGap(ctx, o.Offset); err != nil {
				continue
			}
		} else if s.wasClosed[from] {
			s.closed[from] = true
			continue
		}
		if from.offset >= 0 {
			scans = append(scans, gapScan{o, from})
		}
	}
	return scans
}

// DeletedPartOfGap returns the end of the part of an offset's gap that is no longer in the log.
func (svc *Groups) DeletedPartOfGap(ctx context.Context, o groups.Offset) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, request.LookupWait)
	defer cancel()
	start, err := svc.Reader.ResolveOffset(ctx, o.Topic, o.Number, fetch.OffsetSpec{At: fetch.OffsetEarliest})
	return max(o.Offset, min(start, o.Detail.Gap.End)), err
}

// scan runs one fetch, and returns the offsets whose gaps have changed.
func (s *gapScanner) scan(ctx context.Context, scans []gapScan) (changed []groups.TopicOffset) {
	ends := s.read(ctx, scans)
	for i, scan := range scans {
		o, old, gap := scan.commit, scan.commit.Detail.Gap, ends[i]
		if gap.LogEpoch == 0 {
			continue
		}
		if old.End != 0 && old.LogEpoch != gap.LogEpoch { // other records may have replaced those of the gap
			valid := s.groups.Positions.ValidateAll(ctx, []position.Position{
				{Topic: o.Topic, Partition: o.Number, Offset: scan.from.offset, LeaderEpoch: old.LogEpoch},
			})[0]
			if valid.Err != nil {
				continue
			}
			if valid.Offset < scan.from.offset {
				gap.End, gap.LogEpoch = max(valid.Offset, o.Offset.Offset), valid.LeaderEpoch
			}
		}
		if gap != old && (gap.End > o.Offset.Offset || old.End != 0) {
			o.Detail.Gap = gap
			changed = append(changed, o)
		}
	}
	return changed
}

// read returns how far each scan has come, or the zero value if its partition is unavailable.
func (s *gapScanner) read(ctx context.Context, scans []gapScan) []groupstate.Gap {
	gaps := make([]groupstate.Gap, len(scans))
	var req fetch.FetchRequest
	for _, scan := range scans {
		req.Partitions = append(req.Partitions, fetch.FetchPartition{
			Topic: scan.from.Topic, Partition: scan.from.Number, Offset: scan.from.offset, MaxBytes: gapScanBytes,
		})
	}
	resp, err := s.groups.Reader.FetchUncounted(ctx, fetch.WithEpochs(req))
	if err != nil {
		return gaps
	}
	defer resp.Release()
	for i, scan := range scans {
		p, from := &resp.Partitions[i], scan.from
		log := fetch.EpochOf(p)
		gap := groupstate.Gap{End: from.offset, LogEpoch: log.LeaderEpoch, View: from.view}
		switch {
		case log.TopicID != from.topicID:
		case p.Err == nil:
			end, found, err := fetch.FirstRecord(ctx, s.groups.Writer.Unpack, p, from.offset)
			if err != nil {
				continue
			}
			s.behind = s.behind || !found && from.offset < end && end < p.HighWatermark
			gap.End, from.offset = end, end
			gaps[i], s.closed[from] = gap, found
		case fetch.IsOutOfRange(p):
			gaps[i], s.closed[from] = gap, from.offset < p.LogStartOffset
		case p.Err.Code == errcode.TransformFailed:
			gaps[i], s.closed[from] = gap, true
		}
	}
	return gaps
}
