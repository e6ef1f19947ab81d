package metadata

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"

	"github.com/wasmill/wasmill/core/metadata/immutable"
)

// An image's bytes, little-endian:
//
//	offset  size  field
//	0       8     "wmillmd\n"
//	8       4     format version: the oldest that has all of its members
//	12      4     CRC-32C of the body
//	16      8     length of the body
//	24      n     body: one compact JSON object, its lists sorted
//
// The same state always has the same bytes.
const (
	snapshotMagic      = "wmillmd\n"
	snapshotVersion    = 1
	snapshotSecond     = 2  // with retired versions, or an agreed version
	snapshotThird      = 3  // with brokers, a derivation that is or was paused, or a candidate of a pipeline
	snapshotFourth     = 4  // from agreed version 7
	snapshotFifth      = 5  // with a broker that has been replaced
	snapshotSixth      = 6  // with a pipeline that applies, or applied, to all writes
	snapshotSeventh    = 7  // with a field of a derivation, view or assignment that needs WatermarkVersion
	snapshotEighth     = 8  // from TableVersion
	snapshotNinth      = 9  // from ConnectorVersion
	snapshotTenth      = 10 // from CustodyVersion
	snapshotEleventh   = 11 // from FlowVersion
	snapshotTwelfth    = 12 // from InputsVersion
	snapshotThirteenth = 13 // from WindowsVersion
	snapshotFourteenth = 14 // from DeliveryVersion
	snapshotFifteenth  = 15 // from ServicesVersion
	snapshotSixteenth  = 16 // from MaintenanceVersion
	snapshotNewest     = 17 // from DefaultsVersion
	snapshotHeader     = 24
)

// MaxImageBytes bounds what a restore will read into memory.
const MaxImageBytes = 1 << 30

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// ErrSnapshotCorrupt is wrapped by DecodeImage's error when the bytes are damaged.
var ErrSnapshotCorrupt = errors.New("metadata snapshot is damaged")

// ErrSnapshotVersion is wrapped by DecodeImage's error when a newer version of the broker wrote the
// bytes.
var ErrSnapshotVersion = errors.New("metadata snapshot has an unknown format version")

// body is the JSON of an image. Members are only ever added, with a new snapshotVersion.
type body struct {
	Version          uint64            `json:"version"`
	ClusterID        string            `json:"cluster_id"`
	NextTopicID      TopicID           `json:"next_topic_id"`
	NextDerivationID uint64            `json:"next_derivation_id"`
	NextProducerID   int64             `json:"next_producer_id"`
	Counters         map[string]uint64 `json:"counters"` // encoding/json sorts keys
	Topics           []*Topic          `json:"topics"`
	Modules          []*Module         `json:"modules"` // by name, then version
	Pipelines        []*Pipeline       `json:"pipelines"`
	Views            []*View           `json:"views"`
	Derivations      []*Derivation     `json:"derivations"`

	// Members of version 2.
	RetiredPipelines map[string][]Revision `json:"retired_pipelines,omitempty"` // by topic
	AgreedVersion    int                   `json:"agreed_version,omitempty"`
	FirstProducerID  int64                 `json:"first_producer_id,omitempty"` // 0: they begin at 0, in every cluster
	OldProducerIDs   int64                 `json:"old_producer_ids,omitempty"`  // how many had begun at 0 before

	// Members of version 3, as are the assignments of topics, pauses of derivations, and candidates of pipelines.
	Brokers     []*Broker `json:"brokers,omitempty"`
	FirstBroker string    `json:"first_broker,omitempty"`

	// Member of version 4, as are the routes and secrets of stages.
	Access *accessBody `json:"access,omitempty"`

	// Members of version 9.
	Connectors      []*Connector `json:"connectors,omitempty"`
	LastConnectorID uint64       `json:"last_connector_id,omitempty"`

	// Members of version 11, as are the holds of topics, derivations and connectors.
	Deployment *Deployment   `json:"deployment,omitempty"`
	History    *StageHistory `json:"stage_history,omitempty"`
}

