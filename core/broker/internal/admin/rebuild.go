package admin

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/errcode/remedy"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/core/stream/derive"
	"github.com/wasmill/wasmill/core/stream/flows"
)

// rebuildWait is how long a change waits for its rebuild. It is less than the timeouts of the clients.
const rebuildWait = 20 * time.Second

// RebuildRequest asks for the rebuild of a derivation with a definition.
type RebuildRequest struct {
	Name     string
	Spec     api.DerivationSpec // its StartFrom may be empty
	Expected *uint64
	Allow    api.RebuildSpec // without Reads and Stages
	// Permits authorizes the rebuild of a further derivation. If it is nil, all are permitted.
	Permits func(name string) bool
}

// Definition returns the latest definition of a derivation. Unless that reads rows, its built-in plugins lose their versions,
// because earlier builds cannot read rows.
func (svc *Derivations) Definition(ctx context.Context, name string) (spec api.DerivationSpec, _ error) {
	if err := svc.Fresh.Refresh(ctx); err != nil {
		return spec, err
	}
	image := svc.Meta.Image()
	if image.Derivation(name) == nil {
		return spec, remedy.ListDerivations.New(errcode.UnknownDerivation, "there is no derivation %q", name)
	}
	d := image.Derivation(name).Latest()
	shown := shape.Derivation(d)
	for i, s := range d.Stages {
		if m := image.Module(s.Module, s.Version); !d.OnRows() && m != nil && builtin.Name(m.SHA256) == s.Module &&
			builtin.Name(image.Module(s.Module, 0).SHA256) == s.Module {
			shown.Stages[i].Version = 0
		}
	}
	return api.DerivationSpec{Topic: image.Derivation(name).Topic, Inputs: shown.Inputs, Output: d.Output, Stages: shown.Stages}, nil
}

// Rebuild starts a rebuild, or joins one that has the same definition. It returns the id of the copy.
func (svc *Derivations) Rebuild(ctx context.Context, r RebuildRequest) (id uint64, _ error) {
	image := svc.Meta.Image()
	command, err := svc.RebuildCommand(ctx, image, r)
	if err != nil {
		return 0, err
	}
	next, begun, err := metadata.Apply(image, metadata.Entry{At: time.Now(), Command: command})
	if err != nil {
		return 0, err
	}
	if begun.Changed {
		if command, err = svc.CompleteRebuild(ctx, next.Rebuilt(r.Name), command, r); err != nil {
			return 0, err
		}
	}
	if begun, err = svc.Transforms.Commit(ctx, command); err != nil {
		return 0, err
	}
	return begun.Derivation.Latest().ID, nil
}

// RebuildAgain starts a rebuild with the latest definition of a derivation, on the broker's own behalf.
func (svc *Derivations) RebuildAgain(ctx context.Context, name string) error {
	spec, err := svc.Definition(ctx, name)
	if err != nil {
		return err
	}
	r := RebuildRequest{Name: name, Spec: spec}
	if d := svc.Meta.Image().Derivation(name); d != nil && d.Rebuild != nil { // the rebuild that it replaces has passed the checks
		r.Allow = api.RebuildSpec{AllowMixed: d.Rebuild.Mixed, AllowDuplicates: true, AllowDataLoss: d.Rebuild.Lossy}
	}
	_, err = svc.Rebuild(ctx, r)
	return err
}

// AwaitRebuild describes a derivation when the rebuild with an id has ended or has paused itself, or after rebuildWait.
func (svc *Derivations) AwaitRebuild(ctx context.Context, name string, id uint64) (*api.Derivation, error) {
	wait, cancel := context.WithTimeout(ctx, rebuildWait)
	defer cancel()
	defer context.AfterFunc(svc.Lifetime, cancel)()
	for image := svc.Meta.Image(); wait.Err() == nil; image = svc.Meta.Image() {
		d := image.DerivationByID(id)
		if d == nil {
			return nil, errcode.New(errcode.VersionConflict, "the rebuild of derivation %s was canceled or replaced", name)
		}
		if !d.IsCopy() || d.Halted != "" {
			if err := svc.Changes.AwaitServed(ctx); err != nil {
				return nil, err
			}
			break
		}
		_, _ = svc.Meta.WaitVersion(wait, image.Version()) // it fails only when the wait ends
	}
	return svc.Derivation(ctx, name)
}

