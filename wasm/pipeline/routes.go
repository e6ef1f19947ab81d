package pipeline

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/wasmill/wasmill/wasm/abi"
)

// errToSource also pauses a stage with on_error=drop: the module is at fault, and would lose every such record.
var errToSource = errors.New("route: a derivation cannot write to its source; " +
	"omit the topic and partition to write to the output, or name another topic")

// routeCheck returns the check for a stage's destinations. The stage's own topic and its dead-letter topic always pass.
// The own topic of a derivation is its output: its owner may only be allowed to read the source. The check does not
// look a topic up, so its error cannot reveal whether the topic exists.
func routeCheck(in *Spec, s StageSpec) func(topic string) error {
	own := cmp.Or(in.Output, in.Topic)
	return func(topic string) error {
		if in.Place == abi.PlaceDerivation && topic == in.Topic && topic != in.Output {
			return errToSource
		}
		if s.MayRoute == nil || topic == own || topic == s.DeadLetterTopic || s.MayRoute(topic) {
			return nil
		}
		return fmt.Errorf("route: the stage may not write to topic %q; add the topic to the stage's routes, "+
			"which needs write permission on it", topic)
	}
}
