package metadata

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/metadata/immutable"
)

// Image is one state of the cluster's metadata. It never changes, so it needs no lock; what its
// methods point to belongs to it and must not be modified. Lists are sorted by name.
type Image struct {
	version     uint64 // counts the commands that changed something
	agreed      int    // 0 until something is agreed on; see AgreedVersion
	clusterID   string
	brokers     immutable.Map[string, *Broker] // by id
	firstBroker string                         // id of the first that was registered; topics without assignments are there
	nextTopic   TopicID
	nextDerived uint64
	producerIDs producerIDs
	topics      immutable.Map[string, *Topic]
	topicsByID  immutable.Map[TopicID, *Topic]
	partitions  int64                             // of all topics
	names       immutable.Map[string, string]     // of topics and views, by collision key
	modules     immutable.Map[string, []*Module]  // ascending versions; never an empty list
	pipelines   immutable.Map[string, *Pipeline]  // by topic
	retired     immutable.Map[string, []Revision] // versions of write pipelines that were replaced, by topic, oldest first
	views       immutable.Map[string, *View]
	derivations immutable.Map[string, *Derivation]
	derivedByID immutable.Map[uint64, *Derivation]

	connectors     immutable.Map[string, *Connector] // by counterKey
	connectorsByID immutable.Map[uint64, *Connector]
	lastConnector  uint64 // the highest id that was issued

	deployment *Deployment   // nil unless a client has the lease
	history    *StageHistory // nil if it is empty

	// counters remember the last version of every module, pipeline, view, derivation and connector name, also of
	// removed ones, so that a name and a version are never used again. Keys: see counterKey.
	counters immutable.Map[string, uint64]
	access   *Access // a pointer keeps Image comparable; see changeAccess
}

// NewImage is the state before the first command.
func NewImage() *Image { return &Image{nextTopic: 1, nextDerived: 1, access: &Access{}} }

// Version counts the commands that changed something: a later state has a higher one.
func (i *Image) Version() uint64 { return i.version }

// ClusterID is empty until SetClusterInfo was applied.
func (i *Image) ClusterID() string { return i.clusterID }

// Brokers is every broker that is registered, by id. A broker that has always been alone is not.
func (i *Image) Brokers() []*Broker { return sorted(i.brokers) }

// Broker is the broker with this id, or nil.
func (i *Image) Broker(id string) *Broker { return i.brokers.Get(id) }

// Topic is the topic of this name, or nil.
func (i *Image) Topic(name string) *Topic { return i.topics.Get(name) }

// TopicByID is the topic with this id, or nil.
func (i *Image) TopicByID(id TopicID) *Topic { return i.topicsByID.Get(id) }

// Knew reports whether a topic with this id was ever created.
func (i *Image) Knew(id TopicID) bool { return id < i.nextTopic }

// Missed reports whether topics were made and deleted again since an older image.
func (i *Image) Missed(since *Image) bool {
	for id := since.nextTopic; id < i.nextTopic; id++ {
		if i.TopicByID(id) == nil {
			return true
		}
	}
	return false
}

// Topics is every topic.
func (i *Image) Topics() []*Topic { return sorted(i.topics) }

// Partitions is how many partitions all topics have together.
func (i *Image) Partitions() int64 { return i.partitions }

// Module is a version of a module, or nil. Version 0 means the newest.
func (i *Image) Module(name string, version int) *Module {
	versions := i.modules.Get(name)
	if len(versions) == 0 {
		return nil
	}
	if version == 0 {
		return versions[len(versions)-1]
	}
	at, found := slices.BinarySearchFunc(versions, version, func(m *Module, v int) int { return cmp.Compare(m.Version, v) })
	if !found {
		return nil
	}
	return versions[at]
}

// Modules is the newest version of every module.
func (i *Image) Modules() []*Module {
	var newest []*Module
	for _, versions := range sorted(i.modules) {
		newest = append(newest, versions[len(versions)-1])
	}
	return newest
}

// ModuleVersions is every version of a module, oldest first; empty when there is no such module.
func (i *Image) ModuleVersions(name string) []*Module { return slices.Clone(i.modules.Get(name)) }

// HasHash reports whether any module version has these bytes (lower-case hex of their SHA-256).
func (i *Image) HasHash(sha256 string) bool {
	for _, versions := range i.modules.All() {
		if slices.ContainsFunc(versions, func(m *Module) bool { return m.SHA256 == sha256 }) {
			return true
		}
	}
	return false
}

// Pipeline is a topic's write pipeline, or nil.
func (i *Image) Pipeline(topic string) *Pipeline { return i.pipelines.Get(topic) }

// Pipelines is every write pipeline.
func (i *Image) Pipelines() []*Pipeline { return sorted(i.pipelines) }

// RetiredPipeline is a version of a topic's write pipeline that was replaced, or nil when it is not kept. Its
// modules may be gone.
func (i *Image) RetiredPipeline(topic string, version uint64) *Revision {
	return revision(i.retired.Get(topic), version)
}

// RetiredPipelines are the versions of a topic's write pipeline that were replaced and are kept, oldest first.
func (i *Image) RetiredPipelines(topic string) []Revision { return i.retired.Get(topic) }

// RetiredVersion is a version of the derivation that was replaced, or nil when it is not kept.
func (d *Derivation) RetiredVersion(version uint64) *Revision { return revision(d.Retired, version) }

func revision(list []Revision, version uint64) *Revision {
	for n := range list {
		if list[n].Version == version {
			return &list[n]
		}
	}
	return nil
}

