package transform

// StateNames returns the names under which the stateful stages keep their state, in order.
func (p *Pipeline) StateNames() []string {
	if p == nil || p.run == nil {
		return nil
	}
	return p.run.StateNames()
}
