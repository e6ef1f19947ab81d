// Package links connects package link to the broker: its partitions, topics, groups, registry and permissions.
package links

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/admin"
	"github.com/wasmill/wasmill/core/broker/internal/connectors"
	"github.com/wasmill/wasmill/core/broker/internal/coordination"
	"github.com/wasmill/wasmill/core/broker/internal/kafkagroups"
	"github.com/wasmill/wasmill/core/broker/internal/position"
	"github.com/wasmill/wasmill/core/connect/link"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/guard/awsauth"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/linkquery"
)

// warnOfSkipsFor is how long skipped offsets make a cluster unhealthy. The status lists them for good.
const warnOfSkipsFor = 24 * time.Hour

// Service implements connectors.Kind for links. It is safe for concurrent use.
type Service struct {
	AWS        *awsauth.Grant
	Connectors *connectors.Service
	Topics     *admin.Topics
	Groups     *kafkagroups.Service
	Schemas    *coordination.Schemas
	Queues     *coordination.Queues
	Validator  *position.Validator
	Restorer   Restorer
	Fetches    *admission.Budget // see link.Options
	Unpack     *record.Budget
	// StepOffsets returns the positions of each derivation and sink that reads a topic, by partition.
	StepOffsets func(context.Context, *metadata.Topic) [][]int64

	boards  connectors.States[link.Board]
	running connectors.States[atomic.Pointer[link.Link]]
}

// Prepare implements connectors.Kind.
func (*Service) Prepare(spec api.LinkSpec, old *api.LinkSpec) (api.LinkSpec, error) {
	return link.Prepare(spec, old)
}

func (s *Service) open(in *connectors.Instance, spec api.LinkSpec, board *link.Board) (*link.Link, error) {
	if in.SecretsErr != nil {
		return nil, in.SecretsErr
	}
	return link.New(link.Options{
		ID: in.Connector.ID, Name: in.Connector.Name, Spec: spec, Local: local{s, in}, Dialer: in.Outbound, Secrets: in.Secrets,
		Board: board, Fetches: s.Fetches, Unpack: s.Unpack, Logger: in.Logger,
		AWS: func() (awsauth.Provider, error) { return s.AWS.For("link", in.Connector.Name) },
	})
}

// Verify implements connectors.Verifier.
func (s *Service) Verify(ctx context.Context, in *connectors.Instance, spec api.LinkSpec) error {
	if spec.SchemaRegistry != nil {
		if err := in.Allow(auth.Alter, auth.TheCluster); err != nil { // as for any import, because ids are global
			return err
		}
	}
	for _, name := range link.NamedTopics(spec.Topics) {
		if err := (local{s, in}).allowTopic(name); err != nil {
			return err
		}
	}
	l, err := s.open(in, spec, nil)
	if err != nil {
		return err
	}
	defer l.Close()
	var old *api.LinkSpec
	if stored := (metadata.Connectors{Image: s.Topics.Meta.Image()}).ByID(in.Connector.ID); stored != nil {
		if old, err = decode[*api.LinkSpec](stored.Spec); err != nil {
			return err
		}
	}
	return l.Verify(ctx, old)
}

// Stored creates the topics of a link before its put returns. The running link creates those for which the time does
// not suffice, and reports what fails.
func (s *Service) Stored(ctx context.Context, in *connectors.Instance, spec api.LinkSpec) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	if l, err := s.open(in, spec, nil); err == nil {
		defer l.Close()
		l.Survey(ctx)
	}
}

// Run implements connectors.Kind.
func (s *Service) Run(ctx context.Context, in *connectors.Instance, spec api.LinkSpec) error {
	board := s.board(in.Connector.ID)
	board.Attach(in, in.Secrets.Scrub)
	l, err := s.open(in, spec, board)
	if err != nil {
		return err
	}
	defer l.Close()
	running := s.running.Get(s.Topics.Meta.Image, in.Connector.ID)
	running.Store(l)
	defer running.Store(nil)
	ctx, cancel := context.WithCancel(ctx)
	var failingBack sync.WaitGroup
	defer failingBack.Wait()
	defer cancel()
	failingBack.Go(func() { failbacks{local{s, in}, l}.run(ctx) })
	if err := l.Run(ctx); err != nil {
		return connectors.Halt(err)
	}
	return nil
}

func (s *Service) board(id uint64) *link.Board { return s.boards.Get(s.Topics.Meta.Image, id) }

// SourceEnds implements lookup.Fillers.
func (s *Service) SourceEnds(
	ctx context.Context, id uint64, topics []*metadata.Topic, q linkquery.Question,
) (map[string][]int64, *linkquery.Filler, error) {
	l := s.running.Get(s.Topics.Meta.Image, id).Load()
	if l == nil {
		return nil, nil, errcode.New(errcode.ConnectorStopped, "the link does not run")
	}
	return l.FilledEnds(ctx, topics, &q)
}

// SourceDepends implements lookup.Fillers.
func (s *Service) SourceDepends(ctx context.Context, t *metadata.Topic, w linkquery.Waiter) bool {
	l := s.running.Get(s.Topics.Meta.Image, t.Link.ID).Load()
	return l != nil && l.Depends(ctx, t, w)
}

// Lanes is link.Lanes.Get for a linked topic.
func (s *Service) Lanes(t *metadata.Topic, idleTimeout time.Duration) map[int32]linkquery.Lane {
	return s.board(t.Link.ID).Lanes.Get(t.ID, idleTimeout)
}

