// Package derivestate manages the changelog topics of stateful derivations and the answer logs of those that read lookup
// tables. It also reads state at any broker.
package derivestate

import (
	"bytes"
	"context"
	"log/slog"
	"strconv"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/admin"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/cluster/placement"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/derive"
	"github.com/wasmill/wasmill/core/stream/statestore"
)

const (
	fetchBytes    = 1 << 20
	maintainEvery = time.Second
)

// Changelogs implements derive.Changelogs. A changelog is named after its derivation's id, so a reset starts a new one.
type Changelogs struct {
	Topics *admin.Topics
	Reader *fetch.Reader
	Logger *slog.Logger
}

func topicOf(id uint64) string { return catalog.StateTopicPrefix + strconv.FormatUint(id, 10) }

// Exists implements derive.Changelogs.
func (c *Changelogs) Exists(id uint64) bool { return c.Topics.Meta.Image().Topic(topicOf(id)) != nil }

// Create implements derive.Changelogs. The tasks of all partitions call it at about the same time.
func (c *Changelogs) Create(ctx context.Context, d *metadata.Derivation, number int32) error {
	config := map[string]string{"cleanup.policy": "compact", "delete.retention.ms": "3600000", "segment.bytes": "16777216"}
	return c.create(ctx, topicOf(d.StateID()), config, d, number)
}

func (c *Changelogs) create(ctx context.Context, name string, config map[string]string, d *metadata.Derivation, number int32) error {
	image := c.Topics.Meta.Image()
	if _, err := c.Topics.Writer.Changelog(name, number); err == nil {
		return nil
	}
	source, log := image.Topic(d.Topic), image.Topic(name)
	var err error
	switch {
	case source == nil || image.DerivationByID(d.ID) == nil:
		return errcode.New(errcode.UnknownDerivation, "derivation %s was deleted or replayed", d.Name)
	case log == nil:
		err = c.Topics.Create(ctx, api.TopicSpec{
			Name: name, Partitions: source.Partitions, Replication: c.replication(image, source.Replication), Config: config,
		})
	case log.Partitions <= number:
		replicas := placement.Places(image, c.Topics.Directory.Unavailable(), log, source.Partitions-log.Partitions, log.Replication)
		_, err = c.Topics.Changes.Serve(ctx, metadata.AlterTopic{Name: name, Partitions: source.Partitions, Replicas: replicas}, name)
	}
	if err != nil && !errcode.Is(err, errcode.TopicAlreadyExists) {
		return err
	}
	_, err = c.Topics.Changes.Reconciler.Reconcile(ctx) // another task may have made the change
	return err
}

// replication follows the source, as far as brokers are available.
func (c *Changelogs) replication(image *metadata.Image, ofSource int16) int16 {
	return min(max(ofSource, int16(c.Topics.MinReplication)), admin.Accepting(image))
}

// Open implements derive.Changelogs.
func (c *Changelogs) Open(id uint64, number int32) (derive.Destination, statestore.Fetch, error) {
	return c.open(topicOf(id), number)
}

func (c *Changelogs) open(name string, number int32) (derive.AnswerLog, statestore.Fetch, error) {
	d, err := c.Topics.Writer.Changelog(name, number)
	if err != nil {
		return nil, nil, err
	}
	return d, func(ctx context.Context, offset int64) ([]byte, int64, error) {
		resp, err := c.Reader.FetchUncounted(ctx, fetch.FetchRequest{
			Partitions: []fetch.FetchPartition{{Topic: name, Partition: number, Offset: offset, MaxBytes: fetchBytes}},
		})
		if err != nil {
			return nil, 0, err
		}
		defer resp.Release()
		p := resp.Partitions[0]
		switch {
		case offset == 0 && p.LogStartOffset > 0: // the first records were compacted or deleted
			return nil, p.LogStartOffset, nil
		case p.Err != nil:
			return nil, 0, p.Err
		}
		return bytes.Clone(p.Batches), p.NextOffset, nil
	}, nil
}

// Run deletes the internal topics of deleted and reset derivations, and adjusts the replication factors and
// deadlines of the others, until ctx ends. Only the leader of the metadata acts.
func (c *Changelogs) Run(ctx context.Context) {
	tick := time.NewTicker(maintainEvery)
	defer tick.Stop()
	for done := (*metadata.Image)(nil); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if image := c.Topics.Meta.Image(); image != done && c.Topics.Meta.Leader() == c.Topics.ID && c.maintain(ctx, image) {
			done = image
		}
	}
}

func (c *Changelogs) maintain(ctx context.Context, image *metadata.Image) (complete bool) {
	complete = true
	for _, log := range image.Topics() {
		command := c.change(image, log)
		if command == nil {
			continue
		}
		if _, err := c.Topics.Changes.Propose(ctx, command); err != nil && ctx.Err() == nil {
			c.Logger.Warn("cannot maintain the changelog of a derivation; retrying", "topic", log.Name, "error", err)
			complete = false
		}
	}
	return complete
}

// change returns the command that a topic needs, or nil.
func (c *Changelogs) change(image *metadata.Image, log *metadata.Topic) metadata.Command {
	id, internal := ownerID(log.Name)
	if !internal || !image.KnewDerivation(id) {
		return nil
	}
	d := image.DerivationByID(id)
	if d == nil {
		return metadata.DeleteTopic{Name: log.Name}
	}
	if wanted := c.replication(image, d.Declared().Replication(image)); wanted > 0 && wanted != log.Replication {
		return metadata.AlterTopic{Name: log.Name, Replication: wanted}
	}
	if wanted := inheritedDeadline(image, d); wanted != log.Deadline() {
		return metadata.SetDeadline(log.Name, wanted)
	}
	return nil
}
