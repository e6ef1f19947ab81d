package builtin

import (
	"encoding/json"

	"github.com/wasmill/wasmill/core/internal/schema"
)

// JoinHotKey is the code with which the plugin join rejects a record that has too many partners.
const JoinHotKey = 5

// DescribeJoin describes what the plugin join does with the values of one input. key is empty for the record's key.
func DescribeJoin(topic, key string) Plugin {
	p := Plugin{Value: schema.Mapping{Moves: []schema.Move{{To: []string{topic}, From: schema.Stay.From}}}}
	if key != "" {
		config, _ := json.Marshal(map[string]string{"by": key}) // only strings
		p.Paths = Describe("unique", config).Paths
	}
	return p
}
