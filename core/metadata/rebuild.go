package metadata

import (
	"cmp"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
)

// A rebuild runs a copy of a derivation from the start of its sources. The copy has the derivation's name, but its own id,
// version and state, and it writes to stand-ins: internal topics that take the place of its outputs. The leader of the metadata
// then moves the rebuild through its phases. After the last one, the copy is the derivation.
//
// The flow graph and the lists of an image have only the derivation. Image.Running and Image.DerivationByID also have the copy.

// RebuildPhase says which parts of a rebuild run.
type RebuildPhase string

// The phases, in their order. For a copy that Follows, see Derivation.Aligns instead.
const (
	RebuildWaiting   RebuildPhase = "waiting"   // for rebuilds upstream; both versions run
	RebuildBuilding  RebuildPhase = "building"  // both versions run
	RebuildStopping  RebuildPhase = "stopping"  // the old version rests, and the copy passes its positions
	RebuildDraining  RebuildPhase = "draining"  // the heads of the copy are held
	RebuildComparing RebuildPhase = "comparing" // the whole copy is held
	RebuildWriting   RebuildPhase = "writing"   // the outputs may have a part of the difference, so there is no way back
	RebuildDone      RebuildPhase = "done"      // only in AdvanceRebuild
)

var rebuildPhases = []RebuildPhase{
	RebuildWaiting, RebuildBuilding, RebuildStopping, RebuildDraining, RebuildComparing, RebuildWriting, RebuildDone,
}

// Before reports whether p precedes another phase.
func (p RebuildPhase) Before(other RebuildPhase) bool {
	return slices.Index(rebuildPhases, p) < slices.Index(rebuildPhases, other)
}

// Rebuild is the rebuild of a derivation that is in progress. It needs DefaultsVersion.
type Rebuild struct {
	Copy      *Derivation  `json:"copy"`
	Phase     RebuildPhase `json:"phase"`
	StartedAt time.Time    `json:"started_at"`
	// Attempt identifies the one run of a broker that may advance the rebuild. It also fences earlier runs at the outputs.
	Attempt uint64 `json:"attempt,omitempty"`
	Problem string `json:"problem,omitempty"` // why the last attempt has failed
	// StartFrom becomes that of the derivation. The copy cannot start from the latest record.
	StartFrom string `json:"start_from"`
	// Frozen means that the old version rests in every phase, because a deployment has changed the flow around it.
	Frozen bool `json:"frozen,omitempty"`
	// Mixed permits outputs that have other writers. Lossy permits a copy that misses records of a source, and the removal of
	// rows that producers have written to an output.
	Mixed bool `json:"mixed,omitempty"`
	Lossy bool `json:"lossy,omitempty"`
	// Cause is the id of the copy whose rebuild has started this one, or 0.
	Cause uint64 `json:"cause,omitempty"`
	// Until has, by source partition, the offset up to which the old version reads while it Aligns.
	Until []int64 `json:"until,omitempty"`
}

// Rests reports whether the tasks of a derivation or step write nothing: it is paused, or a rebuild is replacing it.
func (d *Derivation) Rests() bool {
	return d.Paused || d.Rebuild != nil && (d.Rebuild.Frozen || RebuildBuilding.Before(d.Rebuild.Phase) && !d.Aligns())
}

// Aligns reports whether a rebuild is bringing this version and the other one to the same offsets and stream time. The heads then
// read only as far as the rebuild lets them, and only its ticks advance stream time.
func (d *Derivation) Aligns() bool {
	return d.Follows && d.Held || d.Rebuild != nil && d.Rebuild.Copy.Follows && RebuildBuilding.Before(d.Rebuild.Phase)
}

// Latest returns the copy of a derivation that is being rebuilt, and otherwise the derivation.
func (d *Derivation) Latest() *Derivation {
	if d.Rebuild != nil {
		return d.Rebuild.Copy
	}
	return d
}

// Running returns every derivation, each followed by its copy if that has begun.
func (i *Image) Running() (all []*Derivation) {
	for _, d := range i.Derivations() {
		if all = append(all, d); d.Rebuild != nil && !d.Rebuild.Copy.AwaitsBackfill() {
			all = append(all, d.Rebuild.Copy)
		}
	}
	return all
}

// runningSteps returns the steps of a derivation and of its copy.
func (d *Derivation) runningSteps() []*Derivation {
	if d.Rebuild == nil {
		return d.Steps()
	}
	return append(d.Steps(), d.Rebuild.Copy.Steps()...)
}

// Rebuilt returns an image in which the rebuild of a derivation has finished. It is only for checks.
func (i *Image) Rebuilt(name string) *Image {
	d := i.Derivation(name)
	if d == nil || d.Rebuild == nil {
		return i
	}
	next := *i
	if _, err := next.finishRebuild(d, nil, d.UpdatedAt); err != nil {
		return i
	}
	next.history = i.historyAfter(&next)
	return &next
}