// snapshotSteps lists, newest first, the snapshot formats that follow from the agreed version alone.
var snapshotSteps = []struct {
	agreed   int
	snapshot uint32
}{
	{DefaultsVersion, snapshotNewest},
	{MaintenanceVersion, snapshotSixteenth},
	{ServicesVersion, snapshotFifteenth},
	{DeliveryVersion, snapshotFourteenth},
	{WindowsVersion, snapshotThirteenth},
	{InputsVersion, snapshotTwelfth},
	{FlowVersion, snapshotEleventh},
	{CustodyVersion, snapshotTenth},
	{ConnectorVersion, snapshotNinth},
	{TableVersion, snapshotEighth},
}

// version is the oldest format that has all of the body.
func (b *body) version() uint32 {
	for _, step := range snapshotSteps {
		if b.AgreedVersion >= step.agreed {
			return step.snapshot
		}
	}
	recreated := func(v *View) bool { return v != nil && v.FirstVersion != 0 }
	if slices.ContainsFunc(b.Derivations, needsWatermarkVersion) || slices.ContainsFunc(b.Views, recreated) ||
		slices.ContainsFunc(b.Topics, hasFounding) {
		return snapshotSeventh
	}
	if b.hasAllWrites() {
		return snapshotSixth
	}
	if slices.ContainsFunc(b.Brokers, func(m *Broker) bool { return m != nil && m.Generation != 0 }) {
		return snapshotFifth
	}
	if b.Access != nil || b.AgreedVersion >= SecurityVersion {
		return snapshotFourth
	}
	if b.third() {
		return snapshotThird
	}
	second := func(d *Derivation) bool { return d != nil && (len(d.Retired) > 0 || d.SourcePartitions != 0) }
	if b.AgreedVersion != 0 || b.FirstProducerID != 0 || b.OldProducerIDs != 0 || len(b.RetiredPipelines) > 0 || slices.ContainsFunc(b.Derivations, second) {
		return snapshotSecond
	}
	return snapshotVersion
}

func needsWatermarkVersion(d *Derivation) bool {
	return d != nil && (d.IdleTimeoutMS != 0 || d.FirstID != 0 || len(d.Removed) > 0 || pausesOrIdentifies(d.Stages) ||
		slices.ContainsFunc(d.Retired, func(r Revision) bool { return pausesOrIdentifies(r.Stages) }))
}

func (b *body) hasAllWrites() bool {
	for _, list := range b.RetiredPipelines {
		if slices.ContainsFunc(list, func(r Revision) bool { return r.AllWrites }) {
			return true
		}
	}
	return slices.ContainsFunc(b.Pipelines, func(p *Pipeline) bool { return p != nil && p.AllWrites })
}

// third reports whether there is anything of the third version.
func (b *body) third() bool {
	assigned := func(t *Topic) bool { return t != nil && len(t.Assignments) > 0 }
	paused := func(d *Derivation) bool { return d != nil && (d.Paused || d.Resumed != 0) }
	tried := func(p *Pipeline) bool { return p != nil && p.Candidate != nil }
	for _, list := range b.RetiredPipelines {
		if slices.ContainsFunc(list, func(r Revision) bool { return r.Candidate != nil }) {
			return true
		}
	}
	return len(b.Brokers) > 0 || b.FirstBroker != "" || slices.ContainsFunc(b.Topics, assigned) ||
		slices.ContainsFunc(b.Derivations, paused) || slices.ContainsFunc(b.Pipelines, tried)
}

// Encode is the image's bytes. The caller owns them.
func (i *Image) Encode() ([]byte, error) {
	b := body{
		Version:          i.version,
		ClusterID:        i.clusterID,
		NextTopicID:      i.nextTopic,
		NextDerivationID: i.nextDerived,
		NextProducerID:   i.producerIDs.next,
		Counters:         maps.Collect(i.counters.All()),
		Topics:           i.Topics(),
		Modules:          []*Module{},
		Pipelines:        i.Pipelines(),
		Views:            i.Views(),
		Derivations:      i.Derivations(),
		RetiredPipelines: maps.Collect(i.retired.All()),
		AgreedVersion:    i.agreed,
		FirstProducerID:  i.producerIDs.first,
		OldProducerIDs:   i.producerIDs.old,
		Brokers:          i.Brokers(),
		FirstBroker:      i.firstBroker,
		Access:           i.Access().body(),
		Connectors:       Connectors{i}.List(),
		LastConnectorID:  i.lastConnector,
		Deployment:       i.deployment,
		History:          i.history,
	}
	for _, versions := range sorted(i.modules) {
		b.Modules = append(b.Modules, versions...)
	}
	data, err := marshal(b)
	if err != nil {
		return nil, fmt.Errorf("encode metadata image %d: %w", i.version, err)
	}
	out := make([]byte, snapshotHeader, snapshotHeader+len(data))
	copy(out, snapshotMagic)
	binary.LittleEndian.PutUint32(out[8:], b.version())
	binary.LittleEndian.PutUint32(out[12:], crc32.Checksum(data, castagnoli))
	binary.LittleEndian.PutUint64(out[16:], uint64(len(data)))
	return append(out, data...), nil
}

