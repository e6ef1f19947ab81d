package metadata

import (
	"cmp"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/errcode/remedy"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/wasm/abi"
)

// NameWasUsed reports whether a view with the command's name may have existed; see ReusesName.
func (c PutView) NameWasUsed(i *Image) bool { return Lineage{i}.lastVersion(countView, c.Name) > 0 }

func (c PutView) apply(next *Image, at time.Time) (Result, error) {
	old := next.views.Get(c.Name)
	if err := expectVersion("view "+c.Name, c.Expected, viewVersion(old)); err != nil {
		return Result{}, err
	}
	if old == nil {
		if err := next.checkNewName("view", c.Name); err != nil {
			return Result{}, err
		}
	}
	if _, err := next.mustTopic(c.Topic); err != nil {
		return Result{}, err
	}
	stages, err := next.ResolveStages(abi.PlaceView, c.Topic, c.Stages)
	if err != nil {
		return Result{}, err
	}
	if c.HiddenRows != "" && c.HiddenRows != HiddenRowsOmit && c.HiddenRows != HiddenRowsTombstone {
		return Result{}, errcode.New(errcode.InvalidRequest, "view %s: hidden_rows must be tombstone or omit, not %q", c.Name, clip(c.HiddenRows))
	}
	if old != nil && old.Topic == c.Topic && SameStages(old.Stages, stages) && old.HiddenRows == c.HiddenRows {
		return Result{View: old}, nil
	}
	v := &View{Name: c.Name, Topic: c.Topic, Version: next.count(countView, c.Name), Stages: stages, UpdatedAt: at, HiddenRows: c.HiddenRows}
	if old != nil {
		v.FirstVersion = old.FirstVersion
	} else if c.ReusesName {
		v.FirstVersion = v.Version
	}
	if old != nil && old.Topic == c.Topic {
		v.Skips = old.Skips
	}
	next.views = next.views.With(c.Name, v)
	next.names = next.names.With(collisionKey(c.Name), c.Name)
	return Result{Changed: true, Created: old == nil, View: v}, nil
}

func (c DeleteView) apply(next *Image, _ time.Time) (Result, error) {
	v := next.views.Get(c.Name)
	if err := expectVersion("view "+c.Name, c.Expected, viewVersion(v)); err != nil {
		return Result{}, err
	}
	if v == nil {
		return Result{}, errcode.New(errcode.UnknownView, "there is no view %q", clip(c.Name))
	}
	if users := (Connectors{next}).using(c.Name); len(users) > 0 {
		return Result{}, errcode.New(errcode.TopicInUse, "view %s is used by %s: delete or change those first", c.Name, listed(users)).
			With("used_by", users)
	}
	next.views = next.views.Without(c.Name)
	next.names = next.names.Without(collisionKey(c.Name))
	return Result{Changed: true, View: v}, nil
}

// viewVersion is 0 when there is no view.
func viewVersion(v *View) uint64 {
	if v == nil {
		return 0
	}
	return v.Version
}

// continueFrom copies what a new version keeps of the previous one.
func (d *Derivation) continueFrom(old *Derivation, agreed int) {
	d.ID, d.SourcePartitions, d.Paused = old.ID, old.SourcePartitions, old.Paused && old.Halted == ""
	d.FirstID, d.Skips, d.OrderedLate, d.Superseded = old.FirstID, old.Skips, old.OrderedLate, old.Superseded
	d.Routed, d.RoutesNoted, d.Inputs = old.Routed, old.RoutesNoted, old.Inputs
	if agreed >= FlowVersion { // a resume acknowledges discarded records, and a new version must not
		d.Resumed = old.Resumed
	}
}

func (c PutDerivation) apply(next *Image, at time.Time) (Result, error) {
	if err := CheckName(errcode.InvalidRequest, "derivation", c.Name); err != nil {
		return Result{}, err
	}
	source, err := next.mustTopic(c.Topic)
	if err == nil {
		err = writable(next.mustTopic(c.Output))
	}
	if err != nil {
		return Result{}, err
	}
	old := next.derivations.Get(c.Name)
	if err := expectVersion("derivation "+c.Name, c.Expected, derivationVersion(old, c.Expected)); err != nil {
		return Result{}, err
	}
	if err := c.checkInputs(next, old); err != nil {
		return Result{}, err
	}
	start, err := c.startFrom(old)
	if err = cmp.Or(err, refuseDuringRebuild(old)); err != nil {
		return Result{}, err
	}
	stages, err := next.ResolveStages(abi.PlaceDerivation, c.Topic, c.Stages)
	if err == nil {
		err = c.NewTopics.provide(next, stages, at)
	}
	if err != nil {
		return Result{}, err
	}
	d := &Derivation{Name: c.Name, Topic: c.Topic, Output: c.Output, StartFrom: start, Stages: stages, UpdatedAt: at, Inputs: c.Inputs}
	current, err := c.identify(next, old, d)
	if err != nil {
		return Result{}, err
	}
	if d.IdleTimeoutMS, err = c.idleTimeout(source, old); err != nil {
		return Result{}, err
	}
	d.Reading, err = c.reading(old)
	if err := cmp.Or(err, d.checkLoop(next)); err != nil {
		return Result{}, err
	}
	if old != nil {
		if SameStages(current, stages) && old.IdleTimeoutMS == d.IdleTimeoutMS {
			return next.nameReading(old, d.Reading), nil
		}
		if d.Retired, err = c.retire(old); err != nil {
			return Result{}, err
		}
		d.continueFrom(old, next.AgreedVersion())
	} else {
		d.ID, d.RoutesNoted = next.nextDerived, next.AgreedVersion() >= FlowVersion
		next.nextDerived++
		d.beginInputs(next)
		if c.Retire {
			d.SourcePartitions = next.topics.Get(c.Topic).Partitions
		}
	}
	d.Version = next.count(countDerivation, c.Name)
	if err := c.group(next, old, d, current); err != nil {
		return Result{}, err
	}
	next.putDerivation(d)
	return Result{Changed: true, Created: old == nil, Derivation: d}, nil
}

