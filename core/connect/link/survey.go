package link

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

const (
	// surveyEvery is the shortest pause between surveys. A large source gets a longer one, so that the link keeps it busy
	// for only a small share of the time.
	surveyEvery, longestSurveyPause = time.Second, 10 * time.Second
	surveyPauseFactor               = 10
	// importEvery is how often schemas are imported that no record has used yet.
	importEvery = 10 * time.Second
)

// The values of api.LinkProblem.Kind.
const (
	ProblemSource = "source"
	ProblemTopic  = "topic"
	ProblemGroup  = "group"
	ProblemSchema = "schema"
	// ProblemCompaction names a topic that may have missed tombstones.
	ProblemCompaction = "compaction"
	// ProblemSettings names a topic that is copied without some of its settings. It does not make the link fail.
	ProblemSettings = "settings"
	// ProblemStranded names a promoted topic whose original has further records. Without a name, it says why that is unknown.
	ProblemStranded = "stranded"
)

// survey is one pass over the source's topics, schemas and groups.
type survey struct {
	*Link
	Findings
	layout *layout
	// current has the linked topics whose originals were found, by name.
	current map[string]*metadata.Topic
	// omitted has Link.omittedHistory for the current topics. Each is computed when a group needs it.
	omitted map[string]func() (map[int32]int64, error)
}

func (l *Link) keepSurveying(ctx context.Context) error {
	for pause := time.Duration(0); sleep(ctx, pause); {
		var found Findings
		if pause = surveyEvery; l.Local.Surveys() {
			s := l.newSurvey()
			if err := s.run(ctx); err != nil {
				return err
			}
			found, pause = s.Findings, min(max(pause, surveyPauseFactor*time.Since(s.At)), longestSurveyPause)
		}
		if ctx.Err() == nil {
			l.Board.setFindings(found, l.Local.Image())
		}
	}
	return nil
}

func (l *Link) newSurvey() *survey {
	return &survey{Link: l, Findings: Findings{At: time.Now().UTC()}, current: map[string]*metadata.Topic{}}
}

// Survey brings topics, settings, schemas and group offsets up to date. It is called once, instead of Run.
func (l *Link) Survey(ctx context.Context) Findings {
	s := l.newSurvey()
	s.problem(ProblemSource, "", s.run(ctx))
	return s.Findings
}

// run returns the error of Link.Run.
func (s *survey) run(ctx context.Context) error {
	linked := (metadata.Connectors{Image: s.Local.Image()}).LinkedTopics(s.ID) // first: the source's response must not be older than a topic
	for _, t := range linked {
		if t.Link.Stopped != "" {
			s.problem(ProblemTopic, t.Name, errors.New(t.Link.Stopped))
		}
	}
	var err error
	if s.layout, err = s.source.describe(ctx, nil); err != nil {
		s.problem(ProblemSource, "", err)
		return nil
	}
	for _, t := range linked {
		if err := s.layout.checkCluster(t); err != nil {
			return err
		}
	}
	var problems []api.LinkProblem
	s.Schemas, problems = s.schemas.survey(ctx)
	s.Problems = append(s.Problems, problems...)
	s.followTopics(ctx, linked)
	s.followGroups(ctx)
	return nil
}

// problem records an error, unless it is nil.
func (s *survey) problem(kind, name string, err error) {
	if err != nil {
		s.Problems = append(s.Problems, api.LinkProblem{Kind: kind, Name: fmt.Sprintf("%.255s", name), Message: errcode.From(err).Detail})
	}
}

func (s *survey) followTopics(ctx context.Context, linked []*metadata.Topic) {
	for _, t := range linked {
		if t.Link.Stopped != "" || t.Link.FailingBack() {
			continue
		}
		_, err := s.layout.original(t)
		if d, ok := errors.AsType[*divergence](err); ok {
			err = errors.Join(err, s.stop(ctx, t.ID, t.Name, d))
		}
		if s.problem(ProblemTopic, t.Name, err); err == nil {
			s.current[t.Name] = t
		}
	}
	added := s.newTopics(ctx)
	settings, err := s.source.settings(ctx, slices.AppendSeq(slices.Clone(added), maps.Keys(s.current)))
	if err != nil {
		s.problem(ProblemSource, "", err)
		return
	}
	for _, t := range linked {
		if s.current[t.Name] != nil {
			s.problem(ProblemTopic, t.Name, s.alter(ctx, t, settings[t.Name]))
		}
	}
	for _, name := range added {
		s.problem(ProblemTopic, name, s.create(ctx, s.layout.topics[name], settings[name]))
	}
}

