package admin

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/errcode/remedy"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/derive"
)

// skip resumes a derivation past the record at which it has paused itself.
func (svc *Derivations) skip(ctx context.Context, name string, change api.DerivationChange, expected *uint64) (*api.Derivation, error) {
	s := change.Skip
	if change != (api.DerivationChange{Skip: s}) {
		return nil, errcode.New(errcode.InvalidRequest, "a skip resumes the derivation, and cannot be combined with another change")
	}
	if err := catalog.RefuseInternal(s.DeadLetterTopic); err != nil {
		return nil, err
	}
	if err := svc.Fresh.Refresh(ctx); err != nil {
		return nil, err
	}
	d := svc.Meta.Image().Derivation(name)
	if d == nil {
		return nil, remedy.ListDerivations.New(errcode.UnknownDerivation, "there is no derivation %q", name)
	}
	if d.Latest().Halted != "" {
		d = d.Latest()
	}
	if len(d.Inputs) == 0 && s.Topic == d.Topic {
		s = &api.RecordSkip{Partition: s.Partition, Offset: s.Offset, DeadLetterTopic: s.DeadLetterTopic}
	}
	if err := checkSkip(d, s); err != nil {
		return nil, err
	}
	if err := svc.Topics.EnsureDeadLetterTopic(ctx, s.DeadLetterTopic, d.Topic); err != nil {
		return nil, err
	}
	_, err := svc.alter(ctx, metadata.AlterDerivation{
		Name: name, Paused: new(false), Expected: expected, Resumed: d.Resumed,
		Skip: &metadata.Skip{
			Topic: s.Topic, Partition: s.Partition, Offset: s.Offset, Version: d.Version, DeadLetterTopic: s.DeadLetterTopic,
		},
	})
	if err != nil {
		return nil, err
	}
	return svc.Derivation(ctx, name)
}

// checkSkip does not quote the reason of a pause, which needs a further permission.
func checkSkip(d *metadata.Derivation, s *api.RecordSkip) error {
	refuse := func(format string, args ...any) error {
		return errcode.New(errcode.InvalidRequest, "derivation %s "+format, append([]any{d.Name}, args...)...)
	}
	pause, atRecord := derive.PauseOf(d)
	named := atRecord && pause.Topic == s.Topic && pause.Partition == s.Partition && pause.Offset == s.Offset
	switch {
	case named && !pause.InStage && s.DeadLetterTopic != "":
		return refuse("has paused at its repartitioning, where no stage can write a dead letter; skip the record without a dead-letter topic")
	case named:
		return nil
	case slices.ContainsFunc(d.Skips, func(k metadata.Skip) bool { return k.Names(s.Topic, s.Partition, s.Offset) }):
		return refuse("was already told to skip offset %d of %s; nothing was changed", s.Offset, api.PartitionName(s.Topic, s.Partition))
	case atRecord && s.Topic == "" && pause.Topic != "":
		return refuse("has several inputs; also give the topic of the record, %s", pause.Topic)
	case atRecord:
		return refuse("has paused at offset %d of %s, not at offset %d of %.300s; only that record can be skipped",
			pause.Offset, api.PartitionName(pause.Topic, pause.Partition), s.Offset, api.PartitionName(s.Topic, s.Partition))
	case d.Halted != "":
		return refuse("has not paused at a single record, so there is none to skip; the reason of its pause has the remedy")
	}
	return refuse("has not paused itself; a record can be skipped only when on_error=pause has stopped at it")
}