// DecodeImage reads what Encode wrote. The error wraps ErrSnapshotCorrupt or ErrSnapshotVersion.
func DecodeImage(data []byte) (*Image, error) {
	if len(data) < snapshotHeader || string(data[:8]) != snapshotMagic {
		return nil, fmt.Errorf("decode metadata image of %d bytes: %w: invalid header", len(data), ErrSnapshotCorrupt)
	}
	version := binary.LittleEndian.Uint32(data[8:])
	if version < snapshotVersion || version > snapshotNewest {
		return nil, fmt.Errorf("decode metadata image: %w: %d, this broker reads %d to %d; start the version that wrote it",
			ErrSnapshotVersion, version, snapshotVersion, snapshotNewest)
	}
	raw := data[snapshotHeader:]
	if n := binary.LittleEndian.Uint64(data[16:]); n != uint64(len(raw)) {
		return nil, fmt.Errorf("decode metadata image: %w: its header says %d bytes, there are %d", ErrSnapshotCorrupt, n, len(raw))
	}
	if want, got := binary.LittleEndian.Uint32(data[12:]), crc32.Checksum(raw, castagnoli); want != got {
		return nil, fmt.Errorf("decode metadata image: %w: checksum is %08x, not %08x", ErrSnapshotCorrupt, got, want)
	}
	var b body
	if err := strict(raw, &b); err != nil {
		return nil, fmt.Errorf("decode metadata image: %w: %w", ErrSnapshotCorrupt, err)
	}
	if v := b.version(); v != version {
		return nil, fmt.Errorf("decode metadata image: %w: its header says version %d, its members are of %d", ErrSnapshotCorrupt, version, v)
	}
	if b.AgreedVersion > KnownVersion {
		return nil, fmt.Errorf("decode metadata image: %w: the brokers have agreed on version %d of the cluster, "+
			"this broker supports up to %d: start a broker that supports it, or restore an earlier backup", ErrSnapshotVersion, b.AgreedVersion, KnownVersion)
	}
	image, err := b.image()
	if err != nil {
		return nil, fmt.Errorf("decode metadata image: %w: %w", ErrSnapshotCorrupt, err)
	}
	return image, nil
}

// image builds the tables. It refuses a body that no sequence of commands can have produced.
func (b *body) image() (*Image, error) {
	i := NewImage()
	if b.AgreedVersion < 0 {
		return nil, fmt.Errorf("version %d of the cluster is agreed on", b.AgreedVersion)
	}
	i.version, i.clusterID, i.agreed = b.Version, b.ClusterID, b.AgreedVersion
	i.nextTopic, i.nextDerived = b.NextTopicID, b.NextDerivationID
	i.producerIDs = producerIDs{old: b.OldProducerIDs, first: b.FirstProducerID, next: b.NextProducerID}
	i.counters, i.deployment, i.history = immutable.Of(b.Counters), b.Deployment, b.History
	return i, errors.Join(b.fillBrokers(i), b.fillTopics(i), b.fillModules(i), b.fillPipelines(i), b.fillDerivations(i),
		b.fillConnectors(i), b.Access.fill(changeAccess(i)), i.compactConfigs())
}

func (b *body) fillBrokers(i *Image) error {
	brokers := map[string]*Broker{}
	for n, broker := range b.Brokers {
		if broker == nil || broker.ID == "" || brokers[broker.ID] != nil {
			return fmt.Errorf("broker %d of the list has no id, or appears twice", n)
		}
		brokers[broker.ID] = broker
	}
	if len(brokers) > 0 && b.FirstBroker == "" {
		return errors.New("there are brokers, and none was the first")
	}
	i.brokers, i.firstBroker = immutable.Of(brokers), b.FirstBroker
	return nil
}

