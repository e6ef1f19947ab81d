package resource

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/schema"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// Topic settings.
const (
	KeySubject   = "key.schema.subject"
	ValueSubject = "value.schema.subject"
	minInSync    = "min.insync.replicas"
)

// closedSubject makes a topic refuse records. A topic is closed in this way while it lacks its pipeline, because no
// request changes both at once.
const closedSubject = schema.ClosedSubject

var internalTopic = regexp.MustCompile(`^__(consumer_groups$|work_queues$|transactions$|schema_registry$|derivation_state_)`)

// Topic is a topic and its settings.
type Topic struct {
	Name        string            `json:"name" manifest:"required"`
	Partitions  int32             `json:"partitions,omitempty" doc:"Default: 1 for a new topic; otherwise unchanged."`
	Replication int16             `json:"replication,omitempty" doc:"Default: the cluster's for a new topic; otherwise unchanged."`
	Config      map[string]string `json:"config,omitempty" doc:"Topic settings. Omitted settings have their defaults."`

	hasPipeline  bool      // of a live topic
	link         string    // that fills a live topic
	promotedFrom uint64    // the id of the link that filled a live topic
	restoring    bool      // of a live topic
	awaited      *Pipeline // Put leaves the topic closed, and this pipeline opens it
}

func listTopics(ctx context.Context, c *Cluster) (list []Resource, err error) {
	topics, err := c.Topics(ctx)
	for _, t := range topics {
		list = append(list, &Topic{
			Name: t.Name, Partitions: t.Partitions, Replication: t.Replication, Config: t.Config, hasPipeline: t.PipelineVersion != 0,
			link: t.Link, promotedFrom: t.PromotedFrom, restoring: t.Restoring != "",
		})
	}
	return list, err
}

// Closed reports whether a live resource is a topic that an earlier run has closed.
func Closed(r Resource) bool {
	t, ok := r.(*Topic)
	return ok && t.Config[KeySubject] == closedSubject
}

// Restoring reports whether a live resource is a topic whose restore has not finished.
func Restoring(r Resource) bool {
	t, ok := r.(*Topic)
	return ok && t.restoring
}

// Key implements Resource.
func (t *Topic) Key() string { return t.Name }

// Load implements Resource.
func (t *Topic) Load(r *Report) {
	r.checkName("name", KindTopic, t.Name)
	if r.Entry.Has("partitions") && t.Partitions < 1 || t.Partitions > metadata.MaxPartitions {
		r.Problem("partitions", "partitions must be from 1 to %d, not %d", metadata.MaxPartitions, t.Partitions)
	}
	if r.Entry.Has("replication") && t.Replication < 1 {
		r.Problem("replication", "replication must be at least 1, not %d", t.Replication)
	}
	// A parse stops at the faults of one group of settings, so it is repeated without them.
	for config := maps.Clone(t.Config); ; {
		_, err := metadata.ParseExtendedConfig(config)
		if err == nil {
			return
		}
		faults, _ := errcode.From(err).Fields["faults"].([]metadata.ConfigFault)
		before := len(config)
		for _, f := range faults {
			r.Problem("config/"+f.Key, "%s = %q: %s", f.Key, f.Value, f.Reason)
			delete(config, f.Key)
		}
		if len(config) == before {
			return
		}
	}
}

// Needs implements Resource.
func (t *Topic) Needs() (needs []Need) {
	for _, key := range []string{KeySubject, ValueSubject} {
		if subject := t.Subject(key); subject != "" && subject != closedSubject {
			needs = append(needs, Need{Ref: Ref{KindSchema, subject}, Path: "config/" + key})
		}
	}
	return needs
}

// Subject returns the subject that KeySubject or ValueSubject requires, or "".
func (t *Topic) Subject(key string) string { return strings.TrimSpace(t.Config[key]) }

// settings returns the effective settings of a valid topic.
func (t *Topic) settings() metadata.TopicConfig {
	c, _ := metadata.ParseExtendedConfig(t.Config)
	return c
}

func (t *Topic) compacts() bool { return t.settings().Cleanup != metadata.CleanupDelete }

// extended reports whether the settings include some that the HTTP API of an earlier release accepts only together with a
// subject setting. Kafka clients create such topics. The API accepts all settings for a tiered topic.
func (t *Topic) extended() bool {
	_, err := metadata.ParseTopicConfig(t.Config)
	return err != nil && !t.settings().Tiering.Enabled
}

