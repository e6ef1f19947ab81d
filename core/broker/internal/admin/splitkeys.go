package admin

import (
	"context"
	"hash/maphash"
	"maps"
	"math"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/core/stream/lookup"
	"github.com/wasmill/wasmill/core/stream/shuffle"
	"github.com/wasmill/wasmill/core/stream/transform"
)

const (
	sampleRecords = 1000 // of each partition
	sampleWait    = time.Second
	resampleAfter = 5 * time.Second
)

// SplitKeys finds the split groups of derivations that group by key and predate metadata.Strays. It samples the last records of
// their sources. It is safe for concurrent use.
type SplitKeys struct {
	Log      lookup.Log
	Loader   *transform.Loader
	Unpack   *record.Budget
	Lifetime context.Context // of the broker; the caller may not be allowed to read the source

	mu       sync.Mutex // guards findings; held during a sample
	findings map[uint64]splitFinding
}

// splitFinding is about one derivation id, so a replay ends it.
type splitFinding struct {
	split bool
	at    time.Time
}

// Found reports whether a sample has had records of one group in two partitions.
func (s *SplitKeys) Found(image *metadata.Image, d *metadata.Derivation) bool {
	if d == nil || d.OnRows() || d.Strays != "" || !d.KeepsPartitions() || !d.KeepsState(image) || image.Topic(d.Topic).Partitions == 1 {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if last := s.findings[d.ID]; last.split || time.Since(last.at) < resampleAfter {
		return last.split
	}
	ctx, cancel := context.WithTimeout(s.Lifetime, sampleWait)
	defer cancel()
	stages, _ := s.Loader.ShuffleStages(ctx, image, d.Stages) // the derivation reports the error
	sample := keySample{unpack: s.Unpack, keyless: shuffle.Has(stages, builtin.Aggregates), since: math.MinInt64}
	if d.StartFrom != metadata.StartEarliest { // it may not have read older records
		sample.since = d.UpdatedAt.UnixMilli()
	}
	if sample.keyless || shuffle.Has(stages, builtin.Deduplicates) {
		sample.take(ctx, s.Log, image.Topic(d.Topic))
	}
	if s.findings == nil {
		s.findings = map[uint64]splitFinding{}
	}
	maps.DeleteFunc(s.findings, func(id uint64, _ splitFinding) bool { return image.DerivationByID(id) == nil })
	s.findings[d.ID] = splitFinding{sample.split, time.Now()}
	return sample.split
}

// keySample compares the keys of partitions. A partition that cannot be read adds nothing.
type keySample struct {
	unpack  *record.Budget
	keyless bool  // records without a key form a group
	since   int64 // the least timestamp that counts

	places map[uint64]int32 // by the hash of a key
	split  bool
}

var keySeed = maphash.MakeSeed()

func (k *keySample) take(ctx context.Context, log lookup.Log, topic *metadata.Topic) {
	offsets := make([]int64, topic.Partitions)
	for number := range topic.Partitions {
		end, _ := log.End(ctx, topic.Name, number, false)
		offsets[number] = max(0, end-sampleRecords)
	}
	k.places = map[uint64]int32{}
	for again := true; again && !k.split && ctx.Err() == nil; {
		again = false
		_ = log.Fetch(ctx, topic, offsets, 0, func(number int32, f *lookup.Fetched) error {
			if offsets[number] < f.LogStart {
				offsets[number], again = f.LogStart, true
			}
			return k.add(ctx, number, f.Batches)
		})
	}
}

func (k *keySample) add(ctx context.Context, number int32, batches []byte) error {
	x := transform.GetTransformer()
	defer transform.PutTransformer(x)
	left := 2 * sampleRecords // the first batch can begin earlier
	for batch, err := range record.All(batches) {
		if err != nil || left <= 0 {
			return err
		}
		if batch.IsControl() {
			continue
		}
		if err := x.Decode(ctx, k.unpack, batch); err != nil {
			return err
		}
		for _, r := range x.All()[max(0, len(x.All())-left):] {
			if left--; r.Timestamp < k.since || len(r.Key) == 0 && !k.keyless {
				continue
			}
			hash := maphash.Bytes(keySeed, r.Key)
			other, seen := k.places[hash]
			k.places[hash], k.split = number, k.split || seen && other != number
		}
		x.Release()
	}
	return nil
}