// fillTopics takes over topics and views, which share their names.
func (b *body) fillTopics(i *Image) error {
	topics, byID, views, names := map[string]*Topic{}, map[TopicID]*Topic{}, map[string]*View{}, map[string]string{}
	for n, t := range b.Topics {
		if t == nil || topics[t.Name] != nil || byID[t.ID] != nil || t.ID >= i.nextTopic {
			return fmt.Errorf("topic %d of the list appears twice or out of bounds", n)
		}
		if t.Config == nil {
			t.Config = map[string]string{}
		}
		if err := i.adoptAssignments(t); err != nil {
			return err
		}
		i.partitions += int64(t.Partitions)
		topics[t.Name], byID[t.ID], names[collisionKey(t.Name)] = t, t, t.Name
	}
	for n, v := range b.Views {
		if v == nil || views[v.Name] != nil {
			return fmt.Errorf("view %d of the list appears twice", n)
		}
		views[v.Name], names[collisionKey(v.Name)] = v, v.Name
	}
	if len(names) != len(topics)+len(views) {
		return errors.New("names of topics and views collide")
	}
	i.topics, i.topicsByID, i.views, i.names = immutable.Of(topics), immutable.Of(byID), immutable.Of(views), immutable.Of(names)
	return nil
}

func (b *body) fillModules(i *Image) error {
	modules := map[string][]*Module{}
	for n, m := range b.Modules {
		if m == nil {
			return fmt.Errorf("module %d of the list is null", n)
		}
		versions := modules[m.Name]
		if m.Version < 1 || len(versions) > 0 && versions[len(versions)-1].Version >= m.Version {
			return fmt.Errorf("module %d of the list is out of order", n)
		}
		modules[m.Name] = append(versions, m)
	}
	i.modules = immutable.Of(modules)
	return nil
}

func (b *body) fillPipelines(i *Image) error {
	pipelines := map[string]*Pipeline{}
	for n, p := range b.Pipelines {
		if p == nil || pipelines[p.Topic] != nil {
			return fmt.Errorf("pipeline %d of the list appears twice", n)
		}
		pipelines[p.Topic] = p
	}
	for topic, list := range b.RetiredPipelines {
		if i.topics.Get(topic) == nil || len(list) == 0 {
			return fmt.Errorf("versions of the pipeline of topic %q, which does not exist", topic)
		}
	}
	i.pipelines, i.retired = immutable.Of(pipelines), immutable.Of(b.RetiredPipelines)
	return nil
}

func (b *body) fillDerivations(i *Image) error {
	derivations, byID := map[string]*Derivation{}, map[uint64]*Derivation{}
	for n, d := range b.Derivations {
		if d == nil || derivations[d.Name] != nil {
			return fmt.Errorf("derivation %d of the list appears twice", n)
		}
		if d.SourcePartitions < 0 {
			return fmt.Errorf("derivation %d of the list had a source of %d partitions", n, d.SourcePartitions)
		}
		if !i.validShuffle(d) || !i.validRebuild(d) {
			return fmt.Errorf("derivation %d of the list has an invalid repartitioning or rebuild", n)
		}
		derivations[d.Name] = d
		for _, step := range d.runningSteps() {
			byID[step.ID] = step
		}
	}
	i.derivations, i.derivedByID = immutable.Of(derivations), immutable.Of(byID)
	return nil
}

// compactConfigs removes insignificant space from stage configurations, as ResolveStages does.
func (i *Image) compactConfigs() error {
	for _, u := range i.users(func(user) bool { return true }) {
		if err := compactStages(u.label(), u.stages); err != nil {
			return err
		}
	}
	for topic, list := range i.retired.All() {
		for _, r := range list {
			label := fmt.Sprintf("version %d of the pipeline of topic %s", r.Version, topic)
			if err := compactStages(label, r.Stages); err != nil {
				return err
			}
			if r.Candidate != nil {
				if err := compactStages(label+", candidate", r.Candidate.Stages); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func compactStages(label string, stages []Stage) error {
	for n := range stages {
		if len(stages[n].Config) == 0 {
			continue
		}
		var buf bytes.Buffer
		if err := json.Compact(&buf, stages[n].Config); err != nil {
			return fmt.Errorf("%s: stage %d: %w", label, n, err)
		}
		stages[n].Config = buf.Bytes()
	}
	return nil
}