// Plan implements Resource.
func (t *Topic) Plan(ctx context.Context, p *Planning) error {
	if link := LinkOf(p.Live); link != "" {
		p.conflict("", "link %s fills topic %s and decides its settings; remove the entry until the topic is promoted", link, t.Name)
		return nil
	}
	live, _ := p.Live.(*Topic)
	if live == nil || !live.hasPipeline && Closed(live) {
		t.awaited, _ = p.Declared[Ref{KindPipeline, t.Name}].(*Pipeline)
	}
	if err := t.planReplication(ctx, p, cmp.Or(live, new(Topic)).Replication); err != nil {
		return err
	}
	if live == nil {
		t.planTiering(p, metadata.Tiering{})
		if p.require("create", "topic", t.Name); t.awaited != nil || t.createsClosed() {
			p.require("alter_configs", "topic", t.Name)
		}
		return p.checkSourceName(ctx, Ref{KindTopic, t.Name})
	}
	p.compare("partitions", live.Partitions, cmp.Or(t.Partitions, live.Partitions))
	p.compare("replication", live.Replication, cmp.Or(t.Replication, live.Replication))
	if len(p.Differences) > 0 {
		p.require("alter", "topic", t.Name)
	}
	if t.Partitions != 0 && t.Partitions < live.Partitions {
		p.conflict("partitions", "topic %s has %d partitions and cannot shrink to %d; keep %[2]d, or create another topic",
			t.Name, live.Partitions, t.Partitions)
	}
	if t.Partitions > live.Partitions || t.compacts() && !live.compacts() {
		t.planGrowth(ctx, p, live)
	}
	if !maps.Equal(live.Config, t.Config) {
		p.compare("config", merged(live.Config), merged(t.Config))
		p.require("alter_configs", "topic", t.Name)
		p.Losses = losses(live.settings(), t.settings())
		t.planTiering(p, live.settings().Tiering)
	}
	if !live.compacts() || t.compacts() {
		return nil
	}
	tables, err := p.Cluster.Client.Tables().List(ctx)
	if slices.ContainsFunc(tables, func(table client.Table) bool { return table.Name == t.Name }) {
		p.conflict("config/cleanup.policy", "topic %s is a table and must stay compacted; remove the stages that read it in an earlier apply", t.Name)
	}
	return err
}

// planGrowth asks the broker whether added partitions would split the state of a derivation, or the rows of a compacted
// topic. Any other failure, such as a missing permission or an older broker, is left to the change itself.
func (t *Topic) planGrowth(ctx context.Context, p *Planning, live *Topic) {
	const policy = "cleanup.policy"
	change := api.TopicChange{Partitions: max(t.Partitions, live.Partitions), ValidateOnly: true}
	if t.compacts() != live.compacts() {
		change.Config = map[string]*string{policy: new(cmp.Or(t.Config[policy], "delete"))}
	}
	_, err := p.Cluster.AlterTopic(ctx, t.Name, change)
	if refusal, ok := errors.AsType[*client.Error](err); ok && refusal.Code == errcode.InvalidPartitions {
		p.conflict("partitions", "%s", refusal.Detail)
	}
}

func (t *Topic) planReplication(ctx context.Context, p *Planning, current int16) error {
	_, setsMinimum := t.Config[minInSync]
	if (t.Replication == 0 || t.Replication == current) && !setsMinimum {
		return nil
	}
	brokers, err := p.Cluster.acceptingBrokers(ctx)
	if brokers <= 0 {
		return err
	}
	if t.Replication != current && int(t.Replication) > brokers {
		p.conflict("replication", "replication is %d, but the number of brokers that accept replicas is %d; lower it, or add brokers",
			t.Replication, brokers)
	}
	factor := int(cmp.Or(t.Replication, current, defaultReplication(brokers)))
	if majority := factor/2 + 1; setsMinimum && t.settings().MinInSync > majority {
		p.conflict("config/"+minInSync, "a write is acknowledged by %d of %d replicas; lower %s or raise replication",
			majority, factor, minInSync)
	}
	return nil
}

func defaultReplication(brokers int) int16 {
	if brokers < 3 {
		return 1
	}
	return 3
}

