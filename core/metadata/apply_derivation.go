package metadata

import (
	"slices"
	"strconv"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
)

// Where a derivation begins: one of these, an offset, or a time as in RFC 3339.
const (
	StartEarliest = "earliest"
	StartLatest   = "latest"
)

// Start is where a derivation begins in each partition of its source. The zero value is the earliest record.
type Start struct {
	Latest bool
	Offset int64     // a partition that does not reach to it is derived from its end
	Time   time.Time // the first record that is not older; zero for none
}

// ParseStart reads what a derivation's StartFrom says.
func ParseStart(text string) (Start, error) {
	switch text {
	case StartEarliest:
		return Start{}, nil
	case StartLatest:
		return Start{Latest: true}, nil
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && n >= 0 {
		return Start{Offset: n}, nil
	}
	if at, err := time.Parse(time.RFC3339Nano, text); err == nil {
		return Start{Time: at}, nil
	}
	return Start{}, errcode.New(errcode.InvalidRequest,
		"start_from must be earliest, latest, an offset or a time such as 2006-01-02T15:04:05Z, not %q", clip(text))
}

// The values of Derivation.IdleTimeoutMS that are no durations. IdleTimeoutAuto needs DefaultsVersion.
const (
	IdleTimeoutOff  = -1
	IdleTimeoutAuto = -2
)

// FormerIdleTimeoutMS stands for IdleTimeoutAuto in a cluster that is below DefaultsVersion.
const FormerIdleTimeoutMS = 30_000

const maxIdleTimeoutMS = 365 * 24 * 60 * 60 * 1000

// hasTimeDefaults reports whether the command sets IdleTimeoutAuto or a Stage.DefaultGrace, which every DefaultKeep comes with.
func (c PutDerivation) hasTimeDefaults() bool {
	return c.IdleTimeoutMS == IdleTimeoutAuto || c.DefaultIdleTimeoutMS == IdleTimeoutAuto ||
		slices.ContainsFunc(c.Stages, func(s Stage) bool { return s.DefaultGrace != "" })
}

// idleTimeout returns the idle timeout of the version that replaces old, which is nil for a new derivation.
func (c PutDerivation) idleTimeout(source *Topic, old *Derivation) (int64, error) {
	switch ms := c.IdleTimeoutMS; {
	case ms < IdleTimeoutAuto || ms > maxIdleTimeoutMS:
		return 0, errcode.New(errcode.InvalidRequest,
			"idle_timeout_ms must be from 1 to %d (365 days), -1 for off or -2 for auto, not %d", int64(maxIdleTimeoutMS), ms)
	case ms > 0 && source.Link != nil && len(c.Inputs) == 0 && (old == nil || ms != old.IdleTimeoutMS):
		return 0, errcode.New(errcode.InvalidRequest,
			"topic %s is linked, and an idle timeout needs to write to the source; omit it, or derive into a local topic first", source.Name)
	case ms != 0:
		return ms, nil
	case old != nil:
		return old.IdleTimeoutMS, nil
	}
	return c.DefaultIdleTimeoutMS, nil
}

// apply changes whether a derivation runs, and where it begins. One that begins anew gets another id: so no partition
// remembers how far it was, as after a deletion.
func (c AlterDerivation) apply(next *Image, at time.Time) (Result, error) {
	old := next.derivations.Get(c.Name)
	if err := expectVersion("derivation "+c.Name, c.Expected, derivationVersion(old, c.Expected)); err != nil {
		return Result{}, err
	}
	if old == nil {
		return Result{}, errcode.New(errcode.UnknownDerivation, "there is no derivation %q", clip(c.Name))
	}
	old, resumed, err := c.resumeCopy(next, old, at)
	if err != nil || resumed && c.Skip != nil {
		return Result{Changed: true, Derivation: old}, err
	}
	d := *old
	if c.Skip != nil {
		if err := c.addSkip(next, &d); err != nil {
			return Result{}, err
		}
	}
	if d.Halted != "" && (c.Paused != nil || c.StartFrom != "") {
		d.Paused, d.Halted = false, ""
	}
	if c.Paused != nil {
		d.Paused = *c.Paused
	}
	if c.Paused != nil && !d.Paused {
		d.Resumed++
	}
	if c.StartFrom == "" && d.Paused == old.Paused && d.Resumed == old.Resumed && d.Halted == old.Halted {
		return Result{Derivation: old}, nil
	}
	d.UpdatedAt = at
	if c.StartFrom != "" {
		if _, err := ParseStart(c.StartFrom); err != nil {
			return Result{}, err
		}
		if d.OnRows() {
			return Result{}, refuseInPlace(d.Name, "it reads rows, and a replay would not delete the results of rows that are gone")
		}
		d.StartFrom = c.StartFrom
		next.restart(old, &d, at)
		if err := next.replayShuffle(c.Grouping, old, &d); err != nil {
			return Result{}, err
		}
	}
	next.putDerivation(&d)
	return Result{Changed: true, Derivation: &d}, nil
}

// restart gives d, a copy of old, a new id and version, so that it has no positions and no state. The caller sets its Shuffle.
func (i *Image) restart(old, d *Derivation, at time.Time) {
	i.forgetShuffle(old)
	if d.FirstID == 0 && i.AgreedVersion() >= WatermarkVersion {
		d.FirstID = old.ID
	}
	d.ID, d.Version, d.Retired, d.UpdatedAt = i.nextDerived, i.count(countDerivation, d.Name), nil, at
	d.SourcePartitions, d.Removed, d.Skips, d.OrderedLate = i.topics.Get(d.Topic).Partitions, nil, nil, false
	i.nextDerived++
	d.beginInputs(i)
}

// HaltDerivation pauses a derivation whose module does not come to an end. It does nothing if the derivation has been deleted,
// replaced, paused or resumed since the task began that found this.
type HaltDerivation struct {
	Name    string `json:"name"`
	Version uint64 `json:"version"`
	Resumed int64  `json:"resumed,omitempty"`
	Reason  string `json:"reason"`
}

func (HaltDerivation) kind() (string, int) { return "halt_derivation", 1 }

func (c HaltDerivation) apply(next *Image, at time.Time) (Result, error) {
	old := next.derivations.Get(c.Name)
	if old != nil && old.Version != c.Version {
		old = old.Latest()
	}
	if old == nil || old.Version != c.Version || old.Resumed != c.Resumed || old.Paused {
		return Result{}, nil
	}
	d := *old
	d.halt(at, c.Reason)
	next.putDerivation(&d)
	return Result{Changed: true, Derivation: &d}, nil
}

// halt pauses a derivation that is not shared yet.
func (d *Derivation) halt(at time.Time, reason string) {
	d.Paused, d.Halted, d.UpdatedAt = true, reason, at
}
