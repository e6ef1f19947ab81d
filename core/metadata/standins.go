package metadata

import (
	"fmt"
	"slices"
	"strconv"
	"time"
)

// StandIn is an internal topic that gets the records which a copy has for a topic.
type StandIn struct {
	Topic   string `json:"topic"`
	Letters bool   `json:"letters,omitempty"` // they are dead letters, and not rows
	Events  bool   `json:"events,omitempty"`  // they are events, of which the topic gets none
	Name    string `json:"name,omitempty"`    // of the internal topic; a command omits it
}

// HasRows reports whether the topic gets the difference between two tables.
func (s StandIn) HasRows() bool { return !s.Letters && !s.Events }

// IsCopy reports whether d is the copy of a rebuild, or one of its steps.
func (d *Derivation) IsCopy() bool { return len(d.StandIns) > 0 }

// RecomputesEvents reports whether d is a copy that has a stand-in for events.
func (d *Derivation) RecomputesEvents() bool {
	return slices.ContainsFunc(d.StandIns, func(s StandIn) bool { return s.Events })
}

// StandInFor returns the name of the stand-in that a copy has for a topic, or "".
func (d *Derivation) StandInFor(topic string) string {
	for _, s := range d.StandIns {
		if s.Topic == topic {
			return s.Name
		}
	}
	return ""
}

// addStandIn creates the stand-in of a topic for a copy that is not shared yet.
func (i *Image) addStandIn(d *Derivation, s StandIn, at time.Time) error {
	target, err := i.mustTopic(s.Topic)
	if err != nil || d.StandInFor(s.Topic) != "" {
		return err
	}
	s.Name = fmt.Sprintf("%s%d_output_%d", StateTopicPrefix, d.ID, len(d.StandIns))
	if err := i.checkNewName("topic", s.Name); err != nil {
		return err
	}
	t := &Topic{
		ID: i.nextTopic, Name: s.Name, Partitions: target.Partitions, Replication: target.Replication, CreatedAt: at,
		Config: map[string]string{
			keyRetentionMs: "-1", keyRetentionBytes: "-1", keySegmentBytes: "33554432", keyMaxMessageBytes: strconv.Itoa(maxMaxMessageBytes),
		},
	}
	if s.HasRows() {
		t.Config[keyCleanupPolicy] = string(CleanupCompact)
	}
	for _, a := range target.Assignments {
		t.Assignments = append(t.Assignments, Assignment{Replicas: a.Wanted()})
	}
	i.nextTopic++
	i.putTopic(t)
	d.StandIns = append(slices.Clip(d.StandIns), s)
	return nil
}

// dropStandIns deletes the stand-ins that a removed copy has written or read.
func (i *Image) dropStandIns(d *Derivation) {
	for _, s := range d.StandIns {
		i.dropStandIn(s.Name)
	}
	if d.Backfills() {
		i.dropStandIn(d.Topic)
	}
}

// dropStandIn deletes a stand-in, unless a copy reads it.
func (i *Image) dropStandIn(name string) {
	if !slices.ContainsFunc(i.Derivations(), func(d *Derivation) bool { return d.Latest().Topic == name }) {
		_, _ = DeleteTopic{Name: name}.apply(i, time.Time{}) // it may be gone with its derivation
	}
}