// CancelRebuild implements broker.Rebuilds.Cancel.
func (svc *Derivations) CancelRebuild(ctx context.Context, name string) error {
	_, err := svc.Changes.Serve(ctx, metadata.CancelRebuild{Name: name}, "")
	return err
}

// RebuildCommand returns the command that starts a rebuild in an image. CompleteRebuild must follow.
func (svc *Derivations) RebuildCommand(ctx context.Context, image *metadata.Image, r RebuildRequest) (c metadata.BeginRebuild, _ error) {
	if !svc.Meta.Image().Upgraded() {
		return c, errcode.New(errcode.UnsupportedVersion, "a rebuild needs format version %d; finish the upgrade first", metadata.KnownVersion)
	}
	without, deleted, err := metadata.Apply(image, metadata.Entry{At: time.Now(), Command: metadata.DeleteDerivation{Name: r.Name}})
	if err != nil {
		return c, err
	}
	old, spec := deleted.Derivation, r.Spec
	spec.Reads, spec.IdleTimeoutMS = cmp.Or(spec.Reads, old.Latest().Reading), cmp.Or(spec.IdleTimeoutMS, old.Latest().IdleTimeoutMS)
	if old.Rebuild != nil {
		spec.StartFrom = cmp.Or(spec.StartFrom, old.Rebuild.StartFrom)
	}
	c.StartFrom, c.Mixed, c.Lossy = cmp.Or(spec.StartFrom, old.StartFrom), r.Allow.AllowMixed, r.Allow.AllowDataLoss
	if spec.StartFrom = c.StartFrom; c.StartFrom == metadata.StartLatest {
		spec.StartFrom = metadata.StartEarliest
	}
	if c.Put, err = svc.On(without).DerivationCommand(ctx, r.Name, spec, r.Expected); err != nil {
		return c, err
	}
	if c.Put.Rows != nil && (old.Strays == metadata.StraysFound || old.Latest().Strays == metadata.StraysFound) {
		c.Put.Rows.Scattered = true
	}
	c.StandIns = []metadata.StandIn{{Topic: old.Output}}
	next, _, err := metadata.Apply(image, metadata.Entry{At: time.Now(), Command: c})
	if err != nil {
		return c, err
	}
	rebuilt := next.Rebuilt(r.Name)
	c.StandIns = standIns(rebuilt, r.Name)
	c.Follows, err = svc.follows(ctx, rebuilt, old)
	return c, err
}

// follows decides metadata.Derivation.Follows for the new version, which is in rebuilt. It refuses events that it cannot continue.
func (svc *Derivations) follows(ctx context.Context, rebuilt *metadata.Image, old *metadata.Derivation) (bool, error) {
	was, err := derive.TimersOf(ctx, svc.Transforms.Loader, rebuilt, old)
	if err != nil {
		return false, err
	}
	now, err := derive.TimersOf(ctx, svc.Transforms.Loader, rebuilt, rebuilt.Derivation(old.Name))
	if err != nil {
		return false, err
	}
	all := standIns(rebuilt, old.Name)
	events := slices.IndexFunc(all, func(s metadata.StandIn) bool { return s.Events })
	if events >= 0 && (was.Indivisible() || now.Indivisible()) {
		return false, errcode.New(errcode.InvalidRequest, "derivation %s cannot be rebuilt, because it has sessions, a threshold or an "+
			"outer join, so a record could be in two results in topic %s, or in none; change its stages without a rebuild, or create a "+
			"derivation with a new output topic", old.Name, all[events].Topic)
	}
	if events >= 0 && !now.Match(was) {
		return false, errcode.New(errcode.InvalidRequest, "derivation %s cannot be rebuilt, because the new stages have other windows, "+
			"intervals or timestamps, so the events in topic %s would overlap or leave a gap; create a derivation with a new output topic",
			old.Name, all[events].Topic)
	}
	return events >= 0 || now.Wait() && now.Match(was), nil
}

