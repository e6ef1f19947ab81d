package admin

import (
	"cmp"
	"context"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/consume/shareconfig"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

// configs answers the requests that describe and change settings.
type configs struct {
	*wire.Env
	topology *broker.Topology
	changes  broker.TopicAdmin
	shares   *broker.ShareService
}

type setting = kmsg.DescribeConfigsResponseResourceConfig

const (
	cleanupPolicy       = "cleanup.policy"
	advertisedListeners = "advertised.listeners"
	// flush is described only on request, and survives AlterConfigs: Kafka would refuse a copy of it.
	flush = "flush"
)

// brokerSynonyms are the broker settings from which Kafka takes the defaults of topics.
var brokerSynonyms = map[string]string{
	cleanupPolicy:                     "log.cleanup.policy",
	"compression.type":                "compression.type",
	"delete.retention.ms":             "log.cleaner.delete.retention.ms",
	"local.retention.bytes":           "log.local.retention.bytes",
	"local.retention.ms":              "log.local.retention.ms",
	"max.compaction.lag.ms":           "log.cleaner.max.compaction.lag.ms",
	"max.message.bytes":               "message.max.bytes",
	"message.timestamp.after.max.ms":  "log.message.timestamp.after.max.ms",
	"message.timestamp.before.max.ms": "log.message.timestamp.before.max.ms",
	"message.timestamp.type":          "log.message.timestamp.type",
	"min.cleanable.dirty.ratio":       "log.cleaner.min.cleanable.ratio",
	"min.compaction.lag.ms":           "log.cleaner.min.compaction.lag.ms",
	"min.insync.replicas":             "min.insync.replicas",
	"retention.bytes":                 "log.retention.bytes",
	"retention.ms":                    "log.retention.ms",
	"segment.bytes":                   "log.segment.bytes",
	"unclean.leader.election.enable":  "unclean.leader.election.enable",
}

func isList(key string) bool {
	return key == cleanupPolicy || key == advertisedListeners || strings.HasSuffix(key, ".throttled.replicas")
}

func splitList(value string) []string {
	return strings.FieldsFunc(value, func(r rune) bool { return r == ',' || r == ' ' })
}

// typeOf infers the type of a setting from its default.
func typeOf(key, preset string) kmsg.ConfigType {
	_, notNumber := strconv.ParseFloat(preset, 64)
	switch {
	case isList(key):
		return kmsg.ConfigTypeList
	case preset == "true", preset == "false":
		return kmsg.ConfigTypeBoolean
	case notNumber != nil:
		return kmsg.ConfigTypeString
	case strings.Contains(preset, "."):
		return kmsg.ConfigTypeDouble
	case strings.HasSuffix(key, ".ms"), strings.HasSuffix(key, "retention.bytes"), key == "flush.messages":
		return kmsg.ConfigTypeLong
	}
	return kmsg.ConfigTypeInt
}

// settings lists the wanted keys, or all for none, by name.
func settings(set, defaults map[string]string, wanted []string) (all []setting) {
	values := maps.Clone(defaults)
	maps.Copy(values, set)
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if (len(wanted) > 0 || key == flush) && !slices.Contains(wanted, key) {
			continue
		}
		s := setting{Name: key, Value: new(values[key]), ConfigType: typeOf(key, defaults[key])}
		synonym := func(name, value string, source kmsg.ConfigSource) {
			s.ConfigSynonyms = append(s.ConfigSynonyms,
				kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{Name: name, Value: &value, Source: source})
		}
		if value, ok := set[key]; ok {
			synonym(key, value, kmsg.ConfigSourceDynamicTopicConfig)
		}
		if value, ok := defaults[key]; ok {
			synonym(cmp.Or(brokerSynonyms[key], key), value, kmsg.ConfigSourceDefaultConfig)
		}
		s.Source = s.ConfigSynonyms[0].Source
		s.IsDefault = s.Source == kmsg.ConfigSourceDefaultConfig
		all = append(all, s)
	}
	return all
}

func topicSettings(set map[string]string, replication int16, wanted []string) []setting {
	return settings(set, broker.TopicDefaults(replication), wanted)
}

func (c configs) groupSettings(ctx context.Context, r kmsg.DescribeConfigsRequestResource) ([]setting, error) {
	set, err := c.shares.Settings(ctx, r.ResourceName)
	if err != nil {
		return nil, err
	}
	all := settings(set, shareconfig.Defaults(), r.ConfigNames)
	for i := range all {
		if s := &all[i]; !s.IsDefault {
			s.Source, s.ConfigSynonyms[0].Source = kmsg.ConfigSourceGroupConfig, kmsg.ConfigSourceGroupConfig
		}
	}
	return all, nil
}