// View is the view of this name, or nil.
func (i *Image) View(name string) *View { return i.views.Get(name) }

// Views is every view.
func (i *Image) Views() []*View { return sorted(i.views) }

// KnewDerivation reports whether a derivation with this id was ever created.
func (i *Image) KnewDerivation(id uint64) bool { return id < i.nextDerived }

// Derivation is the derivation of this name, or nil.
func (i *Image) Derivation(name string) *Derivation { return i.derivations.Get(name) }

// DerivationByID is the derivation with this id, or nil. Of a repartitioned derivation, it is the step with the id.
func (i *Image) DerivationByID(id uint64) *Derivation { return i.derivedByID.Get(id) }

// Derivations is every derivation.
func (i *Image) Derivations() []*Derivation { return sorted(i.derivations) }

// Derived reports whether a derivation reads from one of the topics that match, without listing all of them.
func (i *Image) Derived(match func(topic string) bool) bool {
	for _, d := range i.derivations.All() {
		if slices.ContainsFunc(d.Sources(), match) || match(d.Latest().Topic) || d.Shuffle != nil && match(d.Shuffle.Topic()) ||
			d.Latest().Shuffle != nil && match(d.Latest().Shuffle.Topic()) {
			return true
		}
	}
	return false
}

// user is something with stages: a pipeline, a view or a derivation.
type user struct {
	kind   userKind
	name   string
	stages []Stage
	topics []string // that it reads from and writes to, besides dead letters
	// version is that of a replaced version of a derivation, which is being finished; else 0.
	version uint64
}

type userKind int

const (
	pipelineUser userKind = iota
	viewUser
	derivationUser
	candidateUser
)

// label is such as "view orders-clean".
func (u user) label() string {
	switch {
	case u.kind == pipelineUser:
		return "pipeline of topic " + u.name
	case u.kind == candidateUser:
		return "candidate of the pipeline of topic " + u.name
	case u.kind == viewUser:
		return "view " + u.name
	case u.version != 0:
		return fmt.Sprintf("version %d of derivation %s, which is being finished", u.version, u.name)
	}
	return "derivation " + u.name
}

// usesTopic reports whether it names a topic.
func (u user) usesTopic(topic string) bool {
	return slices.Contains(u.topics, topic) || u.readsTable(topic) ||
		slices.ContainsFunc(u.stages, func(s Stage) bool { return s.DeadLetterTopic == topic })
}

// users lists what has stages and matches, in an order that depends on names alone.
func (i *Image) users(match func(user) bool) []user {
	var found []user
	add := func(u user) {
		if match(u) {
			found = append(found, u)
		}
	}
	for _, p := range i.pipelines.All() {
		add(user{kind: pipelineUser, name: p.Topic, stages: p.Stages, topics: []string{p.Topic}})
		if p.Candidate != nil {
			add(user{kind: candidateUser, name: p.Topic, stages: p.Candidate.Stages, topics: []string{p.Topic}})
		}
	}
	for _, v := range i.views.All() {
		add(user{kind: viewUser, name: v.Name, stages: v.Stages, topics: []string{v.Topic}})
	}
	for _, d := range i.derivations.All() {
		own := user{kind: derivationUser, name: d.Name, stages: d.Stages, topics: append(d.Sources(), d.Output)}
		if r := d.Rebuild; r != nil {
			own.stages = slices.Concat(d.Stages, r.Copy.Stages)
			for _, s := range r.Copy.StandIns {
				own.topics = append(own.topics, s.Topic)
			}
		}
		add(own)
		for _, r := range d.Retired {
			add(user{kind: derivationUser, name: d.Name, stages: r.Stages, version: r.Version})
		}
	}
	slices.SortFunc(found, func(a, b user) int {
		return cmp.Or(cmp.Compare(a.kind, b.kind), strings.Compare(a.name, b.name), cmp.Compare(a.version, b.version))
	})
	return found
}

func labelsOf(users []user) []string {
	var labels []string
	for n := range users {
		labels = append(labels, users[n].label())
	}
	return labels
}

// moduleUsers names what uses a version of a module; version 0 stands for all of them.
func (i *Image) moduleUsers(name string, version int) []string {
	return labelsOf(i.users(func(u user) bool {
		return slices.ContainsFunc(u.stages, func(s Stage) bool { return s.Module == name && (version == 0 || s.Version == version) })
	}))
}

// topicUsers names what depends on a topic. Its own pipeline does not count, as it is removed with it.
func (i *Image) topicUsers(topic string) []string {
	return append(labelsOf(i.users(func(u user) bool {
		return u.usesTopic(topic) && !((u.kind == pipelineUser || u.kind == candidateUser) && u.name == topic)
	})), Connectors{i}.using(topic)...)
}

// The kinds of things whose versions are counted.
const (
	countModule     = "module"
	countPipeline   = "pipeline"
	countView       = "view"
	countDerivation = "derivation"
)

func counterKey(kind, name string) string { return kind + "/" + name }

// count takes the next version of a name.
func (i *Image) count(kind, name string) uint64 {
	next := Lineage{i}.lastVersion(kind, name) + 1
	i.counters = i.counters.With(counterKey(kind, name), next)
	return next
}

// sorted lists a table's values in the order of their names.
func sorted[V any](m immutable.Map[string, V]) []V {
	names := make([]string, 0, m.Len())
	for name := range m.All() {
		names = append(names, name)
	}
	slices.Sort(names)
	list := make([]V, len(names))
	for n, name := range names {
		list[n] = m.Get(name)
	}
	return list
}
