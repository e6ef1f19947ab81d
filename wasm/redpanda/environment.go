package redpanda

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/wasmill/wasmill/wasm/abi"
)

// The variables that modules find the names of their topics in. More outputs follow the first, by number.
const (
	inputVariable  = "REDPANDA_INPUT_TOPIC"
	outputVariable = "REDPANDA_OUTPUT_TOPIC_"
)

// Topics are where the records of a stage come from and where they may go.
type Topics struct {
	Input  string
	Output string   // where a record goes that is written without a topic
	Others []string // what else a module may write to
}

// Environment is what a module sees of its stage: the names of its topics and, as variables, the top-level keys of its
// configuration. Keys that begin with REDPANDA_OUTPUT_TOPIC_ declare further topics, which are added to t.
func (t *Topics) Environment(config map[string]string) ([]string, error) {
	variables := []string{inputVariable + "=" + t.Input, outputVariable + "0=" + t.Output}
	for _, name := range slices.Sorted(maps.Keys(config)) {
		value := config[name]
		switch {
		case name == inputVariable || name == outputVariable+"0":
			return nil, fmt.Errorf("configuration: the broker sets %s; further topics to write to are %s1, %s2 and so on", name, outputVariable, outputVariable)
		case name == "" || strings.ContainsAny(name, "=\x00") || strings.Contains(value, "\x00"):
			return nil, fmt.Errorf("configuration: %.64q cannot be passed to this module as an environment variable: it is empty, or contains = or a zero byte", name)
		case strings.HasPrefix(name, outputVariable):
			if fault := abi.NameFault(value); fault != "" {
				return nil, fmt.Errorf("configuration: %s is not a valid topic name: %s", name, fault)
			}
			t.Others = append(t.Others, value)
		}
		variables = append(variables, name+"="+value)
	}
	return variables, nil
}

// resolve returns the topic that an action names for one that the module writes to: empty for the default.
func (t *Topics) resolve(name []byte) (string, error) {
	if len(name) == 0 || string(name) == t.Output {
		return "", nil
	}
	for _, other := range t.Others {
		if string(name) == other {
			return other, nil
		}
	}
	next := outputVariable + strconv.Itoa(len(t.Others)+1)
	return "", &Refusal{errnoWrongWrite, fmt.Sprintf("topic %.249q is not declared; add it to the stage's configuration: {%q:%.249q}", name, next, name)}
}
