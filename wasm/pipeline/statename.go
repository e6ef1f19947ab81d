package pipeline

import (
	"fmt"
	"slices"
)

// StateNames returns the names under which the stateful stages keep their state, in order.
func (p *Pipeline) StateNames() []string { return slices.Clone(p.stateNames) }

// nameState registers the state of a stage under base, followed by #2, #3 and so on if base is repeated.
func (p *Pipeline) nameState(base string) string {
	name := base
	for n := 2; slices.Contains(p.stateNames, name); n++ {
		name = fmt.Sprintf("%s#%d", base, n)
	}
	p.stateNames = append(p.stateNames, name)
	return name
}
