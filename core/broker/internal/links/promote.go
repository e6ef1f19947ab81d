package links

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/connectors"
	"github.com/wasmill/wasmill/core/connect/link"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

const (
	// catchUpWait is how long a promotion waits for the last records.
	catchUpWait, catchUpPoll = 5 * time.Second, 50 * time.Millisecond
	// forcedSourceWait is how long a forced promotion waits for each response of a source that may be lost.
	forcedSourceWait = 3 * time.Second

	interrupted = "a forced promotion was interrupted; force the promotion again"
)

// Promotion makes linked topics writable. It is used once.
type Promotion struct {
	Topics []*metadata.Topic

	service *Service
	in      *connectors.Instance
	request api.LinkPromotion
	link    *link.Link
	ends    map[string][]int64 // of the source, if it has responded
	endsAt  time.Time
	omitted []string // describes the selected topics that a promotion of the whole link would leave behind
	stale   []string // warnings of the last measurement
	result  api.LinkPromoted
}

// NewPromotion finds the topics of a request, for the caller to authorize.
func (s *Service) NewPromotion(ctx context.Context, name string, request api.LinkPromotion) (*Promotion, error) {
	if err := s.Topics.Fresh.Refresh(ctx); err != nil {
		return nil, err
	}
	in, err := s.Connectors.Open(ctx, api.KindLink, name)
	if err != nil {
		return nil, err
	}
	p := &Promotion{service: s, in: in, request: request, Topics: (metadata.Connectors{Image: s.Topics.Meta.Image()}).LinkedTopics(in.Connector.ID)}
	for _, wanted := range request.Topics {
		if p.topic(wanted) == nil {
			return nil, errcode.New(errcode.InvalidRequest,
				"link %s does not fill a topic %.255q; it may have been promoted already", name, wanted)
		}
	}
	p.Topics = slices.DeleteFunc(p.Topics, func(t *metadata.Topic) bool {
		return len(request.Topics) > 0 && !slices.Contains(request.Topics, t.Name)
	})
	if len(p.Topics) == 0 {
		return nil, errcode.New(errcode.InvalidRequest, "link %s fills no topics; they may have been promoted already", name)
	}
	for _, t := range p.Topics {
		if t.Restoring != "" {
			return nil, errcode.New(errcode.InvalidRequest,
				"a failback is refilling topic %s, which needs no source; let the link run until that has finished", t.Name)
		}
	}
	return p, nil
}

// Run promotes the topics. See partition.Copier for why no copied record can follow a local one.
func (p *Promotion) Run(ctx context.Context) (_ *api.LinkPromoted, err error) {
	defer func() { err = p.in.Secrets.ScrubError(err) }()
	c := p.in.Connector
	spec, err := decode[api.LinkSpec](c.Spec)
	if err != nil {
		return nil, err
	}
	if p.link, err = p.service.open(p.in, spec, nil); err != nil && !p.request.Force {
		return nil, err
	} else if err == nil {
		defer p.link.Close()
	}
	prepare := p.catchUp
	if p.request.Force {
		prepare = p.stop
	}
	if err := prepare(ctx); err != nil {
		return nil, err
	}
	changes := p.service.Topics.Changes
	unread := p.suspendRetention(ctx)
	if _, err := changes.Serve(ctx, metadata.PromoteTopics{Link: c.ID, Topics: p.ids(), Unread: unread}, ""); err != nil {
		return nil, err
	}
	if len(p.request.Topics) == 0 && !c.Paused { // or it would link further topics, and fail once the source is gone
		if _, err := changes.Spread(ctx, metadata.AlterConnector{Kind: c.Kind, Name: c.Name, Paused: true}); err != nil {
			p.warn("the link could not be paused: %v", err)
		}
	}
	p.result.Warnings = slices.Concat(p.result.Warnings, p.stale, skippedWarnings(p.result.Topics, time.Time{}))
	return &p.result, nil
}

func (p *Promotion) ids() (ids []metadata.TopicID) {
	for _, t := range p.Topics {
		ids = append(ids, t.ID)
	}
	return ids
}

// topic returns nil for a topic that is not promoted.
func (p *Promotion) topic(name string) *metadata.Topic {
	if at := slices.IndexFunc(p.Topics, func(t *metadata.Topic) bool { return t.Name == name }); at >= 0 {
		return p.Topics[at]
	}
	return nil
}

