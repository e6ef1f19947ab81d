package metadata

import (
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
)

// A derivation on rows remembers what each key of its source has contributed, so that a changed row can replace it. Its stages
// are stateless ones, at most one aggregate, and further stateless ones. Every step has state and a changelog under its own id.
// The results of old stages stay in that state, so a change of the results needs a rebuild.

// The values of Derivation.Reading. They need DefaultsVersion.
const (
	ReadsEvents = "events" // each record counts once, and forever
	ReadsRows   = "rows"   // a record replaces everything that its key has contributed
)

// OnRows reports whether a derivation, or the one that d is a step of, reads rows.
func (d *Derivation) OnRows() bool { return d.Reading == ReadsRows }

// FollowsTables reports whether a stage of a derivation or step runs rows through lookup tables, so that they change its results.
func (d *Derivation) FollowsTables() bool {
	rows := d.OnRows()
	for _, s := range d.Stages {
		if rows = rows || s.GetsRows; rows && len(s.Tables) > 0 {
			return true
		}
	}
	return false
}

// RowGrouping says which results of a derivation on rows must meet in one partition. The broker computes it, as it does Grouping.
type RowGrouping struct {
	// Stage is the index of the aggregate, or the number of stages if there is none.
	Stage int `json:"stage,omitempty"`
	// By is the Shuffle.By for a source that has each key in one partition.
	By string `json:"by,omitempty"`
	// KeepsKeys means that each result stems only from rows with one source key.
	KeepsKeys bool `json:"keeps_keys,omitempty"`
	// RekeysTotals means that a stage after the aggregate may change keys.
	RekeysTotals bool `json:"rekeys_totals,omitempty"`
	// Scattered means that a key of a source can be in several partitions.
	Scattered bool `json:"scattered,omitempty"`
	// Members, unless empty, are the only top-level members that the state keeps of a row that has looked up a table.
	Members []string `json:"members,omitempty"`
}

// NeedsRebuild reports whether an error refuses a change of a derivation that a rebuild can make.
func NeedsRebuild(err error) bool { return errcode.Is(err, errcode.RebuildRequired) }

func refuseInPlace(name, problem string) error {
	return errcode.New(errcode.RebuildRequired, "derivation %s: %s; run 'wasmill derive rebuild %[1]s', which recomputes its results",
		name, problem).With("derivation", name)
}

// reading returns the Reading of the version that replaces old, which is nil for a new derivation.
func (c PutDerivation) reading(old *Derivation) (string, error) {
	switch {
	case c.Reading != "" && c.Reading != ReadsEvents && c.Reading != ReadsRows:
		return "", errcode.New(errcode.InvalidRequest, "derivation %s: reads must be rows or events, not %q", c.Name, clip(c.Reading))
	case old == nil:
		return c.Reading, nil
	case c.Reading == "":
		return old.Reading, nil
	case c.Reading == ReadsRows && !old.OnRows():
		return "", refuseInPlace(c.Name, "it has read events so far, and cannot continue with rows")
	case c.Reading == ReadsEvents && old.OnRows():
		return "", refuseInPlace(c.Name, "it has read rows so far, and cannot continue with events")
	}
	return c.Reading, nil
}

// nameReading stores a choice that changes nothing in how a derivation runs, and therefore makes no new version.
func (i *Image) nameReading(old *Derivation, reading string) Result {
	if old.Reading == reading {
		return Result{Derivation: old}
	}
	d := *old
	d.Reading = reading
	i.putDerivation(&d)
	return Result{Changed: true, Derivation: &d}
}

// group sets the Rows and Shuffle of d. The arguments are as in updateShuffle.
func (c PutDerivation) group(next *Image, old, d *Derivation, current []Stage) error {
	if !d.OnRows() {
		return next.updateShuffle(c.Grouping, old, d, current)
	}
	if c.Rows == nil || c.Rows.Stage < 0 || c.Rows.Stage > len(d.Stages) {
		return errcode.New(errcode.InvalidRequest, "derivation %s: the command does not say where to repartition; retry", d.Name)
	}
	d.Rows = new(*c.Rows)
	if old == nil {
		return next.beginRows(d)
	}
	if err := c.checkInPlace(old, d); err != nil {
		return err
	}
	d.Rows.Scattered, d.Rows.Members, d.PassesTime = old.Rows.Scattered, old.Rows.Members, old.PassesTime
	d.KeySchema, d.KeyFormat, d.KeyField = old.KeySchema, old.KeyFormat, old.KeyField
	if d.Strays, d.RuledOut = old.Strays, old.RuledOut; old.Shuffle != nil {
		d.Shuffle = new(*old.Shuffle)
		d.Shuffle.Stage, d.Shuffle.Head = d.Rows.Stage, d.Version
		d.reuseHead(old)
	}
	return nil
}

