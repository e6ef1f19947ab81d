package link

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
)

// topicSettings are the effective settings of a topic at the source.
type topicSettings struct {
	values map[string]string
	err    error // a retry may succeed
	hidden error // why the source does not describe them to the link's user
	view   bool  // Wasmill describes the settings of a view as read-only
}

// settings returns a result for each topic.
func (s *source) settings(ctx context.Context, topics []string) (map[string]topicSettings, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	q := kmsg.NewPtrDescribeConfigsRequest()
	for _, name := range topics {
		q.Resources = append(q.Resources,
			kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name})
	}
	response, err := ask[*kmsg.DescribeConfigsResponse](ctx, s.client, q)
	missing := topicSettings{err: errOmitted}
	if err != nil {
		if !lacksAPI(ctx, s.client, kmsg.DescribeConfigs) { // as Azure Event Hubs may
			return nil, err
		}
		missing, response = topicSettings{hidden: errors.New("the source lacks DescribeConfigs")}, new(kmsg.DescribeConfigsResponse)
	}
	found := map[string]topicSettings{}
	for _, name := range topics {
		found[name] = missing
	}
	for _, r := range response.Resources {
		values, view := map[string]string{}, len(r.Configs) > 0
		for _, c := range r.Configs {
			view = view && c.ReadOnly
			if c.Value != nil {
				values[c.Name] = *c.Value
			}
		}
		if withheld(r.ErrorCode) {
			found[r.ResourceName] = topicSettings{hidden: errors.New(kerr.TypedErrorForCode(r.ErrorCode).Message)}
		} else {
			found[r.ResourceName] = topicSettings{values: values, err: refused("describe the topic's settings", r.ErrorCode), view: view}
		}
	}
	return found, nil
}

// settingsOf is settings for one topic.
func (s *source) settingsOf(ctx context.Context, topic string) (topicSettings, error) {
	found, err := s.settings(ctx, []string{topic})
	return found[topic], cmp.Or(err, found[topic].err)
}

// never is Kafka's value for a time without a limit.
const never = "9223372036854775807"

// followed returns the settings that the link follows, where they differ from the local defaults. It lists those that have
// no local equivalent. An unknown limit becomes no limit, so that the copy loses nothing.
func (s topicSettings) followed(link *metadata.TopicLink) (config map[string]string, unusable []string) {
	config = map[string]string{
		"retention.ms": "-1", "delete.retention.ms": never, "max.message.bytes": strconv.Itoa(record.DefaultLimits().MaxBatchBytes),
	}
	defaults := metadata.ExtendedDefaults(1)
	for _, key := range slices.Sorted(maps.Keys(s.values)) {
		if !link.Follows(key) {
			continue
		}
		next := maps.Clone(config)
		next[key] = s.equivalent(key)
		if next[key] == defaults[key] {
			delete(config, key)
		} else if _, err := metadata.ParseExtendedConfig(next); err == nil {
			config = next
		} else {
			unusable = append(unusable, fmt.Sprintf("%s=%.64q", key, s.values[key]))
		}
	}
	maps.DeleteFunc(config, func(key, _ string) bool { return !link.Follows(key) })
	return config, unusable
}

// equivalent translates the ways in which other brokers disable a setting, and limits sizes to the local range.
func (s topicSettings) equivalent(key string) string {
	const longestMs = math.MaxInt64 / int64(time.Millisecond) // Redpanda's maximum
	value := strings.TrimSpace(s.values[key])
	n, err := strconv.ParseInt(value, 10, 64)
	policy, hasPolicy := s.values["cleanup.policy"]
	noCleanup := hasPolicy && (policy == "" || policy == "none")
	switch {
	case key == "cleanup.policy" && noCleanup:
		return string(metadata.CleanupDelete)
	case strings.HasPrefix(key, "retention.") && (noCleanup || n < 0):
		return "-1"
	case err != nil:
	case key == "max.message.bytes" && n > 0:
		return strconv.FormatInt(min(max(n, 1<<10), int64(record.DefaultLimits().MaxBatchBytes)), 10)
	case key == "min.compaction.lag.ms", key == "min.cleanable.dirty.ratio":
		return strconv.FormatInt(max(n, 0), 10)
	case strings.HasSuffix(key, ".ms") && (n < 0 || n >= longestMs):
		return never
	}
	return value
}