// standIns lists the topics that a derivation is known to write to.
func standIns(rebuilt *metadata.Image, name string) (all []metadata.StandIn) {
	d := rebuilt.Derivation(name)
	for _, e := range flows.Of(rebuilt).From(flow.Derivation.Named(name)) {
		if letters := e.Kind == flow.DeadLetter; !e.Possible {
			events := !letters && !d.OnRows() && !rebuilt.Topic(e.To.Name).Compacted()
			all = append(all, metadata.StandIn{Topic: e.To.Name, Letters: letters, Events: events})
		}
	}
	for _, s := range d.Skips {
		if rebuilt.Topic(s.DeadLetterTopic) != nil {
			all = append(all, metadata.StandIn{Topic: s.DeadLetterTopic, Letters: true})
		}
	}
	return all
}

// checkRebuild refuses a rebuild that would lose or expose results. In rebuilt, it has finished. reads says whether anything needs
// the old records of its source.
func (svc *Derivations) checkRebuild(ctx context.Context, rebuilt *metadata.Image, name string, reads bool, allow api.RebuildSpec) error {
	d, old := rebuilt.Derivation(name), svc.Meta.Image().Derivation(name)
	from := d.StartFrom
	if from == metadata.StartLatest {
		from = metadata.StartEarliest
	}
	if reads && !allow.AllowDataLoss && !svc.isCleared(ctx, old) {
		if err := svc.checkSources(ctx, rebuilt, d, from); err != nil {
			return err
		}
	}
	if allow.AllowMixed {
		return nil
	}
	for _, s := range standIns(rebuilt, name) {
		if s.HasRows() && flows.HasOtherWriter(rebuilt, s.Topic, name) {
			return errcode.New(errcode.InvalidRequest, "derivation %s cannot be rebuilt, because topic %s has another writer, so it is "+
				"unknown which rows to remove; give each writer its own topic, or keep the old rows with allow_mixed (--allow-mixed)",
				name, s.Topic)
		}
	}
	return svc.CheckStart(ctx, rebuilt, name, from)
}

// checkSources refuses a rebuild whose sources lack records that the results may stem from.
func (svc *Derivations) checkSources(ctx context.Context, rebuilt *metadata.Image, d *metadata.Derivation, from string) error {
	start, err := metadata.ParseStart(from)
	if err != nil {
		return err
	}
	gap, err := svc.findLostRecords(ctx, rebuilt, d, start, !d.OnRows() && d.KeepsState(rebuilt))
	if err != nil || gap == "" {
		return err
	}
	return errcode.New(errcode.InvalidRequest, "the rebuild of derivation %s would remove or change results that it cannot compute "+
		"again, because %s; accept the loss with allow_data_loss (--allow-data-loss), or change its stages only for later "+
		"records with allow_mixed (--allow-mixed)", d.Name, gap)
}

// describeRebuild returns nil for a derivation without a rebuild.
func (svc *Derivations) describeRebuild(ctx context.Context, r *metadata.Rebuild) *api.Rebuild {
	if r == nil {
		return nil
	}
	copied := svc.describeDerivation(ctx, r.Copy)
	info := &api.Rebuild{
		ID: copied.ID, Version: copied.Version, Phase: string(r.Phase), StartedAt: r.StartedAt, Frozen: r.Frozen, Cause: r.Cause,
		Paused: copied.Paused, PausedRecord: copied.PausedRecord, Error: cmp.Or(copied.PauseReason, r.Problem),
	}
	for _, p := range slices.Backward(copied.Progress) {
		info.Processed, info.Lag, info.Error = info.Processed+p.NextOffset, info.Lag+p.Lag, cmp.Or(info.Error, p.Error)
	}
	return info
}
