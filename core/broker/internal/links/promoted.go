package links

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/connectors"
	"github.com/wasmill/wasmill/core/connect/link"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/task/supervise"
)

// WatchPromoted counts stranded records and resumes retention until ctx ends. It does not depend on the runs of links,
// because a promotion pauses its link.
func (s *Service) WatchPromoted(ctx context.Context) {
	var watchers supervise.Group[uint64, *connectors.Instance]
	defer watchers.Wait()
	every(ctx, time.Second, func() {
		var suspended []*metadata.Topic
		promoters := map[uint64]*connectors.Instance{}
		for t := range s.Topics.Catalog.States {
			if id := t.Meta.PromotedFrom; t.Meta.Promotion != nil && promoters[id] == nil {
				promoters[id] = s.promoter(ctx, id)
			}
			if t.Meta.Promotion.SuspendsRetention() {
				suspended = append(suspended, t.Meta)
			}
		}
		watchers.Retain(func(id uint64) bool { return promoters[id] != nil })
		for id, in := range promoters {
			if current, _ := watchers.Current(id); in != nil && current != in {
				watchers.Start(ctx, id, in, func(ctx context.Context) { s.watchStranded(ctx, in) })
			}
		}
		if s.Topics.Meta.Leader() == s.Topics.ID {
			s.resumeRetention(ctx, suspended)
		}
	})
}

// every calls do after each pause, until ctx ends.
func every(ctx context.Context, pause time.Duration, do func()) {
	for {
		select {
		case <-time.After(pause):
			do()
		case <-ctx.Done():
			return
		}
	}
}

// promoter returns nil unless a link exists and may use its credentials.
func (s *Service) promoter(ctx context.Context, id uint64) *connectors.Instance {
	c := metadata.Connectors{Image: s.Topics.Meta.Image()}.ByID(id)
	if c == nil || c.Halted != "" || s.Connectors.Rules.CheckCreator(c) != nil {
		return nil
	}
	if in, err := s.Connectors.Open(ctx, api.KindLink, c.Name); err == nil && in.Connector.ID == id {
		return in
	}
	return nil
}

// connect opens the stored definition of a link. The caller must call Close.
func (s *Service) connect(in *connectors.Instance) (*link.Link, error) {
	spec, err := decode[api.LinkSpec](in.Connector.Spec)
	if err != nil {
		return nil, err
	}
	return s.open(in, spec, s.board(in.Connector.ID))
}

func (s *Service) watchStranded(ctx context.Context, in *connectors.Instance) {
	l, err := s.connect(in)
	if err != nil {
		in.Logger.Warn("cannot check the source of promoted topics for further records", "error", in.Secrets.ScrubError(err))
		return
	}
	defer l.Close()
	l.WatchStranded(ctx, func() (promoted []link.Promoted) {
		for t := range s.Topics.Catalog.States {
			if t.Meta.PromotedFrom != l.ID || t.Meta.Promotion == nil {
				continue
			}
			if forks := forksOf(t); len(forks) > 0 {
				promoted = append(promoted, link.Promoted{Topic: t.Meta, Forks: forks})
			}
		}
		return promoted
	})
}

// addStranded completes a status with the stranded records of the topics that the caller sees.
func (s *Service) addStranded(status *api.LinkStatus, id uint64, reports map[string]link.Report, sight connectors.Sight) {
	all, failure := link.MergeStranded(s.Topics.Meta.Image(), id, reports)
	status.Stranded = slices.DeleteFunc(all, func(r api.StrandedRecords) bool { return !sight.Topic(r.Topic) })
	var records int64
	var partitions []string
	var qualifier string
	for i, r := range status.Stranded {
		records, partitions = records+r.Records, append(partitions, fmt.Sprint(r.Partition))
		if r.More {
			qualifier = "at least "
		}
		if i+1 < len(status.Stranded) && status.Stranded[i+1].Topic == r.Topic {
			continue
		}
		status.Problems = append(status.Problems, api.LinkProblem{Kind: link.ProblemStranded, Name: r.Topic, Message: fmt.Sprintf(
			"the source has records that were not copied before the promotion (%s%d in partition %s); "+
				"move any producers that still write there, then save the records", qualifier, records, strings.Join(partitions, ", "))})
		records, partitions, qualifier = 0, nil, ""
	}
	if failure != "" && sight.Details {
		status.Problems = append(status.Problems, api.LinkProblem{
			Kind: link.ProblemStranded, Message: "the source cannot be checked for records after the promotion: " + failure,
		})
	}
}

// LocalStranded returns, by link, the stranded records that this broker has counted.
func (s *Service) LocalStranded() map[string][]api.StrandedRecords {
	all, image := map[string][]api.StrandedRecords{}, s.Topics.Meta.Image()
	for _, c := range (metadata.Connectors{Image: image}).List() {
		if c.Kind == string(api.KindLink) {
			all[c.Name], _ = link.MergeStranded(image, c.ID, map[string]link.Report{"": s.board(c.ID).Report(nil)})
		}
	}
	return all
}
