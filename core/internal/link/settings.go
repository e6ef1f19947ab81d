package link

import (
	"context"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
)

// topicSettings are the effective settings of a topic at the source. The zero value stands for a missing response.
type topicSettings struct {
	values map[string]string
	err    error
	view   bool // Wasmill describes the settings of a view as read-only
}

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
	if err != nil {
		return nil, err
	}
	found := map[string]topicSettings{}
	for _, r := range response.Resources {
		values, view := map[string]string{}, len(r.Configs) > 0
		for _, c := range r.Configs {
			view = view && c.ReadOnly
			if c.Value != nil {
				values[c.Name] = *c.Value
			}
		}
		found[r.ResourceName] = topicSettings{values, refused("describe the topic's settings", r.ErrorCode), view}
	}
	return found, nil
}

// followed returns the settings that the link follows, where they differ from the local defaults.
func (s topicSettings) followed(link *metadata.TopicLink) (map[string]string, error) {
	if s.values == nil {
		return nil, errOmitted
	}
	if s.err != nil {
		return nil, s.err
	}
	config, defaults := map[string]string{}, metadata.ExtendedDefaults(1)
	for key, value := range s.values {
		if size, err := strconv.Atoi(value); err == nil && key == "max.message.bytes" {
			value = strconv.Itoa(min(max(size, 1<<10), record.DefaultLimits().MaxBatchBytes))
		}
		if link.Follows(key) && value != defaults[key] {
			config[key] = value
		}
	}
	if _, err := metadata.ParseExtendedConfig(config); err != nil {
		return nil, err
	}
	return config, nil
}
