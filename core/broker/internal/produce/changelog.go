package produce

import (
	"strings"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/errcode"
)

// Changelog finds a partition of the internal topic in which a derivation keeps its state.
func (d Destinations) Changelog(name string, number int32) (*Destination, error) {
	s, err := d.writableOrChangelog(name)
	if err != nil {
		return nil, err
	}
	return d.Find(s.Routing(), number)
}

// writableOrChangelog is for topics that this broker or a peer has chosen. Clients and modules name theirs through
// Writable, which refuses changelogs.
func (d Destinations) writableOrChangelog(name string) (*catalog.TopicState, error) {
	if !strings.HasPrefix(name, catalog.StateTopicPrefix) {
		return d.UserTopic(name) // a linked partition takes positions, and itself refuses records
	}
	if t := d.Table().Topics.Get(name); t != nil {
		return t.Now(), nil
	}
	return nil, errcode.New(errcode.UnknownTopicOrPartition, "topic %s does not exist yet; retry", name)
}