func (c configs) describe(ctx context.Context, _ *wire.Request, q *kmsg.DescribeConfigsRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrDescribeConfigsResponse()
	unique, _ := counted(q.Resources, func(r kmsg.DescribeConfigsRequestResource) resource {
		return resource{r.ResourceType, r.ResourceName}
	})
	for _, r := range unique {
		all, readOnly, err := c.settingsOf(ctx, r)
		for i := range all {
			if all[i].ReadOnly = readOnly; !q.IncludeSynonyms {
				all[i].ConfigSynonyms = nil
			}
			if !q.IncludeDocumentation {
				all[i].Documentation = nil
			}
		}
		resp.Resources = append(resp.Resources, kmsg.DescribeConfigsResponseResource{
			ErrorCode: adminCodes.Of(err), ErrorMessage: wire.Message(err),
			ResourceType: r.ResourceType, ResourceName: r.ResourceName, Configs: all,
		})
	}
	return resp, nil
}

func (c configs) settingsOf(
	ctx context.Context, r kmsg.DescribeConfigsRequestResource,
) (all []setting, readOnly bool, err error) {
	if r.ResourceType == kmsg.ConfigResourceTypeTopic {
		t := c.topology.Lookup(ctx, r.ResourceName)[0]
		if t.Err != nil {
			return nil, false, t.Err
		}
		return topicSettings(t.Config, t.Replication, r.ConfigNames), t.View || t.Internal, nil
	}
	if r.ResourceType == kmsg.ConfigResourceTypeGroupConfig {
		all, err := c.groupSettings(ctx, r)
		return all, false, err
	}
	if r.ResourceType != kmsg.ConfigResourceTypeBroker {
		return nil, false, errcode.New(errcode.InvalidRequest, "only topics, groups and brokers have settings")
	}
	replication, err := c.changes.DefaultReplication(ctx)
	if err != nil || r.ResourceName == "" { // no dynamic defaults exist
		return nil, true, err
	}
	self := strconv.Itoa(int(c.topology.Self()))
	if r.ResourceName != self {
		return nil, true, errcode.New(errcode.InvalidRequest, "this is broker %s; ask broker %.20q itself", self,
			r.ResourceName)
	}
	values := map[string]string{
		"node.id": self, "broker.id": self, "delete.topic.enable": "true",
		"num.partitions":             strconv.Itoa(int(c.DefaultPartitions)),
		"default.replication.factor": strconv.Itoa(int(replication)),
		"auto.create.topics.enable":  strconv.FormatBool(c.AutoCreate),
	}
	node, err := c.topology.Own(ctx)
	if err != nil {
		return nil, true, err
	}
	caller, _ := broker.CallerOf(ctx)
	listener := strings.ToUpper(cmp.Or(caller.KafkaListener, "client"))
	values[advertisedListeners] = listener + "://" + net.JoinHostPort(node.Host, strconv.Itoa(int(node.Port)))
	docs := map[string]*string{advertisedListeners: new("The advertised address of the listener of this connection.")}
	for key, value := range broker.TopicDefaults(replication) {
		if name := brokerSynonyms[key]; name != "" {
			values[name], docs[name] = value, new("The default of the topic setting "+key+".")
		}
	}
	all = settings(nil, values, r.ConfigNames)
	for i := range all {
		s := &all[i]
		if s.Documentation = docs[s.Name]; s.Name == advertisedListeners {
			s.Source, s.IsDefault = kmsg.ConfigSourceStaticBrokerConfig, false
			s.ConfigSynonyms[0].Source = s.Source
		}
	}
	return all, true, nil
}

// resource is something with settings.
type resource struct {
	kind kmsg.ConfigResourceType
	name string
}

// edit is one change of a setting.
type edit = kmsg.IncrementalAlterConfigsRequestResourceConfig

