package kafkagroups

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/consume/classicgroup"
	"github.com/wasmill/wasmill/core/consume/groups"
	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/errcode"
)

// OffsetCommit sets offsets of a group. A client that is no member can do so while the group is empty.
type OffsetCommit struct {
	Group   string
	By      classicgroup.Caller
	Offsets []groupstate.Offset
}

// Staging makes a commit part of a transaction. The zero value commits at once.
type Staging struct {
	Transaction string
	// LocalOnly refuses the commit unless this broker coordinates the group. It is set for a request that may have been
	// sent in an earlier transaction, and have waited here while the producer continued at another coordinator.
	LocalOnly bool
}

// Commit implements broker.GroupService.Commit. With a transaction, the offsets wait for its end. errs has an element
// for each offset, which is not nil if the caller was denied; Commit fills in the others and returns it.
func (s *Service) Commit(ctx context.Context, c OffsetCommit, stage Staging, errs []error) ([]error, error) {
	err := s.checkPartitions(ctx, c.Offsets, errs)
	if err != nil {
		return nil, err
	}
	r := &groups.Request{Do: groups.StoreOffsets, Group: c.Group, By: c.By, Transaction: stage.Transaction}
	for i, o := range c.Offsets {
		if errs[i] == nil && len(o.Detail.Metadata) > groupstate.MaxMetadataBytes {
			errs[i] = classicgroup.MetadataTooLarge
		}
		if errs[i] == nil {
			r.Offsets = append(r.Offsets, o)
		}
	}
	if len(r.Offsets) > 0 {
		s.describeLogs(ctx, r)
		serve := s.Groups.ServeKafka
		if stage.LocalOnly {
			serve = s.Groups.ServeKafkaLocally
		}
		_, err = serve(ctx, r)
	}
	for i := range errs {
		if errs[i] == nil {
			errs[i] = err
		}
	}
	return errs, nil
}

// checkPartitions sets the elements of errs that are nil and whose partitions do not exist.
func (s *Service) checkPartitions(ctx context.Context, offsets []groupstate.Offset, errs []error) error {
	var allowed []groupstate.Offset
	for i, o := range offsets {
		if errs[i] == nil {
			allowed = append(allowed, o)
		}
	}
	count, err := s.Groups.Partitions(ctx, allowed)
	if err != nil {
		return err
	}
	unknown := errcode.New(errcode.UnknownTopicOrPartition, "there is no such topic, view or partition")
	for i, o := range offsets {
		if errs[i] == nil && (o.Number < 0 || o.Number >= count(o.Topic)) {
			errs[i] = unknown
		}
	}
	return nil
}

// CommittedOffsets are the offsets of a group in the topics and views that the caller may describe.
type CommittedOffsets struct {
	Offsets  []groupstate.Offset           // sorted by partition
	Unstable map[groupstate.Partition]bool // an open transaction has committed to these
	Refused  map[string]error              // by topic
}

// Stored is the state of a group's offsets at its coordinator. Clients get it only through Select.
type Stored struct {
	offsets  []groupstate.Offset
	unstable []groupstate.Partition
}

// Load reads the offsets of a group, which need not exist.
func (s *Service) Load(ctx context.Context, group string, by classicgroup.Caller) (Stored, error) {
	r := &groups.Request{Do: groups.FetchOffsets, Group: group, By: by, Newest: true}
	answer, err := s.Groups.ServeKafka(ctx, r)
	if err != nil {
		return Stored{}, err
	}
	return Stored{answer.Offsets, answer.Unstable}, nil
}

// Select returns the offsets of some partitions, lowered where their records were lost and raised past their gaps. It
// reuses the memory of stored.
func (s *Service) Select(
	ctx context.Context, stored Stored, wanted func(groupstate.Partition) bool,
) (*CommittedOffsets, error) {
	out := &CommittedOffsets{Unstable: map[groupstate.Partition]bool{}}
	out.Offsets = slices.DeleteFunc(stored.offsets, func(o groupstate.Offset) bool { return !wanted(o.Partition) })
	if err := s.rewind(ctx, out.Offsets); err != nil {
		return nil, err
	}
	if err := s.skipGaps(ctx, out.Offsets); err != nil {
		return nil, err
	}
	for _, p := range stored.unstable {
		if wanted(p) {
			out.Unstable[p] = true
		}
	}
	return out, nil
}

// DeleteOffsets implements broker.GroupService.DeleteOffsets. It treats errs as Commit does.
func (s *Service) DeleteOffsets(
	ctx context.Context, group string, partitions []groupstate.Partition, errs []error,
) ([]error, error) {
	offsets := make([]groupstate.Offset, len(partitions))
	for i, p := range partitions {
		offsets[i].Partition = p
	}
	if err := s.checkPartitions(ctx, offsets, errs); err != nil {
		return nil, err
	}
	r := &groups.Request{Do: groups.DeleteOffsets, Group: group}
	var indexes []int
	for i, o := range offsets {
		if errs[i] == nil {
			r.Offsets, indexes = append(r.Offsets, o), append(indexes, i)
		}
	}
	answer, err := s.Groups.ServeKafka(ctx, r)
	if err != nil {
		return nil, err
	}
	deleted := 0
	for n, refusal := range answer.Refusals {
		if refusal != 0 {
			errs[indexes[n]] = refusal
		} else {
			deleted++
		}
	}
	if deleted > 0 {
		request.LogCall(
			ctx, s.Groups.Logger, "consumer group offsets deleted", "group", group, "partitions", deleted,
		)
	}
	return errs, nil
}