// withCopy returns the derivation of a changed copy. A copy that has paused itself lets the old version run again.
func (i *Image) withCopy(changed *Derivation) *Derivation {
	d := *i.derivations.Get(changed.Name)
	d.Rebuild = new(*d.Rebuild)
	r := d.Rebuild
	if changed.Halted != "" && r.Copy.Halted == "" && r.Phase != RebuildWriting {
		changed.Held, changed.HeldTail = false, false
		r.Phase, r.Problem, r.Until = RebuildWaiting, "", nil
		r.Attempt++
	}
	r.Copy = changed
	return &d
}

// BeginRebuild starts the rebuild of a derivation, in place of an earlier one. It changes nothing if that has the same
// definition and has not paused itself.
type BeginRebuild struct {
	// Put would create the copy if the derivation did not exist. Its Expected is the version of the derivation.
	Put      PutDerivation `json:"put"`
	StandIns []StandIn     `json:"stand_ins"`
	Follows  bool          `json:"follows,omitempty"` // as in Derivation
	// Backfills gives the copy a Backfill.
	Backfills bool `json:"backfills,omitempty"`
	// Others start with it, if it changes anything.
	Others []BeginRebuild `json:"others,omitempty"`
	// The following fields are as in Rebuild.
	StartFrom string `json:"start_from"`
	Frozen    bool   `json:"frozen,omitempty"`
	Mixed     bool   `json:"mixed,omitempty"`
	Lossy     bool   `json:"lossy,omitempty"`
}

// AdvanceRebuild moves a rebuild to a later phase, ends its backfill, or sets its Until or its Problem. It is refused with
// VERSION_CONFLICT if the rebuild has ended, or has another attempt.
type AdvanceRebuild struct {
	ID      uint64 `json:"id"` // of the copy
	Attempt uint64 `json:"attempt"`
	// Claims begins the attempt, which must follow the current one.
	Claims  bool         `json:"claims,omitempty"`
	Phase   RebuildPhase `json:"phase,omitempty"`
	Problem string       `json:"problem,omitempty"`
	Until   []int64      `json:"until,omitempty"`
	// Backfilled means that the copy has read the stand-in of its source.
	Backfilled bool `json:"backfilled,omitempty"`
	// Ends comes with RebuildDone. It has the end offsets of the outputs of events.
	Ends map[string][]int64 `json:"ends,omitempty"`
}

// CancelRebuild removes the copy of a derivation.
type CancelRebuild struct {
	Name string `json:"name"`
}

func (BeginRebuild) kind() (string, int)   { return "begin_rebuild", 1 }
func (AdvanceRebuild) kind() (string, int) { return "advance_rebuild", 1 }
func (CancelRebuild) kind() (string, int)  { return "cancel_rebuild", 1 }

func (c BeginRebuild) apply(next *Image, at time.Time) (Result, error) {
	result, err := c.begin(next, 0, at)
	if !result.Changed {
		return result, err
	}
	for _, other := range c.Others {
		if _, err := other.begin(next, result.Derivation.Rebuild.Copy.ID, at); err != nil {
			return Result{}, err
		}
	}
	next.cancelOrphans(at)
	return result, nil
}

// begin ignores Others. cause is as in Rebuild.
func (c BeginRebuild) begin(next *Image, cause uint64, at time.Time) (Result, error) {
	old := next.Derivation(c.Put.Name)
	if err := c.check(old); err != nil {
		return Result{}, err
	}
	trial := *next // a switch keeps its image even after a command that changes nothing
	trial.removeDerivation(old)
	c.Put.Expected = nil
	made, err := c.Put.apply(&trial, at)
	if err != nil {
		return Result{}, err
	}
	d, fresh := *old, *made.Derivation
	if r := old.Rebuild; r != nil {
		same := SameStages(r.Copy.Stages, fresh.Stages) && r.Copy.Reading == fresh.Reading && r.Copy.StartFrom == fresh.StartFrom &&
			r.Copy.IdleTimeoutMS == fresh.IdleTimeoutMS && (r.Mixed || !c.Mixed) &&
			(cause == 0 || !c.Backfills && r.Mixed == c.Mixed) // it may have read other events than those that are now recomputed
		if same && (r.Copy.Halted == "" || r.Phase == RebuildWriting) {
			return Result{Derivation: old}, nil
		}
		if r.Phase == RebuildWriting {
			return Result{}, errWriting(old.Name)
		}
		c.Frozen = c.Frozen || r.Frozen
	}
	fresh.succeed(old)
	if fresh.Follows = c.Follows; c.Backfills {
		fresh.Backfill = &Backfill{Topic: old.Topic}
	}
	for _, s := range c.StandIns {
		if err := trial.addStandIn(&fresh, s, at); err != nil {
			return Result{}, err
		}
	}
	d.Rebuild = &Rebuild{
		Copy: &fresh, Phase: RebuildWaiting, StartedAt: at, StartFrom: c.StartFrom, Frozen: c.Frozen, Mixed: c.Mixed, Lossy: c.Lossy,
		Cause: cause,
	}
	d.UpdatedAt = at
	trial.putDerivation(&d)
	*next = trial
	return Result{Changed: true, Derivation: &d}, nil
}

