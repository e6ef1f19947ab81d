package transforms

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/env"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/builtin"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// secretSetting starts a stage setting that references a secret: secret.KEY=NAME.
const secretSetting = "secret."

// withSecret returns a configuration with a top-level key that references a secret. The other members keep their text.
func withSecret(config json.RawMessage, key, name string) (json.RawMessage, error) {
	var members map[string]json.RawMessage
	if len(config) > 0 && json.Unmarshal(config, &members) != nil {
		return nil, errors.New("config must be a JSON object")
	}
	if _, taken := members[key]; taken || key == "" {
		return nil, fmt.Errorf("%s%s must name a key that the config does not have", secretSetting, key)
	}
	added, err := json.Marshal(map[string]map[string]string{key: {"$secret": name}})
	if err != nil || len(members) == 0 {
		return added, err
	}
	return slices.Concat(added[:len(added)-1], []byte(","), bytes.TrimSpace(config)[1:]), nil
}

// warnAboutInlineSecrets reports keys that everyone who may read the stage will see. pluginOf returns the built-in plugin of a stage.
func warnAboutInlineSecrets(w io.Writer, stages []client.Stage, pluginOf func(client.Stage) string) {
	for _, s := range stages {
		var config map[string]any
		_ = json.Unmarshal(s.Config, &config) // any other JSON has no settings
		for _, plugin := range builtin.Names() {
			key := SecretKey(plugin)
			if _, inline := config[key].(string); inline && key != "" && pluginOf(s) == plugin {
				fmt.Fprintf(w, "warning: %s: anyone who can read the stage can read its %q; "+
					"store it with 'wasmill secret set NAME' and use the setting %s%s=NAME\n", s.Module, key, secretSetting, key)
			}
		}
	}
}

// askPlugin returns the built-in plugin that a stage would run. If the broker describes no such module, a plugin of that name is
// installed with the stage, or the command fails.
func askPlugin(ctx context.Context, a *env.Env, s client.Stage) string {
	name, version, _ := metadata.ParseModuleRef(s.Module) // the broker refuses an invalid one
	plugin := name
	_ = a.WithClient(func(c *client.Client) error {
		m, err := c.Module(ctx, name, max(version, s.Version))
		if err == nil {
			plugin = m.Builtin
		}
		return err
	})
	return plugin
}
