package resource

import (
	"encoding/json"
	"fmt"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/transforms"
)

// secretKey returns the configuration key in which the stage's built-in plugin takes a secret, or "".
func (s *Stage) secretKey() string {
	if s.code == nil {
		return ""
	}
	return transforms.SecretKey(s.code.plugin)
}

// inlineText returns a setting if it is a string, and thus no reference to a secret.
func (s *Stage) inlineText(key string) string {
	if key == "" {
		return ""
	}
	config, _ := generic(s.Config).(map[string]any)
	value, _ := config[key].(string)
	return value
}

// inlineSecret returns the secret of a built-in plugin, if the configuration has its value instead of a reference.
func (s *Stage) inlineSecret() string { return s.inlineText(s.secretKey()) }

func (s *Stage) inlineSecretWarning() string {
	return fmt.Sprintf("the %q of a %s stage is in plain text; store it with 'wasmill secret set NAME' and write {$secret: NAME}",
		s.secretKey(), s.Module)
}

// configWithout returns the configuration with the text of some settings hidden.
func (s *Stage) configWithout(keys []string) json.RawMessage {
	text := s.Config
	config, _ := generic(text).(map[string]any)
	for _, key := range keys {
		if s.inlineText(key) != "" {
			config[key] = "(hidden)"
			text, _ = json.Marshal(config) // it comes from generic
		}
	}
	return text
}
