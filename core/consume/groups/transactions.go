package groups

import "github.com/wasmill/wasmill/core/consume/groupstate"

func (c *Coordinator) resolve(r *Request) (*Answer, error) {
	if _, err := c.current(r.Group); err != nil {
		return nil, err
	}
	_, err := c.change(r.Group, func(g *groupstate.Group, isNew bool) (*groupstate.Group, error) {
		if isNew {
			return nil, nil // it was deleted this moment
		}
		g.Resolve(r.Transaction, r.Committed)
		return g, nil
	})
	return &Answer{}, err
}

// Pending yields the transactions that groups wait for, as far as this coordinator knows.
func (c *Coordinator) Pending(yield func(group, transaction string) bool) {
	for name, g := range c.all() {
		for transaction := range g.Pending().All() {
			if !yield(name, transaction) {
				return
			}
		}
	}
}