// losses lists the records that a change of settings makes eligible for deletion.
func losses(old, next metadata.TopicConfig) (found []string) {
	lowered := func(from, to int64) bool {
		return next.Cleanup != metadata.CleanupCompact && to != metadata.Unlimited &&
			(old.Cleanup == metadata.CleanupCompact || from == metadata.Unlimited || to < from)
	}
	if lowered(int64(old.Retention), int64(next.Retention)) {
		found = append(found, fmt.Sprintf("its records older than %v", next.Retention))
	}
	if lowered(old.RetentionBytes, next.RetentionBytes) {
		found = append(found, fmt.Sprintf("its records beyond %d bytes per partition", next.RetentionBytes))
	}
	if old.Cleanup == metadata.CleanupDelete && next.Cleanup != metadata.CleanupDelete {
		found = append(found, "all but the latest record of each key")
	}
	return found
}

// merged returns a new map with the entries of all maps. Later maps take precedence.
func merged(configs ...map[string]string) map[string]string {
	all := map[string]string{}
	for _, config := range configs {
		maps.Copy(all, config)
	}
	return all
}

// closed returns the settings with which the topic refuses records.
func (t *Topic) closed() map[string]string {
	config := merged(t.Config, map[string]string{KeySubject: closedSubject})
	// A stage that encodes for its destination reads the value subject when it is set.
	if t.awaited == nil || !t.awaited.Stages.encodeForDestination() {
		config[ValueSubject] = closedSubject
	}
	return config
}

// createsClosed reports whether only the subject settings of a closed topic make the API accept the other settings.
func (t *Topic) createsClosed() bool {
	return t.extended() && t.Config[KeySubject] == "" && t.Config[ValueSubject] == ""
}

// Put implements Resource.
func (t *Topic) Put(ctx context.Context, c *Cluster, live Resource) error {
	if c.Temporary {
		t = &Topic{Name: t.Name, Partitions: t.Partitions, Config: merged(t.Config)}
		delete(t.Config, minInSync)
		delete(t.Config, remoteStorage) // the broker has no tier store
	}
	config := t.Config
	if t.awaited != nil {
		config = t.closed()
	}
	if live != nil {
		return t.alter(ctx, c, live.(*Topic), config)
	}
	spec := api.TopicSpec{Name: t.Name, Partitions: t.Partitions, Replication: t.Replication, Config: config}
	twoSteps := t.awaited == nil && t.createsClosed()
	if twoSteps {
		spec.Config = t.closed()
	}
	if _, err := c.CreateTopic(ctx, spec); err != nil || !twoSteps {
		return err
	}
	return t.open(ctx, c)
}

// open replaces the settings of a closed topic.
func (t *Topic) open(ctx context.Context, c *Cluster) error {
	return t.alter(ctx, c, &Topic{Partitions: t.Partitions, Replication: t.Replication, Config: t.closed()}, t.Config)
}

// alter sends only the parts that change, because each needs its own permission.
func (t *Topic) alter(ctx context.Context, c *Cluster, live *Topic, config map[string]string) error {
	var change api.TopicChange
	if t.Partitions != live.Partitions {
		change.Partitions = t.Partitions
	}
	if t.Replication != live.Replication {
		change.Replication = t.Replication
	}
	if !maps.Equal(live.Config, config) {
		change.Config = map[string]*string{}
		if t.extended() {
			change.Config[KeySubject] = nil
		}
		for key := range live.Config {
			change.Config[key] = nil
		}
		for key, value := range config {
			change.Config[key] = &value
		}
	}
	if change.Config == nil && change.Partitions == 0 && change.Replication == 0 ||
		c.collects(api.DeploymentChange{Kind: KindTopic, Name: t.Name, Topic: &change}) {
		return nil
	}
	_, err := c.AlterTopic(ctx, t.Name, change)
	return err
}

// Close makes a live topic refuse records, so that none is stored between the deletions of its pipeline and itself.
func (t *Topic) Close(ctx context.Context, c *Cluster) error { return t.alter(ctx, c, t, t.closed()) }

// Delete implements Resource.
func (t *Topic) Delete(ctx context.Context, c *Cluster) error { return c.DeleteTopic(ctx, t.Name) }

// Export implements Exporter. It omits the default replication factor, so that the files fit a cluster of any size.
func (t *Topic) Export(ctx context.Context, e *Exporting) (bool, error) {
	brokers, err := e.Cluster.acceptingBrokers(ctx)
	if brokers > 0 && t.Replication == defaultReplication(brokers) {
		t.Replication = 0
	}
	if t.Config[KeySubject] == closedSubject {
		return false, fmt.Errorf("topic %s is closed because an apply was interrupted; repeat that apply first", t.Name)
	}
	return t.link == "", err
}