// Current returns the latest period in which a linked partition that this broker leads has kept up with its source.
func (s *Service) Current(t *metadata.Topic, number int32) (since, until time.Time) {
	c := s.board(t.Link.ID).Current(link.Partition{TopicID: t.ID, Number: number})
	return c.Since, c.Until
}

// led returns the partitions of a link that this broker leads.
func (s *Service) led(id uint64) (led []link.Led) {
	for t := range s.Topics.Catalog.States {
		if t.Meta.Link == nil || t.Meta.Link.ID != id {
			continue
		}
		for number, p := range t.Replicas {
			if !p.Leads() {
				continue
			}
			if copier, err := partition.NewCopier(p); err == nil {
				led = append(led, link.Led{Partition: link.Partition{TopicID: t.ID, Number: number}, Log: copier})
			}
		}
	}
	return led
}

// Report implements connectors.Kind.
func (s *Service) Report(c *metadata.Connector) link.Report { return s.board(c.ID).Report(s.led(c.ID)) }

// Merge implements connectors.Kind.
func (s *Service) Merge(
	_ context.Context, c *metadata.Connector, _ api.LinkSpec, reports map[string]link.Report, sight connectors.Sight,
) api.LinkStatus {
	topics := (metadata.Connectors{Image: s.Topics.Meta.Image()}).LinkedTopics(c.ID)
	topics = slices.DeleteFunc(topics, func(t *metadata.Topic) bool { return !sight.Topic(t.Name) })
	status := link.Merge(topics, reports)
	for i := range status.Topics {
		t := &status.Topics[i]
		t.Stopped = sight.Text(t.Stopped)
		if f := topics[i].Link.Failback; f != nil {
			t.Failback = string(f.Step)
			if saved := s.Topics.Meta.Image().TopicByID(f.SavedIn); saved != nil {
				t.SavedIn = saved.Name
			}
		}
		for n := range t.Partitions {
			if p := &t.Partitions[n]; c.Paused && p.NextOffset >= 0 {
				p.Error = "" // of the last run
			} else {
				p.Error = sight.Text(p.Error)
			}
		}
	}
	status.Groups = slices.DeleteFunc(status.Groups, func(g api.LinkedGroup) bool { return !sight.Group(g.Name) })
	if !sight.Details || c.Paused { // the others name groups, subjects and topics of the source, as of the last run
		status.Problems = slices.DeleteFunc(status.Problems, func(p api.LinkProblem) bool { return p.Kind != link.ProblemCompaction })
	}
	s.addStranded(&status, c.ID, reports, sight)
	return status
}

// status returns the status of a link as the caller sees it.
func (s *Service) status(ctx context.Context, name string) (api.LinkStatus, error) {
	described, err := s.Connectors.Describe(ctx, api.KindLink, name)
	if err != nil || described.Status == nil {
		return api.LinkStatus{}, err
	}
	return decode[api.LinkStatus](*described.Status)
}

// Warnings implements connectors.Warner.
func (s *Service) Warnings(status api.LinkStatus) (warnings []string) {
	const most = 10
	for _, t := range status.Topics {
		if t.Stopped != "" {
			warnings = append(warnings, fmt.Sprintf("topic %s is stopped: %s", t.Name, t.Stopped))
		}
	}
	warnings = append(warnings, topicWarnings(status, func(string) bool { return true })...)
	if warnings = append(warnings, skippedWarnings(status.Topics, time.Now().Add(-warnOfSkipsFor))...); len(warnings) > most {
		warnings = append(warnings[:most], fmt.Sprintf("%d more warnings about its topics", len(warnings)-most))
	}
	return warnings
}

func topicWarnings(status api.LinkStatus, wanted func(topic string) bool) (warnings []string) {
	for _, p := range status.Problems {
		if (p.Kind == link.ProblemCompaction || p.Kind == link.ProblemStranded) && p.Name != "" && wanted(p.Name) {
			warnings = append(warnings, fmt.Sprintf("topic %s: %s", p.Name, p.Message))
		}
	}
	return warnings
}

// skippedWarnings describes the topics that have skipped offsets since a time.
func skippedWarnings(topics []api.LinkedTopic, since time.Time) (warnings []string) {
	for _, t := range topics {
		var skipped int64
		for _, p := range t.Partitions {
			skipped += p.SkippedOffsets
		}
		if slices.ContainsFunc(t.Partitions, func(p api.LinkedPartition) bool { return p.SkippedAt.After(since) }) {
			warnings = append(warnings,
				fmt.Sprintf("topic %s lacks %d offsets that the source deleted before they were copied", t.Name, skipped))
		}
	}
	return warnings
}

// Local returns, by link, the partitions that this broker leads.
func (s *Service) Local() map[string][]api.LinkedTopic {
	all, image := map[string][]api.LinkedTopic{}, s.Topics.Meta.Image()
	for _, c := range (metadata.Connectors{Image: image}).List() {
		if c.Kind != string(api.KindLink) {
			continue
		}
		topics := link.Merge((metadata.Connectors{Image: image}).LinkedTopics(c.ID), map[string]link.Report{"": s.Report(c)}).Topics
		for i := range topics {
			topics[i].Partitions = slices.DeleteFunc(topics[i].Partitions, func(p api.LinkedPartition) bool { return p.NextOffset < 0 })
		}
		all[c.Name] = slices.DeleteFunc(topics, func(t api.LinkedTopic) bool { return len(t.Partitions) == 0 })
	}
	return all
}

func decode[T any](text json.RawMessage) (value T, _ error) {
	if err := json.Unmarshal(text, &value); err != nil {
		return value, fmt.Errorf("read the description of a link: %w", err)
	}
	return value, nil
}