func (c BeginRebuild) check(old *Derivation) error {
	p := c.Put
	if err := expectVersion("derivation "+p.Name, p.Expected, derivationVersion(old, p.Expected)); err != nil {
		return err
	}
	if old == nil {
		return errcode.New(errcode.UnknownDerivation, "there is no derivation %q", clip(p.Name))
	}
	if !slices.Equal(p.Sources(), old.Sources()) || p.Output != old.Output ||
		!slices.ContainsFunc(c.StandIns, func(s StandIn) bool { return s.Topic == old.Output }) {
		return errcode.New(errcode.InvalidRequest, "the rebuild of derivation %s must keep its sources and its output", p.Name)
	}
	_, err := ParseStart(c.StartFrom)
	return err
}

func errWriting(name string) error {
	return errcode.New(errcode.InvalidRequest, "the rebuild of derivation %s is writing its results, and can no longer be "+
		"canceled or replaced; wait until it has finished", name)
}

// succeed gives a new copy what keeps the keys and partitions of old's results, and the records that a user has skipped.
func (d *Derivation) succeed(old *Derivation) {
	if d.Routed = old.Routed; d.OnRows() && d.Rows.Scattered && old.Latest().Strays == StraysFound {
		d.Strays = StraysFound // the next rebuild need not find them again
	}
	if d.KeySchema != 0 {
		d.KeySchema = cmp.Or(old.KeySchema, d.KeySchema)
	}
	if d.KeyFormat != "" {
		d.KeyFormat, d.KeyField = cmp.Or(old.KeyFormat, d.KeyFormat), old.KeyField
	}
	if d.Shuffle != nil && old.Shuffle != nil && !d.OnRows() {
		d.Shuffle.Partitioner = old.Shuffle.Partitioner
	}
	for _, s := range old.Latest().Skips {
		s.Version = d.Version
		d.Skips = append(d.Skips, s)
	}
}

// removeDerivation removes a derivation with its rebuild.
func (i *Image) removeDerivation(d *Derivation) {
	i.derivations = i.derivations.Without(d.Name)
	i.forgetShuffle(d)
	if d.Rebuild != nil {
		i.forgetShuffle(d.Rebuild.Copy)
		i.dropStandIns(d.Rebuild.Copy)
	}
}

// abandon is removeDerivation before the end of a rebuild. The rebuilds that a deployment has started with that one may
// rely on its masks, so those that are still waiting pause.
func (i *Image) abandon(d *Derivation, at time.Time) {
	i.removeDerivation(d)
	i.cancelOrphans(at)
	if d.Rebuild == nil || !d.Rebuild.Frozen {
		return
	}
	for _, other := range i.Derivations() {
		if r := other.Rebuild; r != nil && r.Frozen && r.Phase == RebuildWaiting && r.Copy.Halted == "" {
			waiting := *r.Copy
			waiting.halt(at, "paused: a rebuild that it may have waited for was canceled; resume it to use the old results of that derivation")
			i.putDerivation(&waiting)
		}
	}
}

func (c AdvanceRebuild) apply(next *Image, at time.Time) (Result, error) {
	step := next.DerivationByID(c.ID)
	if step == nil || !step.IsCopy() {
		return Result{}, errcode.New(errcode.VersionConflict, "the rebuild has ended")
	}
	d := *next.Derivation(step.Name)
	r := *d.Rebuild
	if c.Claims {
		r.Attempt++
	}
	if r.Attempt != c.Attempt {
		return Result{}, errcode.New(errcode.VersionConflict, "another attempt continues the rebuild of derivation %s", d.Name)
	}
	switch {
	case c.Phase == RebuildDone && r.Phase == RebuildWriting:
		return next.finishRebuild(&d, c.Ends, at)
	case c.Phase != RebuildDone && r.Phase.Before(c.Phase):
		r.Phase, r.Problem, r.Copy = c.Phase, "", new(*r.Copy)
		r.Copy.Held, r.Copy.HeldTail = RebuildStopping.Before(c.Phase), RebuildDraining.Before(c.Phase)
		if r.Copy.Follows && RebuildBuilding.Before(c.Phase) {
			r.Copy.Held, r.Copy.HeldTail = true, true
		}
	case c.Phase != "":
		return Result{}, errcode.New(errcode.VersionConflict, "the rebuild of derivation %s is %s", d.Name, r.Phase)
	case c.Backfilled && r.Copy.Backfills():
		defer next.dropStandIn(r.Copy.Topic) // once the copy no longer names it
		r.Copy = new(*r.Copy)
		r.Copy.Topic = r.Copy.Backfill.Topic
	case c.Until != nil:
		r.Until = c.Until
	case !c.Claims:
		r.Problem = c.Problem
	}
	d.Rebuild = &r
	next.putDerivation(&d)
	return Result{Changed: true, Derivation: &d}, nil
}

