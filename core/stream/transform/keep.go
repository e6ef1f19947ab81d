package transform

import (
	"encoding/json"
	"slices"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/builtin"
)

// keepFor returns the metadata.Stage.DefaultKeep for windows between two topics, or "" if the output is not a table.
func keepFor(source, output *metadata.Topic) string {
	if source == nil || output == nil || !output.Compacted() {
		return ""
	}
	config, err := metadata.ParseTopicConfig(source.Config)
	if err != nil || config.Cleanup == metadata.CleanupCompact {
		config.Retention = metadata.Unlimited
	}
	return builtin.KeepFor(config.Retention)
}

// mayKeep reports whether the stage at an index may emit its windows as rows by default. Each correction must then replace the
// earlier row in the output, which a later stage could prevent. A filter does not, because it gets rows.
func (all steps) mayKeep(index int) bool {
	const loseRows = builtin.Unknown | builtin.Splits | builtin.MayRoute | builtin.Deduplicates
	loses := func(s step) bool { return s.Is(loseRows) || s.ChangesKeys }
	return all[index].stored.MayKeep && all[index].knowsKeep && !slices.ContainsFunc(all[index+1:], loses)
}

// withDefaultKeep adds the settings that a stage's DefaultKeep stands for. A window then ages as the records of a topic do, from
// their arrival. Otherwise, the latest record of an imported file would make its earlier ones late.
func withDefaultKeep(s *metadata.Stage, config json.RawMessage) json.RawMessage {
	if s.DefaultKeep == "" {
		return config
	}
	return withSetting(withSetting(config, "keep_from", "arrival"), "keep", s.DefaultKeep)
}
