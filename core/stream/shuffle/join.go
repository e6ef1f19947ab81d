package shuffle

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/builtin"
)

// JoinGroup returns the group of a record that is joined by the spelling of its decoded key; see metadata.Shuffle.KeyValues.
// Keys and fields that plugins/join/src/input.rs then takes to be equal have equal groups.
func JoinGroup(key []byte) []byte {
	if len(key) > 1 && key[0] == '"' && key[len(key)-1] == '"' && json.Valid(key) {
		key = unquote(key)
	}
	return plainValue(key)
}

// CheckInputs refuses stages that do not fit the inputs of their derivation, of which there may be none.
func CheckInputs(stages []Stage, inputs []metadata.Input) error {
	isJoin := func(s Stage) bool { return s.Is(builtin.Joins) }
	at := slices.IndexFunc(stages, isJoin)
	if at >= 0 && (slices.ContainsFunc(stages[:at], func(s Stage) bool { return s.Stateful }) || slices.ContainsFunc(stages[at+1:], isJoin)) {
		return errors.New("join must be the first stage that keeps state, and the only join; use two derivations")
	}
	for _, in := range inputs {
		if in.Key != "" && at < 0 {
			return fmt.Errorf("input %s has a key, which only the plugin join uses; remove it, or add that stage", in.Topic)
		}
	}
	return nil
}

// CheckKey refuses an input whose key a join cannot use.
func CheckKey(in metadata.Input) error {
	if in.Key == "" {
		return nil
	}
	if selector, err := NewSelector(in.Key); err != nil || selector.readings == nil {
		return fmt.Errorf("the key of input %s must be key or a field such as value.id, not %.255q", in.Topic, in.Key)
	}
	return nil
}
