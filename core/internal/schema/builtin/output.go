package builtin

import (
	"encoding/json"
	"slices"

	"github.com/wasmill/wasmill/core/internal/schema"
)

// aggregateMembers are the members of a result of aggregate that have no part of a record.
var aggregateMembers = []string{"start", "end", "count", "rank", "partial", "cut", "fields", "distinct", "subtotals"}

// Output returns the tree of the values that a plugin makes of its input and of the rows of its table. name is "" for any
// other module. For join, see DescribeJoin.
func Output(name string, config []byte, in, rows *schema.FieldTree) *schema.FieldTree {
	p := Describe(name, config)
	switch name {
	case "redact", "cast": // they create no field
		return in
	case "convert":
		return schema.UnknownFields()
	case "unwrap", "split": // they can add fields
		return in.Moved(p.Value).Union(schema.UnknownFields())
	case "lookup":
		return in.Union(rows.Moved(p.Row))
	case "aggregate":
		for _, member := range aggregateMembers {
			p.Value.Moves = append(p.Value.Moves, schema.Move{To: []string{member}, Replaces: true})
		}
	case "compute":
		var s settings
		_ = json.Unmarshal(config, &s) // the plugin refuses a wrong configuration
		for i, move := range p.Value.Moves {
			removed := len(move.To) == 1 && slices.Contains(texts(s["remove"], false), move.To[0])
			p.Value.Moves[i].Replaces = move.Replaces || move.From == nil && !removed
		}
	}
	return in.Moved(p.Value)
}

// Masks returns the fields that redact or pii hides with a configuration, and nothing for any other module.
func Masks(name string, config []byte) []Field {
	if !slices.Contains(Redactors, name) {
		return nil
	}
	return Fields(name, config)
}

// Routes returns the topics to which the configuration of a plugin sends records.
func Routes(name string, config []byte) (topics []string) {
	var s struct {
		Routes    []struct{ To string }
		Otherwise string
		LateTopic string `json:"late_topic"`
	}
	if !slices.Contains([]string{"route", "cel", "aggregate", "join"}, name) || json.Unmarshal(config, &s) != nil {
		return nil
	}
	for _, r := range s.Routes {
		topics = append(topics, r.To)
	}
	return slices.DeleteFunc(append(topics, s.Otherwise, s.LateTopic), func(topic string) bool { return topic == "" })
}
