package groups

import (
	"time"

	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/storage/statelog"
)

// load replaces the groups by those of the log.
func (c *Coordinator) load(replay statelog.Replay) error {
	began := time.Now()
	groups := map[string]*groupstate.Group{}
	if err := replay(func(r statelog.Record) error { return groupstate.Restore(groups, r) }); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range c.groups { // whoever waits is to look again
		e.replaceLocked(nil)
	}
	c.groups = make(map[string]*entry, len(groups))
	var size int64
	for name, g := range groups {
		size += groupSize(g)
		e := &entry{sessions: map[string]*session{}}
		e.replaceLocked(g)
		c.groups[name] = e
	}
	c.account.Set(size)
	if len(groups) > 0 {
		c.logger.Info("consumer group coordinator loaded", "groups", len(groups), "took", time.Since(began))
	}
	return nil
}

// all are the groups as they are written.
func (c *Coordinator) all() map[string]*groupstate.Group {
	c.mu.Lock()
	defer c.mu.Unlock()
	groups := make(map[string]*groupstate.Group, len(c.groups))
	for name, e := range c.groups {
		groups[name] = e.group
	}
	return groups
}

func (c *Coordinator) countRecords() (n int) {
	for _, g := range c.all() {
		n += 1 + len(g.Topics()) + g.Size() + g.Committed().Len() + g.Pending().Len()
	}
	return n
}

func (c *Coordinator) records() (records []statelog.Record) {
	for name, g := range c.all() {
		records = append(records, groupstate.Changes(name, nil, g)...)
	}
	return records
}