// beginRows prepares a derivation on rows that begins without state. d.Rows must not be shared yet.
func (i *Image) beginRows(d *Derivation) error {
	g := d.Rows
	source := i.Topic(d.Topic)
	g.Scattered = g.Scattered || source.movedKeys() || len(d.Inputs) > 0 // each input may have its own partitioner
	i.beginState(&Grouping{Stateful: true}, d)
	if d.Strays, d.RuledOut = "", 0; source.Partitions > 1 && !g.Scattered && g.By != "" {
		d.Strays = StraysNone
	}
	if len(d.Inputs) == 0 && (source.Partitions == 1 || g.KeepsKeys && !g.Scattered) {
		return nil
	}
	shuffle := Shuffle{Stage: g.Stage, By: g.By, Rows: true}
	if g.Scattered { // a single tail decides between the versions of a row
		shuffle.By = ""
	}
	return i.createShuffle(shuffle, d)
}

// NeedsSingleTail reports whether a derivation on rows has paused itself because a key of its source can be in several partitions.
// A rebuild then gives it the Shuffle for RowGrouping.Scattered.
func (d *Derivation) NeedsSingleTail() bool {
	return d.OnRows() && d.Strays == StraysFound && d.Halted == scatteredRows
}

const scatteredRows = "paused: producers may have put the versions of a row into several partitions; the broker rebuilds the " +
	"derivation so that one partition decides between them; if no rebuild starts, run 'wasmill derive rebuild' to see why"

// movedKeys is Grown, except for partitions that were added before the first record.
func (t *Topic) movedKeys() bool {
	return t.KeysMoved || slices.ContainsFunc(t.Growth, func(g Growth) bool { return !beforeFirstRecord(g.Ends) })
}

func beforeFirstRecord(ends []int64) bool { return len(ends) > 0 && slices.Max(ends) == 0 }

// checkInPlace refuses a version d that cannot continue the state of old.
func (c PutDerivation) checkInPlace(old, d *Derivation) error {
	if slices.EqualFunc(old.Stages, d.Stages, sameResults) {
		return nil
	}
	if !c.Mixed {
		return refuseInPlace(d.Name, "it reads rows, and the new stages would not apply to those that it has read")
	}
	was, is := *old.Rows, *d.Rows
	if was.By != is.By || was.KeepsKeys != is.KeepsKeys || was.RekeysTotals != is.RekeysTotals {
		return refuseInPlace(d.Name, "it reads rows, and the new stages need another partitioning of its state")
	}
	isMissing := func(member string) bool { return !slices.Contains(was.Members, member) }
	if len(was.Members) > 0 && (len(is.Members) == 0 || slices.ContainsFunc(is.Members, isMissing)) {
		return refuseInPlace(d.Name, "it reads rows, and the new stages need fields that it has not kept of them")
	}
	sameTotals := func(a, b Stage) bool { return a.StateName == b.StateName && sameJSON(a.Config, b.Config) }
	if !slices.EqualFunc(statefulStages(old.Stages), statefulStages(d.Stages), sameTotals) {
		return refuseInPlace(d.Name, "it reads rows, and another aggregate cannot subtract those that it has read")
	}
	return nil
}

func statefulStages(stages []Stage) []Stage {
	return slices.DeleteFunc(slices.Clone(stages), func(s Stage) bool { return !s.hasState() })
}

// sameResults reports whether two stages differ at most in their names, their limits, and what becomes of a failed record.
func sameResults(a, b Stage) bool {
	same := sameJSON(a.Config, b.Config)
	a.Config, a.ID, a.Limits, a.Capabilities = b.Config, b.ID, b.Limits, b.Capabilities
	a.OnError, a.DeadLetterTopic = b.OnError, b.DeadLetterTopic
	return same && reflect.DeepEqual(a, b)
}

// growRows protects the derivations on rows from partitions that the command adds. A row would otherwise stay in its old
// partition, where its next version cannot replace it. t is the grown topic.
func (c AlterTopic) growRows(next *Image, t *Topic, at time.Time) error {
	for _, old := range next.Derivations() {
		moves := old.Reads(c.Name) || slices.ContainsFunc(c.Followers, old.Reads)
		if !old.OnRows() || !moves || old.Shuffle != nil && old.Shuffle.By == "" {
			continue
		}
		d := *old
		switch {
		case !beforeFirstRecord(c.Ends) && c.Linked == 0:
			return errcode.New(errcode.InvalidPartitions, "cannot add partitions to topic %s: derivation %s reads rows, and the next "+
				"version of a row would not replace the one in its old partition; create a topic with more partitions, or delete the "+
				"derivation, add the partitions and create it again", c.Name, d.Name).With("derivation", d.Name)
		case !beforeFirstRecord(c.Ends):
			d.halt(at, fmt.Sprintf("paused: a link added partitions to topic %s, so the next version of a row would not replace the "+
				"one in its old partition; rebuild the derivation", t.Name))
		case d.Shuffle == nil && d.Topic == c.Name: // it has read nothing, and may now need a shuffle
			next.putTopic(t)
			next.restart(old, &d, at)
			d.Rows = new(*d.Rows)
			if err := next.beginRows(&d); err != nil {
				return err
			}
		default:
			continue
		}
		next.putDerivation(&d)
	}
	return nil
}