func (c configs) alter(ctx context.Context, _ *wire.Request, q *kmsg.AlterConfigsRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrAlterConfigsResponse()
	key := func(r kmsg.AlterConfigsRequestResource) resource { return resource{r.ResourceType, r.ResourceName} }
	unique, counts := counted(q.Resources, key)
	for _, r := range unique {
		var edits []edit
		for _, s := range r.Configs {
			edits = append(edits, edit{Name: s.Name, Op: kmsg.IncrementalAlterConfigOpSet, Value: s.Value})
		}
		var err error = errRepeated
		if counts[key(r)] == 1 {
			err = c.apply(ctx, key(r), edits, true, q.ValidateOnly)
		}
		resp.Resources = append(resp.Resources, kmsg.AlterConfigsResponseResource{
			ErrorCode: adminCodes.Of(err), ErrorMessage: wire.Message(err), ResourceType: r.ResourceType,
			ResourceName: r.ResourceName,
		})
	}
	return resp, nil
}

func (c configs) alterIncrementally(
	ctx context.Context, _ *wire.Request, q *kmsg.IncrementalAlterConfigsRequest,
) (kmsg.Response, error) {
	resp := kmsg.NewPtrIncrementalAlterConfigsResponse()
	key := func(r kmsg.IncrementalAlterConfigsRequestResource) resource {
		return resource{r.ResourceType, r.ResourceName}
	}
	unique, counts := counted(q.Resources, key)
	for _, r := range unique {
		var err error = errRepeated
		if counts[key(r)] == 1 {
			err = c.apply(ctx, key(r), r.Configs, false, q.ValidateOnly)
		}
		resp.Resources = append(resp.Resources, kmsg.IncrementalAlterConfigsResponseResource{
			ErrorCode: adminCodes.Of(err), ErrorMessage: wire.Message(err), ResourceType: r.ResourceType,
			ResourceName: r.ResourceName,
		})
	}
	return resp, nil
}

// apply makes all edits or none. With replace, the keys that are not edited return to their defaults.
func (c configs) apply(ctx context.Context, r resource, edits []edit, replace, validateOnly bool) error {
	if r.kind == kmsg.ConfigResourceTypeGroupConfig {
		change, err := changeOf(edits, nil) // a group has no lists
		if err != nil {
			return err
		}
		return c.shares.Configure(ctx, r.name, broker.ShareChange{Values: change, Replace: replace, ValidateOnly: validateOnly})
	}
	if r.kind != kmsg.ConfigResourceTypeTopic {
		return errcode.New(errcode.InvalidRequest, "only the settings of topics and groups can be changed; configure brokers with flags")
	}
	t := c.topology.Lookup(ctx, r.name)[0]
	switch {
	case t.Err != nil:
		return t.Err
	case t.View:
		return errcode.New(errcode.ViewReadOnly, "%s is a view; its settings are read-only", r.name)
	}
	current := broker.TopicDefaults(t.Replication)
	maps.Copy(current, t.Config)
	change, err := changeOf(edits, current)
	if err != nil {
		return err
	}
	for key := range t.Config {
		if _, changed := change[key]; replace && !changed && key != flush {
			change[key] = nil
		}
	}
	return c.changes.Configure(ctx, r.name, change, validateOnly)
}

// changeOf returns the new value of each edited setting.
func changeOf(edits []edit, current map[string]string) (change map[string]*string, err error) {
	change = map[string]*string{}
	for _, e := range edits {
		if _, repeated := change[e.Name]; repeated {
			return nil, errcode.New(errcode.InvalidRequest, "setting %.100q is changed more than once", e.Name)
		}
		if change[e.Name], err = edited(e, current[e.Name]); err != nil {
			return nil, err
		}
	}
	return change, nil
}

// edited returns the new value of a setting, nil for its default.
func edited(e edit, current string) (*string, error) {
	switch {
	case e.Op == kmsg.IncrementalAlterConfigOpDelete:
		return nil, nil
	case e.Value == nil:
		return nil, errcode.New(errcode.InvalidRequest, "setting %.100q has no value", e.Name)
	case e.Op == kmsg.IncrementalAlterConfigOpSet:
		return e.Value, nil
	case e.Op != kmsg.IncrementalAlterConfigOpAppend && e.Op != kmsg.IncrementalAlterConfigOpSubtract:
		return nil, errcode.New(errcode.InvalidRequest, "operation %d on a setting is unknown", e.Op)
	case !isList(e.Name):
		return nil, errcode.New(errcode.InvalidConfig, "setting %.100q is not a list; set or delete it", e.Name)
	}
	items, _ := counted(splitList(current+","+*e.Value), func(item string) string { return item })
	if e.Op == kmsg.IncrementalAlterConfigOpSubtract {
		_, removed := counted(splitList(*e.Value), func(item string) string { return item })
		items = slices.DeleteFunc(items, func(item string) bool { return removed[item] > 0 })
	}
	return new(strings.Join(items, ",")), nil
}
