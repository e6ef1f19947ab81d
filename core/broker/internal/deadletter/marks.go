package deadletter

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/wasmill/wasmill/core/broker/internal/produce"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// Replay marks are positions of the dead-letter partition, so they are replicated, backed up and deleted with it. The
// origin "replayed/N" covers the offsets from N*chunkOffsets. Its plan is a chunk in JSON.
//
// The position is a sequence that counts the chunk's changes. The partition refuses a sequence that it has reached,
// which makes each change a compare-and-swap.
const (
	markOrigin   = "replayed/"
	chunkOffsets = 1024
	// firstSinkMark plus its id stands for a sink. Older brokers keep such marks as those of a topic that they do not know yet.
	firstSinkMark metadata.TopicID = 1 << 62

	maxMarkAttempts = 100 // each failed attempt means that another replay has succeeded
)

// chunk has a bitmap of the replayed offsets for each destination, lowest bit first, without trailing zero bytes.
type chunk map[metadata.TopicID][]byte

func (c chunk) set(to metadata.TopicID, bit int64) {
	bits := c[to]
	bits = append(bits, make([]byte, max(0, int(bit/8)+1-len(bits)))...)
	bits[bit/8] |= 1 << (bit % 8)
	c[to] = bits
}

func (c chunk) has(to metadata.TopicID, bit int64) bool {
	return bit/8 < int64(len(c[to])) && c[to][bit/8]&(1<<(bit%8)) != 0
}

type mark struct {
	bit int64
	to  metadata.TopicID
}

// marks reads and adds the replay marks of a partition during one request.
type marks struct {
	produce.Destinations
	topic  transform.Topic
	number int32
	read   map[int64]chunk  // by chunk number
	added  map[int64][]mark // by chunk number
}

// marks returns those of the partition. A view shares the marks of its topic.
func (p Partition) marks() (*marks, error) {
	t, _, err := p.Writer.Source(p.Topic)
	if err != nil {
		return nil, err
	}
	return &marks{
		Destinations: p.Writer.Destinations, topic: t.Routing(), number: p.Number,
		read: map[int64]chunk{}, added: map[int64][]mark{},
	}, nil
}

// destinations returns the sorted names of the existing topics and sinks that a dead letter has been replayed to.
func (m *marks) destinations(ctx context.Context, offset int64) (names []string, err error) {
	n := offset / chunkOffsets
	c := m.read[n]
	if c == nil {
		if c, _, err = m.load(ctx, n); err != nil {
			return nil, err
		}
		m.read[n] = c
	}
	for id := range c {
		if name, _ := destinationOf(m.Image(), id); name != "" && c.has(id, offset%chunkOffsets) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names, nil
}

// destinationOf returns the name of a mark's destination, or "" if it does not exist. knew is false if it may be newer than the image.
func destinationOf(image *metadata.Image, id metadata.TopicID) (name string, knew bool) {
	if id < firstSinkMark {
		if t := image.TopicByID(id); t != nil {
			name = t.Name
		}
		return name, image.Knew(id)
	}
	connectors, sink := metadata.Connectors{Image: image}, uint64(id-firstSinkMark)
	if c := connectors.ByID(sink); c != nil {
		name = SinkPrefix + c.Name
	}
	return name, connectors.Knew(sink)
}

// load returns a chunk and the position that replaces it.
func (m *marks) load(ctx context.Context, n int64) (c chunk, next partition.Position, err error) {
	next = partition.Position{Origin: markOrigin + strconv.FormatInt(n, 10), Kind: partition.PositionSequence}
	d, err := m.Find(m.topic, m.number)
	if err != nil {
		return nil, next, err
	}
	at, known, err := d.Position(ctx, next.Origin)
	c, next.Next = chunk{}, at.Next+1
	if err == nil && known {
		err = json.Unmarshal([]byte(at.Plan), &c)
	}
	if err != nil {
		return nil, next, fmt.Errorf("read the replay marks of %s/%d: %w", m.topic.Name, m.number, err)
	}
	return c, next, nil
}

// add notes a mark for save.
func (m *marks) add(offset int64, to metadata.TopicID) {
	n := offset / chunkOffsets
	m.added[n] = append(m.added[n], mark{offset % chunkOffsets, to})
}

// save makes the added marks durable.
func (m *marks) save(ctx context.Context) error {
	for n, added := range m.added {
		for attempt, saved := 0, false; !saved; attempt++ {
			if attempt == maxMarkAttempts {
				return errcode.New(errcode.Overloaded, "too many concurrent replays")
			}
			var err error
			if saved, err = m.swap(ctx, n, added); err != nil {
				return err
			}
		}
	}
	return nil
}

// swap adds marks to a chunk. It returns false if it lost a race with another change.
func (m *marks) swap(ctx context.Context, n int64, added []mark) (bool, error) {
	c, next, err := m.load(ctx, n)
	if err != nil {
		return false, err
	}
	for _, a := range added {
		c.set(a.to, a.bit)
	}
	image := m.Image()
	maps.DeleteFunc(c, func(id metadata.TopicID, _ []byte) bool {
		name, knew := destinationOf(image, id)
		return knew && name == ""
	})
	plan, err := json.Marshal(c)
	if err != nil {
		return false, err
	}
	next.Plan = string(plan)
	d, err := m.Find(m.topic, m.number)
	if err != nil {
		return false, err
	}
	if t := m.Table().Topics.Get(m.topic.Name); t != nil {
		d.Through = t.Write.Current().InboundVersion() // the entry has no records for that pipeline
	}
	done, err := d.Append(ctx, partition.Append{Positions: []partition.Position{next}})
	switch {
	case errcode.Is(err, errcode.VersionConflict):
		return false, errcode.New(errcode.RequestTimedOut, "%w", err)
	case err != nil || done.Duplicate:
		return false, err
	}
	return true, d.Sync(ctx)
}
