package transforms

import (
	"encoding/json"

	"go.yaml.in/yaml/v3"

	"github.com/wasmill/wasmill/core/stream/builtin"
)

// ScalarJSON converts a YAML scalar to JSON by the rules of --file.
func ScalarJSON(n *yaml.Node) (json.RawMessage, error) {
	var v yamlValue
	if err := n.Decode(&v); err != nil {
		return nil, err
	}
	return json.Marshal(v)
}

// SecretKey returns the configuration key in which a built-in plugin takes a secret, or "".
func SecretKey(plugin string) string { return builtin.Describe(plugin, nil).SecretSetting }