func (p *Promotion) warn(format string, args ...any) {
	p.result.Warnings = append(p.result.Warnings, p.in.Secrets.Scrub(fmt.Sprintf(format, args...)))
}

func lagging(format string, args ...any) error {
	return errcode.New(errcode.LinkLagging, "nothing was promoted: "+format, args...)
}

// catchUp returns nil if the topics have every record, and the source has received none during the last survey.
func (p *Promotion) catchUp(ctx context.Context) error {
	for _, t := range p.Topics {
		if t.Link.FailingBack() {
			return lagging("topic %s is failing back; wait for that, or force the promotion to cancel it", t.Name)
		}
		if t.Link.Stopped != "" {
			return lagging("topic %s is stopped: %s", t.Name, t.Link.Stopped)
		}
	}
	if err := p.askEnds(ctx); err != nil {
		return lagging("the lag is unknown: %w; if the source is lost, force the promotion", err)
	}
	for deadline := time.Now().Add(catchUpWait); ; {
		missing, err := p.measure(ctx)
		if err != nil {
			return err
		}
		if len(missing) == 0 {
			break
		}
		if p.in.Connector.Paused {
			return lagging("%s; resume the link, or force the promotion", missing[0])
		}
		if time.Now().After(deadline) || p.overtaken() {
			return lagging("%s; %s", missing[0], p.remedy())
		}
		select {
		case <-time.After(catchUpPoll):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	if problem := p.survey(ctx); problem != "" {
		return lagging("the last offsets of groups, settings or schemas may be missing: %s; retry, or force the promotion", problem)
	}
	if len(p.omitted) > 0 {
		return lagging("%s; correct that and retry, or name the topics to promote", p.omitted[0])
	}
	before := p.ends
	if err := p.askEnds(ctx); err != nil {
		return lagging("the lag is unknown: %w; retry", err)
	}
	if !reflect.DeepEqual(before, p.ends) {
		return lagging("the source still receives records; stop its producers, then retry")
	}
	p.result.Complete = true
	return nil
}

// remedy says why the link does not catch up.
func (p *Promotion) remedy() string {
	for _, t := range p.result.Topics {
		for _, part := range t.Partitions {
			if part.Lag > 0 && part.Error != "" {
				return fmt.Sprintf("copying %s/%d fails: %s", t.Name, part.Partition, part.Error)
			}
		}
	}
	return "stop the producers at the source, end their open transactions, and retry"
}

// overtaken reports whether the link has copied records that arrived after the promotion began.
func (p *Promotion) overtaken() bool {
	return slices.ContainsFunc(p.result.Topics, func(t api.LinkedTopic) bool {
		return slices.ContainsFunc(t.Partitions, func(part api.LinkedPartition) bool { return part.NextOffset > part.SourceEnd })
	})
}

// stop ends the copying before the logs are measured, so that the result describes their final state.
func (p *Promotion) stop(ctx context.Context) error {
	var unreachable error = errcode.New(errcode.InvalidRequest, "the connection settings are unusable")
	if p.link != nil {
		wait, cancel := context.WithTimeout(ctx, forcedSourceWait)
		defer cancel()
		unreachable = p.askEnds(wait)
	}
	if unreachable != nil {
		p.warn("the source did not confirm its offsets, so further records and commits of groups may be missing: %v", unreachable)
	} else {
		wait, cancel := context.WithTimeout(ctx, forcedSourceWait)
		defer cancel()
		if problem := p.survey(wait); problem != "" {
			p.warn("the last offsets of groups, settings or schemas may be missing: %s", problem)
		}
	}
	if _, err := p.service.Topics.Changes.Serve(ctx, metadata.StopLinkedTopics{Topics: p.ids(), Reason: interrupted}, ""); err != nil {
		return err
	}
	missing, err := p.measure(ctx)
	if err != nil {
		return err
	}
	for i := range p.result.Topics {
		if t := &p.result.Topics[i]; t.Stopped == interrupted {
			t.Stopped = ""
		} else {
			missing = append(missing, fmt.Sprintf("topic %s was stopped: %s", t.Name, t.Stopped))
		}
	}
	missing = append(missing, p.omitted...)
	p.result.Complete = unreachable == nil && len(missing) == 0
	p.result.Warnings = append(p.result.Warnings, missing...)
	return nil
}

func (p *Promotion) askEnds(ctx context.Context) (err error) {
	p.endsAt = time.Now()
	p.ends, err = p.link.Ends(ctx, p.Topics)
	return err
}

// survey copies settings, schemas and group offsets once more. It returns the first request to the source that failed,
// or a schema of the topics that is not imported. It warns of other problems.
func (p *Promotion) survey(ctx context.Context) (failed string) {
	found, whole := p.link.Survey(ctx), len(p.request.Topics) == 0
	for _, t := range (metadata.Connectors{Image: p.service.Topics.Meta.Image()}).LinkedTopics(p.in.Connector.ID) {
		if whole && p.topic(t.Name) == nil {
			p.omitted = append(p.omitted, fmt.Sprintf("topic %s is new at the source, and was linked during the promotion", t.Name))
		}
	}
	for _, problem := range found.Problems {
		switch t := p.topic(problem.Name); {
		case problem.Kind == link.ProblemSource:
			return problem.Message
		case problem.Kind == link.ProblemSchema && failed == "" && p.usesSubject(problem.Name):
			failed = problem.Message // producers would get an earlier version, which may lack an encryption rule
		case problem.Kind == link.ProblemSettings && t == nil:
		case problem.Kind == link.ProblemTopic && t == nil && whole:
			p.omitted = append(p.omitted, p.in.Secrets.Scrub(fmt.Sprintf("topic %s is not copied: %s", problem.Name, problem.Message)))
		case problem.Kind != link.ProblemTopic || t != nil && t.Link.Stopped == "": // stop reports a stopped topic
			p.warn("%s %s: %s", problem.Kind, problem.Name, problem.Message)
		}
	}
	for _, g := range found.Groups {
		switch g.State {
		case api.GroupActiveAtSource:
			p.warn("group %s still has members at the source; their later commits in the promoted topics are not copied", g.Name)
		case api.GroupBehind:
			p.warn("group %s has offsets outside the copy, so it would skip or repeat records here", g.Name)
		default:
		}
	}
	return failed
}

func (p *Promotion) usesSubject(subject string) bool {
	return slices.ContainsFunc(p.Topics, func(t *metadata.Topic) bool { return slices.Contains(link.SubjectsOf(t), subject) })
}

// measure fills in the topics of the result. It describes what they lack, as far as that is known.
func (p *Promotion) measure(ctx context.Context) (missing []string, _ error) {
	status, err := p.service.status(ctx, p.in.Connector.Name)
	if err != nil {
		return nil, err
	}
	p.result.Topics, p.stale = nil, topicWarnings(status, func(name string) bool { return p.topic(name) != nil })
	for _, wanted := range p.Topics {
		at := slices.IndexFunc(status.Topics, func(t api.LinkedTopic) bool { return t.Name == wanted.Name })
		if at < 0 {
			return nil, errcode.New(errcode.VersionConflict, "topic %s was promoted or deleted meanwhile; retry", wanted.Name)
		}
		t, ends := status.Topics[at], p.ends[wanted.Name]
		if len(ends) > len(t.Partitions) {
			missing = append(missing, fmt.Sprintf("topic %s has %d of the source's %d partitions", t.Name, len(t.Partitions), len(ends)))
		}
		t.Lag = 0
		for number := range t.Partitions {
			part := &t.Partitions[number]
			if number < len(ends) {
				link.SetSourceEnd(part, ends[number], p.endsAt)
			}
			if text := lack(t.Name, part); text != "" {
				missing = append(missing, text)
			}
			t.Lag += max(part.Lag, 0)
		}
		p.result.Topics = append(p.result.Topics, t)
	}
	return missing, nil
}

// lack describes how a partition differs from its source; "" if it does not.
func lack(topic string, p *api.LinkedPartition) string {
	switch name := fmt.Sprintf("%s/%d", topic, p.Partition); {
	case p.NextOffset < 0:
		return "the leader of " + name + " did not report"
	case p.SourceEnd < 0:
		return fmt.Sprintf("%s may lack the offsets from %d on", name, p.NextOffset)
	case p.NextOffset < p.SourceEnd:
		return fmt.Sprintf("%s lacks the offsets from %d to %d", name, p.NextOffset, p.SourceEnd-1)
	case p.NextOffset > p.SourceEnd:
		return fmt.Sprintf("%s has passed offset %d, where the source ended", name, p.SourceEnd)
	}
	return ""
}