// newTopics returns the selected topics that do not exist here, and reports those that cannot be linked.
func (s *survey) newTopics(ctx context.Context) (added []string) {
	image := s.Local.Image()
	for _, name := range NamedTopics(s.Spec.Topics) {
		if s.layout.topics[name] == nil && image.Topic(name) == nil && !s.hasPromoted(image, name) {
			s.problem(ProblemTopic, name, errors.New("the source has no such topic, or the link's user may not describe it"))
		}
	}
	selected := slices.DeleteFunc(slices.Sorted(maps.Keys(s.layout.topics)), func(name string) bool {
		return s.layout.topics[name].internal || !selectsTopic(s.Spec.Topics, name)
	})
	if len(selected) == 0 && len(s.current) == 0 && len(s.Problems) == 0 {
		s.problem(ProblemTopic, "", errors.New(
			"the patterns match no topic of the source; correct them, or let the link's user describe the topics there"))
	}
	for _, name := range selected {
		t := s.layout.topics[name]
		switch err := s.conflict(image, name); {
		case err != nil && s.failsBack(image, name):
			s.problem(ProblemTopic, name, s.failBack(ctx, image.Topic(name), s.Local.BeginFailback))
		case err != nil:
			s.problem(ProblemTopic, name, err)
		case image.Topic(name) != nil, s.hasPromoted(image, name):
		case t.err != nil:
			s.problem(ProblemTopic, name, t.err)
		case len(t.leaders) > 0:
			added = append(added, name)
		}
	}
	return added
}

func (l *Link) hasPromoted(image *metadata.Image, name string) bool {
	return metadata.Connectors{Image: image}.HasPromoted(l.ID, name)
}

// conflict returns an error if a name belongs to a topic or view that this link has not created.
func (l *Link) conflict(image *metadata.Image, name string) error {
	t := image.Topic(name)
	if t == nil && image.View(name) == nil || t != nil && t.Link != nil && t.Link.ID == l.ID || l.hasPromoted(image, name) {
		return nil
	}
	return errcode.New(errcode.TopicAlreadyExists,
		"a local topic or view is named %s, and a link takes none over; delete it, or exclude it with the pattern !%s; "+
			"if the source has its promoted copy, set failback", name, name)
}

func (s *survey) create(ctx context.Context, original *sourceTopic, found topicSettings) error {
	link := &metadata.TopicLink{ID: s.ID, Name: s.Name, Source: original.identity, KeepsRecords: s.Spec.KeepRecords}
	config, err := s.followed(original.name, link, found)
	if err != nil {
		return err
	}
	if link.KeepsRecords {
		config["retention.ms"] = "-1"
	}
	err = s.Local.CreateTopic(ctx, metadata.CreateTopic{
		Name: original.name, Partitions: s.firstPartitions(ctx, original, link), Replication: s.Spec.Replication, Config: config,
		Extended: true, Link: link,
	})
	t := s.Local.Image().Topic(original.name)
	if t == nil || t.Link == nil || t.Link.ID != s.ID {
		return err
	}
	if t.Link.Source == link.Source {
		s.current[t.Name] = t
		if err == nil {
			return s.grow(ctx, t)
		}
	}
	if errcode.Is(err, errcode.TopicAlreadyExists) { // another broker's survey came first
		return nil
	}
	return err
}

func (s *survey) alter(ctx context.Context, t *metadata.Topic, found topicSettings) error {
	c := metadata.AlterTopic{Name: t.Name, Linked: t.ID, Extended: true, Config: map[string]*string{}}
	ungrown := s.grow(ctx, t)
	wanted, unreadable := s.followed(t.Name, t.Link, found)
	if found.hidden != nil { // the last known settings remain
		return ungrown
	}
	for key, value := range wanted {
		if t.Config[key] != value {
			c.Config[key] = &value
		}
	}
	for key := range t.Config {
		if _, set := wanted[key]; !set && unreadable == nil && t.Link.Follows(key) {
			c.Config[key] = nil
		}
	}
	if len(c.Config) == 0 {
		return errors.Join(ungrown, unreadable)
	}
	return errors.Join(ungrown, unreadable, s.Local.AlterTopic(ctx, c))
}

// followed returns the settings of a copy, and reports those of the original that it lacks.
func (s *survey) followed(name string, link *metadata.TopicLink, found topicSettings) (map[string]string, error) {
	if found.err != nil {
		return nil, found.err
	}
	config, unusable := found.followed(link)
	if found.hidden != nil {
		s.problem(ProblemSettings, name, fmt.Errorf("they are not copied (%w); let the link's user describe the topic's configs, "+
			"or set its cleanup policy and retention after the promotion", found.hidden))
	} else if len(unusable) > 0 {
		s.problem(ProblemSettings, name, fmt.Errorf("%s cannot be used here; change it at the source, or after the promotion",
			strings.Join(unusable, ", ")))
	}
	return config, nil
}

// Verify checks that the source can be reached with the link's credentials, and that named topics can be created. old is the
// stored definition, or nil.
func (l *Link) Verify(ctx context.Context, old *api.LinkSpec) error {
	image := l.Local.Image()
	var subjects []string
	for _, name := range NamedTopics(l.Spec.Topics) {
		subjects = append(subjects, SubjectsOf(&metadata.Topic{Name: name})...)
		err := l.conflict(image, name)
		if err != nil && l.failsBack(image, name) {
			err = l.failBack(ctx, image.Topic(name), l.Local.CheckFailback)
		}
		if err != nil {
			return err
		}
	}
	found, err := l.source.describe(ctx, nil)
	if err != nil {
		return err
	}
	if found.cluster == image.ClusterID() {
		return invalid("the source is this cluster; give the address of another one")
	}
	if l.schemas.remote != nil {
		err = l.schemas.remote.verify(ctx, subjects)
	}
	if err == nil && old != nil {
		err = l.checkStart(ctx, *old)
	}
	return err
}