// finishRebuild makes the copy the derivation. The pause of a user and the holds of a deployment stay.
func (i *Image) finishRebuild(old *Derivation, ends map[string][]int64, at time.Time) (Result, error) {
	i.beginBackfills(old.Rebuild.Copy, ends)
	i.removeDerivation(old)
	d := *old.Rebuild.Copy
	d.Superseded = !old.Rebuild.Mixed && d.RecomputesEvents()
	d.Topic, d.StandIns, d.Follows, d.Backfill = old.Topic, nil, false, nil
	d.StartFrom, d.FirstID, d.UpdatedAt = old.Rebuild.StartFrom, cmp.Or(old.FirstID, old.ID), at
	d.Paused, d.Held, d.HeldTail = d.Paused || old.Paused && old.Halted == "", old.Held, old.HeldTail
	if d.Version < old.Version { // the old version has repartitioned itself meanwhile
		if err := i.renewShuffle(&d, at); err != nil {
			return Result{}, err
		}
	}
	i.putDerivation(&d)
	return Result{Changed: true, Derivation: &d}, nil
}

func (c CancelRebuild) apply(next *Image, at time.Time) (Result, error) {
	old := next.Derivation(c.Name)
	switch {
	case old == nil:
		return Result{}, errcode.New(errcode.UnknownDerivation, "there is no derivation %q", clip(c.Name))
	case old.Rebuild == nil:
		return Result{}, errcode.New(errcode.NotFound, "derivation %s is not being rebuilt", c.Name)
	case old.Rebuild.Phase == RebuildWriting:
		return Result{}, errWriting(c.Name)
	}
	next.abandon(old, at)
	d := *old
	d.Rebuild = nil
	if old.Rebuild.Frozen {
		d.halt(at, "paused: its rebuild was canceled, and the steps around it expect the new stages; apply them again, "+
			"or resume it to run the old stages in the new flow")
	}
	next.putDerivation(&d)
	return Result{Changed: true, Derivation: &d}, nil
}

// resumeCopy resumes the copy of a derivation if the command is for its pause, and returns the derivation afterwards.
func (c AlterDerivation) resumeCopy(next *Image, old *Derivation, at time.Time) (_ *Derivation, resumed bool, _ error) {
	if old.Rebuild == nil {
		return old, false, nil
	}
	if c.StartFrom != "" {
		return nil, false, refuseDuringRebuild(old)
	}
	d := *old.Rebuild.Copy
	if d.Halted == "" || c.Paused == nil || *c.Paused || c.Skip != nil && c.Skip.Version != d.Version {
		return old, false, nil
	}
	if c.Skip != nil {
		err := c.addSkip(next, &d)
		if topic := c.Skip.DeadLetterTopic; err == nil && topic != "" {
			err = next.addStandIn(&d, StandIn{Topic: topic, Letters: true}, at)
		}
		if err != nil {
			return nil, false, err
		}
	}
	d.Paused, d.Halted, d.UpdatedAt = false, "", at
	d.Resumed++
	next.putDerivation(&d)
	return next.Derivation(d.Name), true, nil
}

// refuseDuringRebuild refuses a change in place of a derivation that is being rebuilt. d may be nil.
func refuseDuringRebuild(d *Derivation) error {
	if d == nil || d.Rebuild == nil {
		return nil
	}
	return errcode.New(errcode.RebuildRequired, "derivation %s is being rebuilt; wait until that has finished, or cancel it", d.Name)
}

// validRebuild reports whether the rebuild of a derivation from a snapshot fits it and the topics.
func (i *Image) validRebuild(d *Derivation) bool {
	if d.IsCopy() || d.Rebuild == nil {
		return !d.IsCopy()
	}
	c := d.Rebuild.Copy
	return c != nil && c.IsCopy() && c.Name == d.Name && c.Rebuild == nil && i.validShuffle(c)
}