// MaxRetiredDerivations is how many replaced versions of a derivation are kept at a time.
const MaxRetiredDerivations = 8

// retire is the versions that are kept once the command has replaced old.
func (c PutDerivation) retire(old *Derivation) ([]Revision, error) {
	if !c.Retire {
		return old.Retired, nil
	}
	if len(old.Retired) >= MaxRetiredDerivations {
		return nil, errcode.New(errcode.DerivationBusy,
			"derivation %s already has %d unfinished versions; check its progress for the cause, and retry when some have finished",
			c.Name, len(old.Retired))
	}
	return append(slices.Clone(old.Retired), old.current()), nil
}

// Settles reports whether a replaced version is needed no longer.
func (c SettleDerivation) Settles(r Revision) bool {
	return r.Version < c.Version && !slices.Contains(c.Keep, r.Version)
}

func (c SettleDerivation) apply(next *Image, _ time.Time) (Result, error) {
	old := next.DerivationByID(c.ID)
	if old == nil {
		return Result{}, errcode.New(errcode.UnknownDerivation, "there is no derivation with the id %d", c.ID)
	}
	old = old.Declared()
	d := *old
	d.Retired = slices.DeleteFunc(slices.Clone(old.Retired), c.Settles)
	if len(d.Retired) == len(old.Retired) {
		return Result{Derivation: old}, nil
	}
	next.putDerivation(&d)
	return Result{Changed: true, Derivation: &d}, nil
}

// putDerivation stores a derivation, or the copy of its rebuild.
func (i *Image) putDerivation(d *Derivation) {
	if d.IsCopy() {
		d = i.withCopy(d)
	}
	i.derivations = i.derivations.With(d.Name, d)
	for _, step := range d.runningSteps() {
		i.derivedByID = i.derivedByID.With(step.ID, step)
	}
}

// startFrom checks where the derivation begins, and that a replaced one stays where it is.
func (c PutDerivation) startFrom(old *Derivation) (string, error) {
	start := c.StartFrom
	switch {
	case c.Begin != "":
		start = c.Begin
	case start == "" && old != nil:
		start = old.StartFrom
	case start == "":
		start = StartEarliest
	case start != StartEarliest && start != StartLatest:
		return "", errcode.New(errcode.InvalidRequest, "derivation %s: start_from must be earliest or latest, not %q", c.Name, clip(start))
	}
	if _, err := ParseStart(start); err != nil {
		return "", err
	}
	if old != nil && (old.Topic != c.Topic || old.Output != c.Output || old.StartFrom != start) {
		return "", remedy.AlterDerivation.New(errcode.AlreadyExists,
			"derivation %s runs from %s (%s) to %s and its progress is tracked there",
			c.Name, old.Topic, old.StartFrom, old.Output)
	}
	return start, nil
}

// checkLoop refuses a derivation whose output or dead letters would return to its source through other derivations.
// Brokers of all releases must agree on the result, so it ignores the other resources.
func (d *Derivation) checkLoop(i *Image) error {
	b := flowBuilder{Builder: new(flow.Builder), image: i}
	for _, each := range d.withFollowers(i) {
		for _, topic := range each.Sources() {
			b.Topic(topic)
		}
		b.addDerivation(each)
	}
	graph := b.Graph()
	for _, topic := range d.Sources() {
		source := flow.Topic.Named(topic)
		if cycle := graph.Path(func(e flow.Edge) bool { return flow.Carries(e) && e.Kind != flow.Route }, source, source); cycle != nil {
			return errcode.New(errcode.InvalidPipeline, "derivation %s would feed itself: its records return to %s through %s",
				d.Name, topic, cycle[len(cycle)-1].From).With("derivation", cycle[len(cycle)-1].From.Name)
		}
	}
	return nil
}

// withFollowers returns d, and the other derivations that get records or dead letters from it.
func (d *Derivation) withFollowers(i *Image) []*Derivation {
	found, seen := []*Derivation{d}, map[string]bool{d.Name: true}
	for reached, done := map[string]bool{}, 0; done < len(found); {
		for _, each := range found[done:] {
			reached[each.Output] = true
			for _, s := range each.Stages {
				reached[s.DeadLetterTopic] = true
			}
		}
		done = len(found)
		for name, other := range i.derivations.All() {
			if (reached[other.Topic] || slices.ContainsFunc(other.Inputs, func(in Input) bool { return reached[in.Topic] })) && !seen[name] {
				found, seen[name] = append(found, other), true
			}
		}
	}
	return found
}

func (c DeleteDerivation) apply(next *Image, at time.Time) (Result, error) {
	d := next.derivations.Get(c.Name)
	if err := expectVersion("derivation "+c.Name, c.Expected, derivationVersion(d, c.Expected)); err != nil {
		return Result{}, err
	}
	if d == nil {
		return Result{}, errcode.New(errcode.UnknownDerivation, "there is no derivation %q", clip(c.Name))
	}
	next.abandon(d, at)
	return Result{Changed: true, Derivation: d}, nil
}

// derivationVersion is 0 when there is no derivation. A version that the derivation has made itself has the definition of the
// one before, so a caller may expect either.
func derivationVersion(d *Derivation, expected *uint64) uint64 {
	if d == nil {
		return 0
	}
	if expected != nil && d.Version == d.Converted && *expected == d.Version-1 {
		return *expected
	}
	return d.Version
}
